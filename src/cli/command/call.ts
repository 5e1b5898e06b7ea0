/**
 * `synod call`: any procedure of any service.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { Argument, Command } from "effect/cli"
import { asClient, client } from "./asClient.ts"
import { exitWith } from "./ending.ts"
import { withJson } from "./json.ts"
import * as Modules from "./modules.ts"

export const callCommand = Command.make(
  "call",
  {
    ...client,
    service: Argument.String("service").pipe(Argument.withDescription("The name of the service")),
    procedure: Argument.String("procedure").pipe(Argument.withDescription("The name of the procedure")),
    payload: Argument.String("payload").pipe(
      Argument.withDescription("The payload as JSON, if the procedure takes one"),
      Argument.filterMap(
        Schema.decodeOption(Schema.fromJsonString(Schema.Json)),
        () => `JSON in single quotes, such as '{"seat":"4A"}'`,
      ),
      Argument.withDefault(null),
    ),
  },
  ({ payload, procedure, service, ...at }) =>
    asClient(
      at,
      Effect.flatMap(Modules.call, ({ call }) => Effect.map(call({ service, procedure, payload }), exitWith)),
    ),
).pipe(
  withJson,
  Command.withShortDescription("Calls a procedure of a service"),
  Command.withDescription(
    "Calls a procedure of a service, and prints its result as JSON. If the procedure fails with one of its errors, " +
      "prints that as JSON and exits with 2",
  ),
  Command.withExamples([{
    command: `synod call Theatre Book '{"seat":"4A","guest":"Ada"}'`,
    description: "Book a seat",
  }]),
)
