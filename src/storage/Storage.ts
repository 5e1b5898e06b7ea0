/**
 * The disk of a node: named durable cells and logs. Here are its contract, and a disk in memory.
 *
 * @module
 */
import { Context, type Duration, Effect, Layer, Schema } from "effect"
import { checkOptions } from "../internal/options.ts"
import * as Log from "../model/Log.ts"
import type { RowStores } from "../model/RowStore.ts"
import type { LongText } from "../model/Text.ts"

/** A change to what is stored. Values are in their Schemas' JSON encoding. */
export type Write =
  /** Replaces the value of a cell. The value `undefined` deletes it, and comes only to a disk that has `deletesCells`. */
  | { readonly _tag: "SetCell"; readonly cell: string; readonly value: unknown }
  /**
   * Sets the bounds of a log (`endIndex` is exclusive), drops the entries outside them, and writes the given ones,
   * which are all within them. Each replaces the entry at its index or extends the log.
   */
  | {
    readonly _tag: "ChangeLog"
    readonly log: string
    readonly firstIndex: number
    readonly endIndex: number
    readonly writes: ReadonlyArray<{ readonly index: number; readonly value: unknown }>
  }

/** All that a node has stored. */
export interface Contents {
  readonly cells: ReadonlyMap<string, unknown>
  readonly logs: ReadonlyMap<string, { readonly firstIndex: number; readonly entries: ReadonlyArray<unknown> }>
}

/** The disk failed, or its data is damaged. Unsynced writes must be considered lost, and the node must stop. */
export class StorageError extends Schema.TaggedError<StorageError>()("StorageError", {
  operation: Schema.Literals(["load", "sync"]),
  problem: Schema.String,
}) {
  override get message(): string {
    return `storage could not ${this.operation}: ${this.problem}`
  }
}

/** Lets long texts in logs stay on the disk. Such a text can be read until the disk is closed, even after its entry has gone. */
export interface TextStorage {
  /** Like `load`, but the long entries of the logs that hold texts are not read: each is a `LongText`. */
  readonly load: (holdsTexts: (log: string) => boolean) => Effect.Effect<Contents, StorageError>
  /** Takes a text out of memory. Its content must just have been synced as this entry. */
  readonly hold: (log: string, index: number, text: LongText) => void
}

/** The guarantees of a node's disk. */
export interface StorageService {
  /** Reads everything that was synced, with all writes applied in order. A torn or corrupt record is an error. */
  readonly load: Effect.Effect<Contents, StorageError>
  /** Queues changes, in order. Nothing is durable before `sync`. */
  readonly write: (writes: ReadonlyArray<Write>) => void
  /**
   * Makes all earlier writes durable at once. After a crash or a failure in the middle, either all or none of them are
   * there.
   */
  readonly sync: Effect.Effect<void, StorageError>
  /** Whether a cell that is set to `undefined` is deleted. Without it, the records of ended transactions stay on the disk. */
  readonly deletesCells?: boolean
  /** Whether the disk has replaced a lost one. Then logs recover before they vote, and protocols that cannot refuse to start. */
  readonly isReplaced?: boolean
  /** Without it, all texts stay in memory. */
  readonly texts?: TextStorage
  /** Without it, all tables stay in memory. */
  readonly rows?: RowStores | undefined
}

/** The disk of this node. */
export class Storage extends Context.Service<Storage, StorageService>()("@synod/synod/storage/Storage") {
  /**
   * A disk in memory, empty by default. When the layer's scope closes, the node counts as crashed, and its unsynced
   * writes are lost. To restart a node with its synced data, pass the same disk from `makeDisk` again.
   */
  static readonly layerMemory = (disk: MemoryDisk = makeDisk()): Layer.Layer<Storage> =>
    Layer.effect(Storage, Effect.acquireRelease(Effect.succeed(disk.storage), () => disk.crash))
}

/** Whether the disk has replaced a lost one, and is still empty. If it cannot be loaded, the node reports that as it starts. */
export const isDiskLost: Effect.Effect<boolean, never, Storage> = Effect.gen(function* () {
  const storage = yield* Storage
  if (storage.isReplaced !== true) return false
  return yield* Effect.match(storage.load, {
    onSuccess: ({ cells, logs }) => cells.size + logs.size === 0,
    onFailure: () => false,
  })
})

