/**
 * `synod transactions`: see what holds locks, and end it by hand.
 *
 * @module
 */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { asClient, client } from "./asClient.ts"
import { withJson } from "./json.ts"
import * as Modules from "./modules.ts"

const end = Command.make(
  "end",
  {
    ...client,
    name: Argument.String("name").pipe(Argument.withDescription("The transaction, as synod transactions lists it")),
    outcome: Argument.Literals("outcome", ["committed", "aborted"]).pipe(
      Argument.withDescription("committed or aborted: the same in every cluster that takes part"),
    ),
  },
  ({ name, outcome, ...at }) => asClient(at, Effect.flatMap(Modules.transactions, ({ end }) => end(name, outcome))),
).pipe(
  withJson,
  Command.withDescription(
    "Ends a transaction that waits for a cluster which is gone for good. If that one comes back, the two may disagree. " +
      "A home that answers has the last word",
  ),
)

export const transactionsCommand = Command.make(
  "transactions",
  client,
  (at) => asClient(at, Effect.flatMap(Modules.transactions, ({ list }) => list)),
).pipe(
  withJson,
  Command.withDescription("Lists the open transactions with their locks and what they wait for, or ends one"),
  Command.withSubcommands([end]),
)
