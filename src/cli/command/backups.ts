/**
 * `synod backup`, `restore`, `snapshot` and `preflight`.
 *
 * @module
 */
import { Console, Duration, Effect, Option, Schema } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { isOneTypoApart } from "../../internal/options.ts"
import { NodeId } from "../../model/NodeId.ts"
import { withOutput } from "../pipes.ts"
import { accessOf, asClient, atPartition, type Client, client, partitionClient } from "./asClient.ts"
import { runCommand, usageError } from "./ending.ts"
import { exitWith } from "./exit.ts"
import { anyDuration, argument, boolean, hasSameHandlers, integer, json, orUndefined, text, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"
import { until, untilOf } from "./until.ts"

const path = (name: string, what: string) =>
  argument(name, what).pipe(Argument.filter((file) => file !== "", () => "the path of a file"), Argument.optional)

const partition = (what: string) => orUndefined(integer("partition", "NUMBER", what))

interface Chosen extends Client {
  readonly partition: number | undefined
}

const commands = [
  ["verify", "synod backup verify PATH"],
  ["check", "synod backup verify PATH"],
  ["follow", "synod backup --follow DIRECTORY"],
  ["restore", "synod restore --from PATH"],
] as const

/** The command that somebody may mean who gives this word as the file. */
const hintAt = (word: string): string | undefined => {
  const meant = commands.find(([name]) => /^[a-z]+$/i.test(word) && isOneTypoApart(word.toLowerCase(), name))
  return meant && `Did you mean "${meant[1]}"?`
}

const backUp = Effect.fnUntraced(function* (file: string, at: Chosen) {
  const hint = hintAt(file)
  if (hint !== undefined) yield* Console.error(`Warning: this writes a new backup to a file named "${file}". ${hint}`)
  const { backup } = yield* Modules.backupOnce
  yield* withOutput(Option.some(file), backup(file, yield* accessOf(at), at.partition))
})

const followInto = Effect.fnUntraced(function* (directory: string, keepMs: number | undefined, at: Chosen) {
  const { follow } = yield* Modules.follow
  return yield* follow(directory, keepMs, yield* accessOf(at), at.partition)
})

/** `verify` is no subcommand, since a backup may have that name. */
export const backupCommand = Command.make(
  "backup",
  {
    ...client,
    follow: text("follow", "DIRECTORY", "Keep running, and keep a base and every later write in this directory").pipe(
      Flag.filter((directory) => directory !== "" && !directory.startsWith("-"), () => "the path of a directory"),
      Flag.optional,
    ),
    keepMs: anyDuration("keep", "How far back that directory reaches, such as 30d (default: as before, or else 7d)")
      .pipe(
        Flag.filter(Duration.isFinite, () => "a finite duration, such as 30d"),
        Flag.map(Duration.toMillis),
        orUndefined,
      ),
    partition: partition("Back up only this partition. If there are several, --follow needs it"),
    file: path(
      "file",
      "The file to write, or - for standard output. Several partitions get a directory. An earlier backup is replaced once the new one is complete",
    ),
    checked: path("path", "After the word verify: the file or directory to check, or - for standard input"),
  },
  Effect.fnUntraced(function* ({ checked, file, follow, keepMs, ...at }) {
    const hints = Option.toArray(Option.flatMapNullishOr(file, hintAt))
    const forms = "Give one of: FILE, --follow DIRECTORY [--keep DURATION], verify PATH"
    const usage = usageError("synod backup", [forms, ...hints].join(". "))
    if (Option.isSome(follow)) {
      return yield* Option.isSome(file) ? usage : asClient(at, followInto(follow.value, keepMs, at))
    }
    if (Option.isNone(file) || keepMs !== undefined) return yield* usage
    if (Option.isNone(checked)) return yield* asClient(at, backUp(file.value, at))
    if (file.value !== "verify" || at.partition !== undefined) return yield* usage
    yield* runCommand(Effect.flatMap(Modules.verify, ({ verify }) => verify(checked.value)))
  }),
).pipe(
  withJson,
  Command.withDescription("Backs up the running cluster, once or continuously, or verifies a backup"),
  Command.withExamples([
    { command: "synod backup FILE", description: "Write all that was acknowledged so far" },
    { command: "synod backup --follow DIRECTORY --keep 30d", description: "Keep every moment, for restore --until" },
    { command: "synod backup verify PATH", description: "Say what a backup covers. Exits with 1 at damage or a gap" },
  ]),
)

export const snapshotCommand = Command.make("snapshot", partitionClient, (at) =>
  atPartition(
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
      "PATH",
      "A file or directory of synod backup to check against, or - for standard input (default: the running cluster)",
    ).pipe(
      Flag.optional,
    ),
    until,
    retired: text(
      "retired",
      "SERVICE",
      "A service or type of actor that the program has dropped on purpose. You can repeat it",
    ).pipe(Flag.atLeast(0)),
  },
  Effect.fnUntraced(function* ({ from, retired, until: given, ...at }) {
    const until = yield* untilOf(given, Option.isSome(from))
    const { ofBackup, ofCluster } = yield* runCommand(Modules.preflight)
    exitWith(
      yield* Option.isSome(from)
        ? runCommand(ofBackup(from.value, until, retired))
        : asClient(at, Effect.flatMap(accessOf(at), (access) => ofCluster(access, retired))),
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
      partition: partition("The partition to restore, from a backup of several"),
      acceptsLoss: boolean("accept-loss", "Restore the copy of a killed node, although its last writes may be lost"),
      hasSameHandlers,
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
