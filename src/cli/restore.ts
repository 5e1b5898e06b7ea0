/**
 * Creates the directory of a node for a new cluster, from a copy of a node's directory of an old one. docs/backup.md
 * says when to do this, and what is lost.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { Effect, FileSystem, Option, Schema } from "effect"
import { counted } from "../internal/counted.ts"
import * as Membership from "../model/Membership.ts"
import type { NodeId } from "../model/NodeId.ts"
import type { TaggedErrorClass } from "../internal/TaggedError.ts"
import { restore as restored } from "../protocols/log/restore.ts"
import * as ViewsDisk from "../protocols/reconfiguration/diskLayer.ts"
import { Storage, type Write } from "../storage/mod.ts"
import { type Backup, readBackup, SqliteDisk, SqliteStorage } from "../storage/sqlite/mod.ts"
import { print } from "./output.ts"
import * as Protocols from "../serve/protocols.ts"

/** What to restore, and where. */
export interface Options {
  /** The copied directory. It is not changed. */
  readonly from: string
  /** The name of the new cluster. No cluster may have had it before. */
  readonly cluster: string
  readonly node: NodeId
  /** An empty directory, or one that does not exist yet. */
  readonly directory: string
  /** The protocol of the new cluster. Default: that of the copy. */
  readonly protocol: Option.Option<Protocols.Name>
}

const NotRestoredBase: TaggedErrorClass<NotRestored, "NotRestored", {
  readonly from: Schema.String
  readonly problem: Schema.String
}> = Schema.TaggedError<NotRestored>()("NotRestored", { from: Schema.String, problem: Schema.String })

/** The copy cannot be restored, or not to this directory. */
export class NotRestored extends NotRestoredBase {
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

/** Turns a backup into the state of a new cluster. Fails with the problem if that is not safe. */
const stateOf: (backup: Backup, protocol: Options["protocol"]) => Effect.Effect<InitialState, string> = Effect
  .fnUntraced(
    function* ({ contents, isReplaced, node }, protocol) {
      const disk = yield* ViewsDisk.make(Protocols.builtIn, node)
      const foreign = [...contents.cells.keys(), ...contents.logs.keys()].find((key) => !disk.keys.includes(key))
      if (foreign !== undefined) {
        return yield* Effect.fail(
          `it contains "${foreign}", which does not belong to a replica; use the program that wrote it`,
        )
      }
      const kept = yield* Effect.mapError(disk.read(contents), ({ message }) => message)
      if (!kept.state.whole || (isReplaced && kept.ballot.round === 0)) {
        return yield* Effect.fail(
          "its node had lost its disk and had not recovered yet, so data may be missing; use a copy from another node",
        )
      }
      const { dropped, state } = restored(kept.state)
      const to = Option.getOrElse(protocol, () => kept.protocol ?? Protocols.defaultName)
      return {
        protocol: to,
        writes: yield* Effect.orDie(disk.found({ ...kept, state }, to)),
        snapshotEnd: state.snapshot.end,
        logEnd: state.chosen,
        dropped,
      }
    },
  )

/** The disk to create. */
type Target = Pick<Options, "cluster" | "directory" | "node">

/** A short checksum of the restored contents. */
const digest = (writes: ReadonlyArray<Write>): string =>
  createHash("sha256").update(JSON.stringify(writes)).digest("hex").slice(0, 16)

/**
 * Creates the directory. Until all data is in it, it counts as that of a node that has lost its disk. So an
 * interruption never leaves a node that votes without its data.
 */
const make = ({ cluster, directory, node }: Target, writes: ReadonlyArray<Write>, source: Membership.Source) =>
  Effect.gen(function* () {
    const storage = yield* Storage
    const { keepMembership, markWhole } = yield* SqliteDisk
    storage.write(writes)
    yield* keepMembership(Membership.restored(crypto.randomUUID(), source))
    yield* markWhole
  }).pipe(Effect.provide(SqliteStorage.layer({ directory, cluster, node, start: "replaced" })))

/** Checks the options and reads the copy. Changes nothing. */
export const prepare = Effect.fnUntraced(function* (options: Omit<Options, "node">) {
  const { cluster, directory, from, protocol: asked } = options
  const files = yield* FileSystem.FileSystem
  const notRestored = (problem: string) => new NotRestored({ from, problem })
  if ((yield* files.exists(directory)) && (yield* files.readDirectory(directory)).length > 0) {
    return yield* notRestored(
      `the directory "${directory}" is not empty; choose an empty one, or one that does not exist yet`,
    )
  }
  const backup = yield* Effect.mapError(readBackup(from), ({ problem }) => notRestored(problem))
  if (backup.cluster === cluster) {
    return yield* notRestored(
      `it belongs to cluster "${cluster}" itself, and other nodes of that cluster may still exist; choose another name`,
    )
  }
  return { backup, initial: yield* Effect.mapError(stateOf(backup, asked), notRestored) }
})

/** Creates the directory, and prints what is in it. */
export const create = Effect.fnUntraced(
  function* (target: Target, { backup, initial }: { readonly backup: Backup; readonly initial: InitialState }) {
    const { cluster, directory, node } = target
    const { dropped, logEnd, protocol, snapshotEnd, writes } = initial
    const contents = digest(writes)
    yield* make(target, writes, { end: logEnd, contents })
    yield* print(
      {
        node,
        cluster,
        directory,
        of: { node: backup.node, cluster: backup.cluster },
        protocol,
        snapshotEnd,
        logEnd,
        dropped,
        contents,
      },
      [
        `${directory} is the disk of node ${node} of cluster ${cluster}, restored from node ${backup.node} of cluster ${backup.cluster}:`,
        `  protocol: ${protocol}`,
        `  ${snapshotEnd === 0 ? "no snapshot" : `a snapshot of the slots below ${snapshotEnd}`}`,
        `  the log of the slots below ${logEnd}`,
        `  dropped: ${counted(dropped, "slot")} that node ${backup.node} had accepted but did not know to be decided`,
        `  contents ${contents}: start the nodes only if this is the same for all of them`,
      ].join("\n"),
    )
  },
)

/** Restores a copy. */
export const restore = (options: Options) => Effect.flatMap(prepare(options), (prepared) => create(options, prepared))
