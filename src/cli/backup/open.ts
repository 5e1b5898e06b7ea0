/**
 * Opens whatever `--from` names: a backup in a file or a pipe, the copy of a node's directory, an archive, or a set.
 *
 * @module
 */
import { rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, type FileSystem, type Scope, type Stdio } from "effect"
import { problemOf } from "../../internal/files.ts"
import { messageOf } from "../../internal/messageOf.ts"
import * as Log from "../../model/Log.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Attachment } from "../../model/RowStore.ts"
import * as Text from "../../model/Text.ts"
import { type Decided, keeping, type Kept, restore } from "../../protocols/log/Engine.ts"
import * as ViewsDisk from "../../protocols/reconfiguration/diskLayer.ts"
import * as Seal from "../../protocols/reconfiguration/seal.ts"
import { compileAll } from "../../replicated/replica/options.ts"
import { isOfManyLeaders } from "../../serve/backup/format.ts"
import { read } from "../../serve/backup/Reader.ts"
import * as Protocols from "../../serve/protocols.ts"
import * as Services from "../../serve/services.ts"
import { pinPartitionKeys } from "../../partitions/keys/pinning.ts"
import { PartitionsServer } from "../../partitions/owner.ts"
import { RocksEngine } from "../../storage/rows/RocksEngine.ts"
import { Stores } from "../../storage/rows/Store.ts"
import { readBackup, wasKilled } from "../../storage/sqlite/backup.ts"
import * as Failures from "../../storage/sqlite/failures.ts"
import { copyInto, filesOf, rowsIn } from "../../storage/sqlite/files.ts"
import { Extensions } from "../Extensions.ts"
import { Logs } from "../logs.ts"
import { printError } from "../output.ts"
import { bytesOf, typeOf } from "../pipes.ts"
import * as BackupSet from "./BackupSet.ts"
import { isArchive } from "./Manifest.ts"
import { rewind } from "./rewind.ts"
import type { Until } from "./Until.ts"

/** A backup of any kind. */
export interface Backup {
  readonly cluster: string
  readonly node: NodeId
  readonly protocol: string
  /** The moment that it holds. A copied directory and a slot do not say. */
  readonly time?: string | undefined
  readonly kept: Kept
  /** Whether the backup is the directory of a node that did not stop in order. */
  readonly wasKilled?: boolean
  /** The checkpoint that the snapshot in a copied directory needs. */
  readonly rows?: Attachment & { readonly from: string }
}

/** Whether it holds calls of many leaders, whose results depend on the handlers that run them again. */
export const holdsCalls = ({ kept }: Backup): boolean =>
  [...kept.state.log].some(({ commands }) => isOfManyLeaders(commands))

const backupOf = (
  { decided, header: { cluster, node, protocol }, texts }: Effect.Success<ReturnType<typeof read>>,
  time: string | undefined,
): Backup => ({ cluster: cluster.name, node, protocol, time, kept: keeping(decided, node, texts) })

/** Reads a backup in a file or a pipe. Fails with the problem. */
export const readFile = (file: string) =>
  Effect.mapError(read(bytesOf(file)), (error) => error._tag === "InvalidBackup" ? error.message : problemOf(error))

/** Reads the backup of one partition in a set. Fails with the problem. */
export const readMember = (directory: string, member: BackupSet.Member) =>
  readFile(join(directory, BackupSet.nameOf(member))).pipe(
    Effect.filterOrFail(({ sha256 }) => sha256 === member.sha256, () => "it belongs to another backup"),
    Effect.mapError((problem) => `${BackupSet.nameOf(member)}: ${problem}`),
  )

const readPartition = Effect.fnUntraced(function* (directory: string, number: number | undefined) {
  const members = yield* BackupSet.membersOf(directory)
  const member = members.find(({ partition }) => partition === number)
  if (member !== undefined) return yield* readMember(directory, member)
  const numbers = members.map(({ partition }) => partition).join(", ")
  return yield* Effect.fail(`it holds the partitions ${numbers}; name one of them with --partition`)
})

/** What to pass to `open` for each cluster in a backup. */
export const partitionsIn = (from: string): Effect.Effect<ReadonlyArray<number | undefined>, string> =>
  BackupSet.isSet(from)
    ? Effect.map(BackupSet.membersOf(from), (members) => members.map(({ partition }) => partition))
    : Effect.succeed([undefined])

/** Reads the copy of a node's directory. Fails with the problem if it is not safe to restore. */
const readCopy: (directory: string, known: Protocols.Protocols) => Effect.Effect<Backup, string> = Effect.fnUntraced(
  function* (directory, known) {
    const { cluster, contents, isReplaced, node } = yield* Effect.mapError(
      readBackup(directory),
      ({ problem }) => problem,
    )
    const disk = yield* ViewsDisk.make(known, node)
    const own = <A>(all: ReadonlyMap<string, A>) => new Map([...all].filter(([key]) => disk.keys.includes(key)))
    // This names the protocol, if one that the program lacks has written the other keys.
    const read = disk.read({ cells: own(contents.cells), logs: own(contents.logs) })
    const kept = yield* Effect.mapError(read, ({ message }) => message)
    const foreign = [...contents.cells.keys(), ...contents.logs.keys()].find((key) => !disk.keys.includes(key))
    if (foreign !== undefined) {
      return yield* Effect.fail(
        `it contains "${foreign}", which does not belong to a replica; use the program that wrote it. ` +
          "Only its own node can read a disk of PBFT (docs/byzantine.md) or Mencius (docs/many-leaders.md)",
      )
    }
    if (!kept.state.whole || (isReplaced && kept.ballot.round === 0)) {
      return yield* Effect.fail(
        "its node had lost its disk and had not recovered yet, or a restore into it did not finish. Data may be missing, " +
          "so use a copy from another node",
      )
    }
    const { attachment } = kept.state.snapshot
    return {
      cluster,
      node,
      protocol: kept.protocol ?? Protocols.defaultName,
      kept,
      wasKilled: wasKilled(directory),
      ...attachment && { rows: { ...attachment, from: directory } },
    }
  },
)

