/**
 * Creates the directory of a node for a new cluster from an old one: from what `synod backup` wrote, a copy of a node's
 * directory, or the disk of a survivor. docs/backup.md says when to do this, and what is lost.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { Array as Arr, Console, Effect, FileSystem, Option, Result, Schema, Stdio, Stream } from "effect"
import { counted } from "../internal/counted.ts"
import { shellWord } from "../internal/escape.ts"
import { problemOf } from "../internal/files.ts"
import { messageOf } from "../internal/messageOf.ts"
import * as Membership from "../model/Membership.ts"
import type { NodeId } from "../model/NodeId.ts"
import { problemWithSize } from "../protocols/Claims.ts"
import { restore as restored } from "../protocols/log/Engine.ts"
import * as ViewsDisk from "../protocols/reconfiguration/diskLayer.ts"
import * as Protocols from "../serve/protocols.ts"
import { checkLocal } from "../serve/ServerDisk.ts"
import { Storage, StorageError, type Write } from "../storage/mod.ts"
import { cureOfDamage, explain, startAgain } from "../storage/sqlite/failures.ts"
import { copyInto, filesOf, rowsIn } from "../storage/sqlite/files.ts"
import { SqliteDisk, SqliteStorage } from "../storage/sqlite/mod.ts"
import { type Backup, decidedIn, holdsCalls, open } from "./backup/open.ts"
import * as Transactions from "./backup/transactions.ts"
import type { Until } from "./backup/Until.ts"
import { type CommandFailed, failure } from "./failure.ts"
import { Logs, successorNamed } from "./logs.ts"
import { print, printNotice } from "./output.ts"

/** What to restore, and where. */
export interface Options {
  /** The file, the archive, or the copied directory. It is not changed. */
  readonly from: string
  /** The moment of an archive. Default: its latest. */
  readonly until?: Until | undefined
  /** The partition to take from a backup of several. */
  readonly partition?: number | undefined
  /** The name of the new cluster. No cluster may have had it before. */
  readonly cluster: string
  readonly node: NodeId
  /** An empty directory, or one that does not exist yet. */
  readonly directory: string
  /** The protocol of the new cluster. Default: that of the backup. */
  readonly protocol: Option.Option<string>
  /** Whether to restore the copy of a killed node, although that drops slots. Default: false. */
  readonly acceptsLoss?: boolean
  /** Whether the new cluster starts with the handlers that ran the calls in the backup. Default: false. */
  readonly hasSameHandlers?: boolean
}

/** The backup cannot be restored, or not to this directory. */
export class NotRestored extends Schema.TaggedError<NotRestored>()("NotRestored", {
  from: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `cannot restore from "${this.from}": ${this.problem}`
  }
}

/** The state with which the nodes of the new cluster start. */
interface InitialState {
  readonly protocol: string
  /** The writes that create this state on an empty disk. */
  readonly writes: ReadonlyArray<Write>
  /** The snapshot covers all slots below this one; 0 without a snapshot. */
  readonly snapshotEnd: number
  /** All slots below this one are decided, and are restored. */
  readonly logEnd: number
  /** How many accepted slots are dropped, because they may not be decided. */
  readonly dropped: number
}

/** Turns a backup into the state of a new cluster. */
export const stateOf = Effect.fnUntraced(
  function* ({ kept, node }: Backup, protocol: string, known: Protocols.Protocols) {
    const disk = yield* ViewsDisk.make(known, node)
    const { dropped, state } = restored(kept.state)
    const writes = yield* Effect.orDie(disk.found({ ...kept, state }, protocol))
    return { protocol, writes, snapshotEnd: state.snapshot.end, logEnd: state.chosen, dropped } satisfies InitialState
  },
)

/** The disk to create. */
type Target = Pick<Options, "cluster" | "directory" | "node">

/** A short checksum of the restored contents. */
export const digest = (writes: ReadonlyArray<Write>): string => {
  // Entry by entry, because all of them may not fit into one string.
  const pieces = writes.flatMap<unknown>((write) =>
    write._tag === "SetCell" ? [write] : [{ ...write, writes: [] }, ...write.writes]
  )
  const hash = createHash("sha256")
  for (const piece of pieces) hash.update(JSON.stringify(piece))
  return hash.digest("hex").slice(0, 16)
}

/** How many entries one sync takes. */
const entriesAtOnce = 64

/** A write to an empty disk, in pieces. */
const piecesOf = (write: Write): ReadonlyArray<Write> =>
  write._tag === "SetCell" || write.writes.length === 0
    ? [write]
    : Arr.chunksOf(write.writes, entriesAtOnce).map((writes) => ({
      ...write,
      endIndex: Arr.lastNonEmpty(writes).index + 1,
      writes,
    }))

