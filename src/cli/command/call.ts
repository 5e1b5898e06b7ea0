/**
 * `synod call`: any procedure of any service.
 *
 * @module
 */
import { Effect, Option, Schema } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { asClient, client } from "./asClient.ts"
import { exitWith } from "./ending.ts"
import { text } from "./flags.ts"
import { withJson } from "./json.ts"
import * as Modules from "./modules.ts"

const headerOf = (line: string): Option.Option<readonly [name: string, value: string]> => {
  const [, name, value = ""] = /^([\w!#$%&'*+.^`|~-]+):(.*)$/.exec(line) ?? []
  return name === undefined ? Option.none() : Option.some([name.toLowerCase(), value.trim()])
}

export const callCommand = Command.make(
  "call",
  {
    ...client,
    headers: text("header", "'NAME: VALUE'", "A header for the service's middleware. Repeat the flag for more").pipe(
      Flag.filterMap(headerOf, () => "a name, a colon and a value, such as 'x-user: ada'"),
      Flag.atLeast(0),
    ),
    key: text("idempotency-key", "KEY", "Calls with the same key take effect once within an hour").pipe(Flag.optional),
    service: Argument.String("service").pipe(Argument.withDescription("The name of the service")),
    procedure: Argument.String("procedure").pipe(Argument.withDescription("The name of the procedure")),
    payload: Argument.String("payload").pipe(
      Argument.withDescription("The payload as JSON, if the procedure takes one"),
      Argument.filterMap(
        Schema.decodeOption(Schema.fromJsonString(Schema.Json)),
        () => `JSON in single quotes, with finite numbers, such as '{"seat":"4A"}'`,
      ),
      Argument.withDefault(null),
    ),
  },
  ({ headers, key, payload, procedure, service, ...at }) => {
    const more = {
      headers: headers.length === 0 ? undefined : Object.fromEntries(headers),
      idempotencyKey: Option.getOrUndefined(key),
    }
    const called = Effect.flatMap(Modules.call, ({ call }) => call({ service, procedure, payload, ...more }))
    return asClient(at, Effect.map(called, exitWith))
  },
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