/** What a path holds. Fails with the problem. */
export const kindOf: (
  from: string,
) => Effect.Effect<"file" | "disk" | "archive" | "set", string, FileSystem.FileSystem> = Effect.fnUntraced(
  function* (from) {
    const explain = (error: unknown) => `${problemOf(error)}; check the path, or use another backup`
    if ((yield* Effect.mapError(typeOf(from), explain)) !== "Directory") return "file"
    return (yield* isArchive(from)) ? "archive" : BackupSet.isSet(from) ? "set" : "disk"
  },
)

/** Reads a backup of any kind, and changes nothing. Fails with the problem. */
export const open: (
  from: string,
  until?: Until,
  partition?: number,
) => Effect.Effect<Backup, string, FileSystem.FileSystem | Stdio.Stdio> = Effect.fnUntraced(
  function* (from, until, partition) {
    const kind = yield* kindOf(from)
    if (kind !== "set" && partition !== undefined) {
      return yield* Effect.fail("it holds only one cluster; leave out --partition")
    }
    if (kind === "archive") return yield* Effect.map(rewind(from, until), (found) => backupOf(found, found.time))
    if (until !== undefined) {
      return yield* Effect.fail(
        "it holds only one moment; leave out --until and --until-slot, or give a directory of synod backup --follow",
      )
    }
    if (kind === "disk") {
      return yield* readCopy(from, yield* Effect.mapError(Protocols.including(yield* Logs), messageOf))
    }
    const found = yield* kind === "set" ? readPartition(from, partition) : readFile(from)
    return backupOf(found, found.header.time)
  },
)

/** The services with which this program reads a backup. That may be of a partition even if the program has no actors. */
export const ownProgram = Effect.gen(function* () {
  const { services } = yield* Extensions
  yield* pinPartitionKeys(services)
  return yield* Effect.fromResult(
    compileAll({ id: NodeId.make("offline"), services: [...Services.including(services), PartitionsServer] }),
  )
})

/** A store of rows that ends with the scope, with the checkpoint of a copied directory. Its own is made when it is used. */
export const temporaryStores: (rows?: Backup["rows"]) => Effect.Effect<Stores, string, Scope.Scope> = Effect.fnUntraced(
  function* (rows) {
    const directory = join(tmpdir(), `synod-rows-${crypto.randomUUID()}`)
    const explain = (cause: unknown) => {
      const { isDamage, problem } = Failures.explain(cause, undefined, Failures.cureOfCopy)
      return isDamage && rows !== undefined
        ? problem
        : `its temporary copy has failed (see TMPDIR): ${messageOf(cause)}`
    }
    yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(directory, { recursive: true, force: true })))
    if (rows !== undefined) {
      const files = filesOf(rows.from)
      const copy = () => copyInto(directory, files, rowsIn(files, (name) => name === rows.name))
      yield* Effect.try({ try: copy, catch: explain })
    }
    const start = Effect.sync(() => new RocksEngine(filesOf(directory).rows, (cause) => new Error(explain(cause))))
    return new Stores(yield* Effect.acquireRelease(start, (engine) => Effect.sync(() => engine.close())))
  },
)

/** The decided slots of a backup, and its snapshot followed by these parts of a checkpoint. */
export const decidedIn = ({ kept }: Pick<Backup, "kept">, rows: ReadonlyArray<Text.Text> = []): Decided => {
  const { chosen, log, parts, snapshot: { end } } = restore(kept.state).state
  return {
    snapshot: { end, parts: Text.lazily([...parts, ...rows]) },
    slots: Log.slice(log, end, chosen).map(({ commands }) => Seal.hide(commands)),
  }
}

/** The snapshot and the slots of a backup, as a file would hold them. Reading a part throws if it is damaged. */
export const decidedOf: (backup: Backup) => Effect.Effect<Decided, string, Scope.Scope | Stdio.Stdio> = Effect
  .fnUntraced(
    function* ({ kept, node, rows, wasKilled }) {
      if (wasKilled === true && restore(kept.state).dropped > 0) {
        yield* printError(`Node ${node} was killed, or copied while it ran, so its last writes may be missing`)
      }
      if (rows === undefined) return decidedIn({ kept })
      const stores = yield* temporaryStores(rows)
      const partAt = (index: number) => new Text.LongText(() => stores.part(rows.name, index))
      return decidedIn({ kept }, Array.from({ length: rows.parts }, (_, index) => partAt(index)))
    },
  )