/** The new disk has failed. `problem` ends with the cure for a running node. */
const unfinished = (directory: string, problem: string): CommandFailed => {
  const fault = problem.replace(new RegExp(`,? and ${startAgain}[^;]*`), "")
  return failure(`cannot restore to "${directory}": ${fault}. Then restore again, to an empty directory`)
}

/** Copies a checkpoint into the new directory, and reads all of it. */
const copyRows = Effect.fnUntraced(function* ({ from, name, parts }: NonNullable<Backup["rows"]>, directory: string) {
  const { rows } = yield* Storage
  yield* Effect.try({
    try: () => copyInto(directory, filesOf(from), rowsIn(filesOf(from), (other) => other === name)),
    catch: (cause) => unfinished(directory, explain(cause).problem),
  })
  yield* Effect.try({
    try: () => {
      for (let index = 0; index < parts; index++) rows?.part(name, index)
    },
    catch: (cause) => {
      if (cause instanceof StorageError && cause.operation === "sync") return unfinished(directory, cause.problem)
      const fault = messageOf(cause).replace(`; ${cureOfDamage}`, "")
      const cure = `remove "${directory}", and use a whole copy with its folder "rows"`
      return new NotRestored({ from, problem: `its rows cannot be copied (${fault}); ${cure}` })
    },
  })
})

/**
 * Creates the directory. It is marked as restored before the data is written, and as whole afterwards. A node refuses
 * it in between, so an interruption never leaves a node that votes without its data.
 */
const make = (
  { cluster, directory, node }: Target,
  writes: ReadonlyArray<Write>,
  source: Membership.Source,
  rows: Backup["rows"],
) =>
  Effect.gen(function* () {
    const storage = yield* Storage
    const { keepMembership, markWhole } = yield* SqliteDisk
    yield* keepMembership(Membership.restored(crypto.randomUUID(), source))
    if (rows !== undefined) yield* copyRows(rows, directory)
    for (const piece of writes.filter(({ _tag }) => _tag === "ChangeLog").flatMap(piecesOf)) {
      storage.write([piece])
      yield* storage.sync
    }
    storage.write(writes.filter(({ _tag }) => _tag === "SetCell"))
    yield* markWhole
  }).pipe(
    Effect.provide(SqliteStorage.layer({ directory, cluster, node, start: "replaced" })),
    Effect.catchTag(["StorageError", "DirectoryRefused"], ({ problem }) => unfinished(directory, problem)),
  )

/** Checks the options and reads the backup. Changes nothing. */
export const prepare = Effect.fnUntraced(function* (options: Omit<Options, "node">) {
  const { cluster, directory, from, protocol: asked } = options
  const known = yield* Protocols.including(yield* Logs)
  const chosen = yield* Effect.transposeOption(Option.map(asked, successorNamed))
  const files = yield* FileSystem.FileSystem
  const notRestored = (problem: string) => new NotRestored({ from, problem })
  const names = yield* Effect.catch(files.readDirectory(directory), (error) => {
    if (error.reason._tag === "NotFound") return Effect.succeed([])
    const problem = error.reason._tag === "BadResource"
      ? "it is a file, or its path leads through one"
      : problemOf(error)
    return Effect.fail(notRestored(`"${directory}" cannot be the directory: ${problem}; choose another one`))
  })
  if (names.length > 0) {
    return yield* notRestored(
      `the directory "${directory}" is not empty; choose an empty one, or one that does not exist yet`,
    )
  }
  yield* Effect.mapError(checkLocal({ directory, disk: "new" }), ({ problem }) => notRestored(problem))
  const backup = yield* Effect.mapError(open(from, options.until, options.partition), notRestored)
  if (backup.cluster === cluster) {
    return yield* notRestored(
      `it belongs to cluster "${cluster}" itself, and other nodes of that cluster may still exist; choose another name`,
    )
  }
  const protocol = Option.getOrUndefined(chosen) ?? known.find(({ name }) => name === backup.protocol)
  if (protocol === undefined) {
    const isFixed = (yield* Logs).some(({ name }) => name === backup.protocol)
    const fault = isFixed ? "cannot start from a backup" : "this program does not know"
    return yield* notRestored(
      `its cluster ran ${JSON.stringify(backup.protocol)}, which ${fault}; choose another with --protocol`,
    )
  }
  if (!options.hasSameHandlers && holdsCalls(backup)) {
    return yield* notRestored(
      "it holds calls that the new cluster will run again, so other handlers would change acknowledged data: " +
        "pass --same-handlers to synod restore, and start the nodes with the version of the services that answered " +
        "those calls (docs/many-leaders.md#backups)",
    )
  }
  return { backup, protocol, initial: yield* stateOf(backup, protocol.name, known) }
})

