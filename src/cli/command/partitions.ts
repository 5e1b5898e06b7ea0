/**
 * `synod partitions`: lists the partitions, and splits one.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { accessOf, asClient, client } from "./asClient.ts"
import { exitWith, usageError } from "./ending.ts"
import { boolean, text, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"
import { resumeCommand } from "./resume.ts"

const split = Command.make(
  "split",
  {
    ...client,
    number: Argument.Int("partition").pipe(Argument.withDescription("The number of the partition to split")),
    to: Flag.optional(text("to", "ADDRESSES", "The new nodes, as in --nodes (default: synod start runs some)")),
    directory: Flag.withDefault(text("directory", "PATH", "That of synod start (default: .synod)"), ".synod"),
    undoes: boolean("undo", "Give up the split under way. That is possible until the new partition owns its actors"),
  },
  Effect.fnUntraced(function* ({ directory, number, to, undoes, ...at }) {
    if (undoes && Option.isSome(to)) return yield* usageError("synod partitions split", "Use --undo without --to")
    const { split, undo } = yield* Modules.split
    yield* undoes ? asClient(at, undo(number)) : asClient(at, split(yield* accessOf(at), { directory, number, to }))
  }),
).pipe(withJson, Command.withDescription("Moves half of a partition to new nodes. If it is interrupted, run it again"))

export const partitionsCommand = Command.make(
  "partitions",
  client,
  (at) => asClient(at, Effect.flatMap(Modules.status, ({ partitions }) => Effect.map(partitions, exitWith))),
).pipe(
  withJson,
  Command.withDescription(
    "Lists the partitions with their sizes and load, or splits one. Exits with 1 unless all serve",
  ),
  Command.withSubcommands([split, resumeCommand]),
)
