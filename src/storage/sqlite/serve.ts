/**
 * Serves an open directory as the disk of a node.
 *
 * @module
 */
import { Context, Effect, type Scope } from "effect"
import * as Durable from "../../internal/durable.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { CureOfLoss, type Membership } from "../../model/Membership.ts"
import { RocksEngine } from "../rows/RocksEngine.ts"
import { Stores } from "../rows/Store.ts"
import { type Contents, StorageError, type StorageService, type Write } from "../Storage.ts"
import { type Directory, open, type Options } from "./Directory.ts"
import { cureOfDamageWhileRunning, DirectoryRefused, explain, Missing } from "./failures.ts"
import { bytesIn } from "./files.ts"
import type { Guard, MetaChange } from "./Records.ts"

/** The uses that a program and an operator have for the disk of a node, beyond the contract of Storage. */
export interface SqliteDiskService {
  /**
   * Whether the disk replaced a lost one and the node has not recovered yet. Then it may have forgotten a promise, and
   * must not vote.
   */
  readonly isReplaced: Effect.Effect<boolean>
  /** Records that the node has recovered and may vote again. Makes all earlier writes durable too. */
  readonly markWhole: Effect.Effect<void, StorageError>
  /** The cluster's members as the disk records them; `undefined` if it has never recorded any. */
  readonly membership: Effect.Effect<Membership | undefined>
  /** Records the members. Makes all earlier writes durable too. */
  readonly keepMembership: (membership: Membership) => Effect.Effect<void, StorageError>
  /** Reads one cell without loading everything; `undefined` if there is no such cell. */
  readonly cell: (name: string) => Effect.Effect<unknown, StorageError>
  /** The size of the files, in bytes. */
  readonly sizeBytes: Effect.Effect<number, StorageError>
}

/** The disk of this node. */
export class SqliteDisk extends Context.Service<SqliteDisk, SqliteDiskService>()("@synod/synod/storage/SqliteDisk") {}

/** Both services over one open directory. */
export interface OpenDisk {
  readonly storage: StorageService
  readonly disk: SqliteDiskService
  readonly engine: RocksEngine
}

/** Makes the services of an open directory. After the first failure every operation fails with the same error. */
export const serve = ({ files, isOpen, marker, records }: Directory): OpenDisk => {
  let waiting: Array<Write> = []
  let failure: StorageError | undefined
  const failed = (operation: "load" | "sync", cause: unknown): StorageError =>
    failure ??= new StorageError({ operation, problem: explain(cause, files, cureOfDamageWhileRunning).problem })
  const orFail = <A>(operation: "load" | "sync", run: () => A): Effect.Effect<A, StorageError> =>
    Effect.suspend(() => {
      if (failure !== undefined) return Effect.fail(failure)
      try {
        if (!isOpen()) return Effect.fail(new StorageError({ operation, problem: "it is closed" }))
        marker.check()
        return Effect.succeed(run())
      } catch (cause) {
        return Effect.fail(failed(operation, cause))
      }
    })
  const guard: Guard = (read) => {
    if (!isOpen()) {
      throw new StorageError({ operation: "load", problem: "it is closed; read texts while their node runs" })
    }
    if (failure !== undefined) throw failure
    try {
      return read()
    } catch (cause) {
      throw failed("load", cause)
    }
  }
  const sync = (change?: MetaChange) => {
    const writes = waiting
    waiting = []
    records.sync(writes, change)
    marker.write(records.syncs)
  }
  const engine = new RocksEngine(files.rows, (cause) => {
    const { isDamage, problem } = explain(cause)
    failure ??= new StorageError({ operation: isDamage ? "load" : "sync", problem })
    if (isDamage && !(cause instanceof Missing)) Durable.write(files.damage, messageOf(cause))
    return failure
  })
  return {
    engine,
    storage: {
      rows: new Stores(engine),
      load: orFail("load", (): Contents => records.load()),
      write: (writes) => {
        for (const write of writes) waiting.push(write)
      },
      sync: orFail("sync", () => {
        if (waiting.length > 0) sync()
      }),
      deletesCells: true,
      get isReplaced() {
        return records.meta.isReplaced
      },
      texts: {
        load: (holdsTexts) => orFail("load", () => records.load((log) => holdsTexts(log) ? guard : undefined)),
        hold: (log, index, text) => records.hold(log, index, text, guard),
      },
    },
    disk: {
      isReplaced: Effect.sync(() => records.meta.isReplaced),
      markWhole: orFail("sync", () => sync({ isReplaced: false })),
      membership: Effect.sync(() => records.meta.membership),
      keepMembership: (membership) => orFail("sync", () => sync({ membership })),
      cell: (name) => orFail("load", () => records.cell(name)),
      sizeBytes: orFail("load", () => bytesIn(files)),
    },
  }
}

const opening = (options: Options): Effect.Effect<Directory, DirectoryRefused> =>
  CureOfLoss.use((cureOfLoss) => {
    try {
      return Effect.succeed(open({ ...options, cureOfLoss }))
    } catch (cause) {
      return cause instanceof DirectoryRefused ? Effect.fail(cause) : Effect.die(cause)
    }
  })

const closing = (resource: Directory | RocksEngine): Effect.Effect<void> =>
  Effect.catch(
    Effect.try({ try: () => resource.close(), catch: (cause) => explain(cause) }),
    ({ problem }) => Effect.logWarning(`the disk failed while the node was stopping: ${problem}`),
  )

/**
 * Opens the directory until the scope closes. A sync blocks the event loop, so a role flushes its network first.
 * The leader's proposal then reaches its peers, and they sync it while the leader's own disk is busy. Waiting for the
 * disk on another thread makes a lone client slower (`deno task bench disk`).
 */
export const make: (options: Options) => Effect.Effect<OpenDisk, DirectoryRefused, Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const served = serve(yield* Effect.acquireRelease(opening(options), closing))
    yield* Effect.addFinalizer(() => closing(served.engine))
    return served
  },
)