// ---------------------------------------------------------------------------------------------------------------------
// A disk in memory. It survives its node, but a crash of the node loses all writes that were not synced.

/** A disk in memory. */
export interface MemoryDisk {
  readonly storage: StorageService
  /** Loses all unsynced writes, like a crash of the node. A sync that is under way never returns. */
  readonly crash: Effect.Effect<void>
}

type ChangeLog = Extract<Write, { readonly _tag: "ChangeLog" }>

/** Cuts the log to the bounds of the change. If the log now begins earlier, adds the new entries in front. */
const withBoundsOf = (log: Log.Log<unknown>, { endIndex, firstIndex, writes }: ChangeLog): Log.Log<unknown> => {
  const kept = Log.truncateFrom(log, endIndex)
  if (Log.isEmpty(kept)) return Log.empty(firstIndex)
  const head = writes.filter(({ index }) => index < Log.firstIndex(kept)).map(({ value }) => value)
  return head.length > 0 ? Log.fromIterable([...head, ...kept], firstIndex) : Log.dropBefore(kept, firstIndex)
}

const change = (log: Log.Log<unknown>, write: ChangeLog): Log.Log<unknown> =>
  write.writes.reduce(
    (changed, { index, value }) =>
      index < Log.endIndex(changed) ? Log.set(changed, index, value) : Log.append(changed, value),
    withBoundsOf(log, write),
  )

const contentsOf = (log: Log.Log<unknown>) => ({ firstIndex: Log.firstIndex(log), entries: Array.from(log) })

/** The behaviour of a disk, which may have faults. */
interface Behaviour {
  /** Every sync waits for this. */
  readonly wait: Effect.Effect<void>
  /** Decides the outcome of a sync. */
  readonly settle: (writes: ReadonlyArray<Write>) => Settled
}

/** The outcome of a sync. */
export interface Settled {
  /** The writes that have become durable. */
  readonly durable: ReadonlyArray<Write>
  /** The result that the caller gets. */
  readonly told: Effect.Effect<void, StorageError>
}

export interface BehavingDisk {
  readonly storage: StorageService
  readonly contents: () => Contents
  /** Loses all unsynced writes, like a crash of the node. A sync that is under way never returns. */
  readonly crash: () => void
}

/** Makes an empty disk with this behaviour. */
export const makeDiskWith = ({ settle, wait }: Behaviour): BehavingDisk => {
  const cells = new Map<string, unknown>()
  const logs = new Map<string, Log.Log<unknown>>()
  const waiting: Array<Write> = []
  /** How many writes no longer wait, because they are durable or a crash has lost them. */
  let gone = 0
  let crashes = 0
  const takeUpTo = (count: number): ReadonlyArray<Write> => {
    const taken = waiting.splice(0, count - gone)
    gone += taken.length
    return taken
  }
  const apply = (write: Write): void => {
    if (write._tag === "ChangeLog") logs.set(write.log, change(logs.get(write.log) ?? Log.empty(), write))
    else if (write.value === undefined) cells.delete(write.cell)
    else cells.set(write.cell, write.value)
  }
  const contents = (): Contents => ({
    cells: new Map(cells),
    logs: new Map(Array.from(logs, ([name, log]) => [name, contentsOf(log)])),
  })
  return {
    contents,
    storage: {
      load: Effect.sync(contents),
      write: (writes) => {
        for (const write of writes) waiting.push(write)
      },
      sync: Effect.suspend(() => {
        const upTo = gone + waiting.length
        const crashesBefore = crashes
        return Effect.flatMap(wait, () => {
          if (crashesBefore !== crashes) return Effect.never
          const { durable, told } = settle(takeUpTo(upTo))
          for (const write of durable) apply(write)
          return told
        })
      }),
      deletesCells: true,
    },
    crash: () => {
      crashes++
      takeUpTo(Infinity)
    },
  }
}

/** Makes an empty disk. Each sync takes `syncTime` (default: no time). */
export const makeDisk = (options?: { readonly syncTime?: Duration.Input }): MemoryDisk => {
  checkOptions("makeDisk", options, { syncTime: "duration" })
  const wait = options?.syncTime === undefined ? Effect.void : Effect.sleep(options.syncTime)
  const { crash, storage } = makeDiskWith({ wait, settle: (writes) => ({ durable: writes, told: Effect.void }) })
  return { storage, crash: Effect.sync(crash) }
}