/** Creates the directory, and prints what is in it. */
export const create = Effect.fnUntraced(
  function* (target: Target, { backup, initial }: { readonly backup: Backup; readonly initial: InitialState }) {
    const { cluster, directory, node } = target
    const { dropped, logEnd, protocol, snapshotEnd, writes } = initial
    const [contents, cut] = [digest(writes), Transactions.cutIn(decidedIn(backup))]
    yield* make(target, writes, { end: logEnd, contents }, backup.rows)
    yield* print(
      {
        node,
        cluster,
        directory,
        of: { node: backup.node, cluster: backup.cluster, time: backup.time },
        protocol,
        snapshotEnd,
        logEnd,
        dropped,
        contents,
        cutTransactions: Result.getOrNull(cut),
      },
      [
        `${directory} is the disk of node ${node} of cluster ${cluster}, restored from node ${backup.node} of cluster ${backup.cluster}:`,
        ...backup.time === undefined ? [] : [`  backed up at ${backup.time}`],
        `  protocol: ${protocol}`,
        `  ${snapshotEnd === 0 ? "no snapshot" : `a snapshot of the slots below ${snapshotEnd}`}`,
        `  the log of the slots below ${logEnd}`,
        `  dropped: ${counted(dropped, "slot")} that node ${backup.node} had accepted but did not know to be decided`,
        `  contents ${contents}: start the nodes only if this is the same for all of them`,
        ...Transactions.linesOf(cut),
      ],
    )
  },
)

export const restore = Effect.fnUntraced(function* ({ acceptsLoss = false, ...options }: Options) {
  const prepared = yield* prepare(options)
  const { backup, initial: { dropped } } = prepared
  if (backup.wasKilled === true && dropped > 0 && !acceptsLoss) {
    const slots = counted(dropped, "slot")
    const problem =
      `node ${backup.node} was killed, or copied while it ran, so a restore would drop ${slots} that may ` +
      "hold acknowledged writes. Use a file of synod backup, or the copy of a node that stopped in order. " +
      "If there is none, pass --accept-loss"
    return yield* new NotRestored({ from: options.from, problem })
  }
  yield* create(options, prepared)
  if (options.partition === undefined) return
  yield* printNotice("Start the nodes of all partitions, and then run synod partitions resume with their addresses.")
})

// ---------------------------------------------------------------------------------------------------------------------
// The last resort for a cluster that can never serve again: one node goes on with the disk of a survivor.

/** The survivor's directory, and the new cluster. */
interface RecoverOptions extends Omit<Options, "acceptsLoss" | "hasSameHandlers" | "node"> {
  /** Whether the operator has agreed already. */
  readonly isAgreed: boolean
}

const agrees = Effect.gen(function* () {
  yield* Console.error('Type "yes" to go on:')
  const { stdin } = yield* Stdio.Stdio
  const line = yield* stdin.pipe(Stream.decodeText, Stream.splitLines, Stream.runHead)
  return Option.exists(line, (answer) => answer.trim().toLowerCase() === "yes")
})

/** Says what may be lost, asks, and creates the new disk. */
export const recover = Effect.fnUntraced(function* ({ isAgreed, ...options }: RecoverOptions) {
  const { cluster, directory, from } = options
  const prepared = yield* prepare(options)
  const { backup: { node }, initial: { dropped, logEnd, protocol } } = prepared
  const misfit = problemWithSize(prepared.protocol, 1)
  if (misfit !== undefined) {
    const problem =
      `the new cluster begins with one node, and ${misfit}. Choose another with --protocol, and change back later`
    return yield* new NotRestored({ from, problem })
  }
  yield* printNotice([
    `Cluster ${cluster} will go on with the ${counted(logEnd, "slot")} that node ${node} knows to be decided.`,
    "This may lose writes that were acknowledged:",
    `  - every write that did not reach ${node}`,
    ...dropped === 0
      ? []
      : [`  - ${counted(dropped, "slot")} that ${node} had accepted but did not know to be decided`],
    "The old nodes must never start again.",
  ].join("\n"))
  if (!isAgreed && !(yield* agrees)) {
    return yield* new NotRestored({
      from,
      problem: 'you did not agree, so nothing was changed. Type "yes", or pass --yes',
    })
  }
  yield* create({ cluster, directory, node }, prepared)
  const known = yield* Protocols.including(yield* Logs)
  const views = Protocols.needsViewService(known, protocol) ? " --view-service ADDRESSES" : ""
  yield* printNotice(
    `Start it alone, and then add members:\n  synod serve --cluster ${shellWord(cluster)} --node ${node} ` +
      `--directory ${shellWord(directory)} --protocol ${protocol}${views} ` +
      `--members ${node}=HOST:PEER-PORT:CLIENT-PORT`,
  )
})
