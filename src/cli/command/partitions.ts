/**
 * `synod partitions`: lists the partitions, splits one, resumes restored ones, and accepts rewritten partition keys.
 *
 * @module
 */
import { Effect, Option, Struct } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { accessOf, asClient, client } from "./asClient.ts"
import { runCommand, usageError } from "./ending.ts"
import { exitWith } from "./exit.ts"
import { argument, boolean, text, textOr, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"

const split = Command.make(
  "split",
  {
    ...client,
    number: Argument.Int("partition").pipe(Argument.withDescription("The number of the partition to split")),
    to: Flag.optional(text("to", "ADDRESSES", "The new nodes, as in --nodes (default: synod start runs some)")),
    directory: textOr(".synod", "directory", "PATH", "That of synod start"),
    undoes: boolean("undo", "Give up the split under way. That is possible until the new partition owns its actors"),
  },
  Effect.fnUntraced(function* ({ directory, number, to, undoes, ...at }) {
    if (undoes && Option.isSome(to)) return yield* usageError("synod partitions split", "Use --undo without --to")
    const { split, undo } = yield* Modules.split
    yield* undoes ? asClient(at, undo(number)) : asClient(at, split(yield* accessOf(at), { directory, number, to }))
  }),
).pipe(withJson, Command.withDescription("Moves half of a partition to new nodes. If it is interrupted, run it again"))

const resume = Command.make(
  "resume",
  {
    ...client,
    access: Struct.omit(client.access, ["nodes", "cluster"]),
    addresses: argument("addresses", "One argument per partition, restored or not: its nodes' addresses, with commas")
      .pipe(Argument.atLeast(1)),
    acceptsLoss: boolean("accept-loss", "Go on although the partitions are not from one backup"),
  },
  Effect.fnUntraced(function* ({ acceptsLoss, access, addresses, operatorToken }) {
    const { resumeAt } = yield* Modules.resume
    const accessTo = (nodes: string) =>
      accessOf({ access: { ...access, nodes, cluster: Option.none() }, operatorToken })
    yield* resumeAt(yield* Effect.forEach(addresses, accessTo), acceptsLoss)
  }, (effect) => runCommand(effect)),
).pipe(withJson, Command.withDescription("Checks restored or moved partitions against each other, and lets them serve"))

const accept = Command.make(
  "accept",
  {
    ...client,
    hasSameResults: boolean(
      "same-results",
      "Let the earlier partitionKey serve too, because both give every possible key the same result",
    ),
  },
  Effect.fnUntraced(function* ({ hasSameResults, ...at }) {
    const { accept } = yield* Modules.accept
    yield* asClient(at, Effect.flatMap(accessOf(at), (access) => accept(access, hasSameResults)))
  }),
).pipe(
  withJson,
  Command.withDescription(
    "Lets this program's partition keys serve, after it has checked that no stored actor would move",
  ),
)

export const partitionsCommand = Command.make(
  "partitions",
  client,
  (at) => asClient(at, Effect.flatMap(Modules.status, ({ partitions }) => Effect.map(partitions, exitWith))),
).pipe(
  withJson,
  Command.withDescription(
    "Lists the partitions with their sizes and load, or splits one. Exits with 1 unless all serve",
  ),
  Command.withSubcommands([split, resume, accept]),
)
