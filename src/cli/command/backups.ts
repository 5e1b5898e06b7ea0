/**
 * `synod backup`, `restore`, `snapshot` and `preflight`.
 *
 * @module
 */
import { Effect, Option, Schema } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { NodeId } from "../../model/NodeId.ts"
import { withOutput } from "../pipes.ts"
import { accessOf, asClient, client } from "./asClient.ts"
import { exitWith, runCommand } from "./ending.ts"
import { boolean, json, text, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"
import { until, untilOf } from "./until.ts"

export const backupCommand = Command.make(
  "backup",
  {
    ...client,
    file: Argument.String("file").pipe(
      Argument.withDescription(
        "The file to write, or - for standard output. An earlier backup is replaced once the new one is complete",
      ),
      Argument.filter((file) => file !== "", () => "the path of a file"),
    ),
  },
  ({ file, ...at }) =>
    asClient(
      at,
      Effect.gen(function* () {
        const { backup } = yield* Modules.backup
        yield* withOutput(Option.some(file), backup(file, yield* accessOf(at)))
      }),
    ),
).pipe(
  withJson,
  Command.withDescription("Writes a backup of the running cluster, with every write that it has acknowledged so far"),
)

export const snapshotCommand = Command.make("snapshot", client, (at) =>
  asClient(
    at,
    Effect.gen(function* () {
      const { snapshot } = yield* Modules.backup
      exitWith(yield* snapshot(yield* accessOf(at)))
    }),
  )).pipe(
    withJson,
    Command.withDescription("Has each node replace its log with a snapshot now. Exits with 1 if a node did not"),
  )

export const preflightCommand = Command.make(
  "preflight",
  {
    ...client,
    from: text(
      "from",
      "FILE",
      "A file of synod backup to check against, or - for standard input (default: the running cluster)",
    ).pipe(
      Flag.optional,
    ),
  },
  Effect.fnUntraced(function* ({ from, ...at }) {
    const { ofCluster, ofFile } = yield* runCommand(Modules.preflight)
    exitWith(
      yield* Option.isSome(from)
        ? runCommand(ofFile(from.value))
        : asClient(at, Effect.flatMap(accessOf(at), ofCluster)),
    )
  }),
).pipe(
  withJson,
  Command.withDescription(
    "Says what a deploy of this program would meet in the stored data, and changes nothing. Exits with 1 if something would fail",
  ),
)

export const restoreCommand = Command.make(
  "restore",
  {
    options: {
      from: text(
        "from",
        "PATH",
        "A file or directory of synod backup, - for standard input, or a copy of the directory of a stopped node. It is not changed",
      ),
      cluster: text("cluster", "NAME", "The name of the new cluster. No cluster may have had it before").pipe(
        Flag.withSchema(Schema.NonEmptyString),
      ),
      node: text("node", "NAME", "The name of a node of the new cluster").pipe(Flag.withSchema(NodeId)),
      directory: text("directory", "PATH", "The directory for that node's disk. It must be empty, or not exist yet"),
      protocol: text("protocol", "NAME", "The protocol of the new cluster (default: that of the backup)").pipe(
        Flag.optional,
      ),
      acceptsLoss: boolean("accept-loss", "Restore the copy of a killed node, although its last writes may be lost"),
    },
    until,
    json,
  },
  Effect.fnUntraced(function* ({ options, until: given }) {
    const until = yield* untilOf(given)
    yield* runCommand(Effect.flatMap(Modules.restore, ({ restore }) => restore({ ...options, until })))
  }),
).pipe(
  withJson,
  Command.withDescription(
    "Creates the disk of a node of a new cluster from a backup. Use the same backup for every node (docs/backup.md)",
  ),
)
