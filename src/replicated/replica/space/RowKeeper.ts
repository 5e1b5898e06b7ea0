/**
 * Moves large tables into the node's store of rows, keeps that up to date, and makes its checkpoints.
 *
 * @module
 */
import { Effect, Option, type Schema } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { rest } from "../../../internal/time/rest.ts"
import { ofText } from "../../../model/hash.ts"
import type { RowStores } from "../../../model/RowStore.ts"
import type { Slot } from "../../../model/Slot.ts"
import type { Source } from "../../../model/Text.ts"
import type { ReplicatedLogService, Snapshot } from "../../../protocols/ReplicatedLog.ts"
import { pinning } from "../../machine/rows/pinning.ts"
import { importing, StoredTables, type StoreImage, tooLarge } from "../../machine/rows/StoredTables.ts"
import { type IsOver, untimed } from "../../machine/run/slice.ts"
import type { StateMachineImage } from "../../machine/snapshot/Image.ts"
import type { Work } from "../../machine/snapshot/Work.ts"
import type { Core } from "../core.ts"
import { bytesIn } from "./MemoryBudget.ts"
import type { Leader } from "../writeSets/Leader.ts"

interface Dependencies extends Pick<Core, "origin" | "log" | "machine" | "fork" | "budget"> {
  readonly stores: RowStores
  readonly leader: Leader
  /** Tables stay in the heap while they have at most this length together. */
  readonly heapLength: number
  /** Called when a snapshot should follow, or one that had to wait may begin. */
  readonly onReady: (wantsSnapshot: boolean) => void
}

/** A table may pass `heapLength` by about this much before it is noticed. */
const maxLengthPerLook = 2 ** 20

/** The time limit of a step. It is short, because one call may have to wait for several steps. */
const stepMs = 7

/** The rest between two steps of a move while calls go on. All nodes move at once, so each must leave most of its time to those. */
const movingRest = Effect.andThen(Effect.sleep(4 * stepMs), rest)

/** A snapshot waits for the store's timed steps during so many batches. On a node with no time to spare, they may never suffice. */
const patientBatches = 32

/** The share of `heapLength` for each of the two generations of the cache. */
const cacheShare = 1 / 16

/** The store of one replica. */
export class RowKeeper {
  /** It looks for large tables after write sets of this length. */
  readonly lengthPerLook: number
  /** Set if the store does not open. */
  warning: string | undefined
  /** How many changes wait for the store, roughly. */
  private waiting = 0
  private sinceLook = 0
  private hasPreloaded = false
  private isWriteDue = false
  /** How many batches were installed when it last began to rest. */
  private batchesAtRest = 0
  /** How many batches were installed when a snapshot began to wait for the store. */
  private batchesAtSnapshot: number | undefined
  /** The tables whose checkpoint is under way. */
  private frozen: StoredTables | undefined
  /** Each compaction waits for the checkpoint that frees the files of the last one. */
  private compaction: "under way" | "done" | undefined
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.lengthPerLook = Math.min(dependencies.heapLength / 4, maxLengthPerLook)
  }

  /** Whether new changes wait for the store, or would have to. */
  get isStoring(): boolean {
    return this.with.machine.tables?.isLate === true || this.frozen !== undefined
  }

  private get isBehind(): boolean {
    return this.waiting > 1
  }

  /**
   * Returns whether the store is ready for a snapshot, which must hold every row that the store lacks. First it takes a step,
   * unless a move is far from done. That step has no time limit if the snapshot is urgent.
   */
  prepareSnapshot(): boolean {
    const { budget, machine: { batches, tables } } = this.with
    const isUrgent = budget.isTight || batches >= (this.batchesAtSnapshot ??= batches) + patientBatches
    if (this.waiting <= knobs.changesPerStep || tables?.isMoving !== true) {
      this.moveLarge(isUrgent ? untimed() : this.beginStep())
    }
    if (!this.isBehind) this.batchesAtSnapshot = undefined
    return !this.isBehind
  }

  /** Does the work of starting from a snapshot. A later one must not take its checkpoint away, and earlier ones go afterwards. */
  restoring<E>({ attachment, end, parts }: Snapshot, work: Effect.Effect<void, E>): Effect.Effect<void, E> {
    if (attachment === undefined) return parts.length > knobs.manyParts ? this.spilling(work, end) : work
    const hold = Effect.sync(() => this.with.stores.hold(attachment.name))
    return Effect.andThen(Effect.acquireUseRelease(hold, () => work, Effect.sync), this.dropUnused)
  }

  /** Opens the store of a snapshot. `parts` are those after its image. */
  *opening({ attachment }: Snapshot, image: StoreImage, parts: Iterable<string>): Work<StoredTables> {
    const { heapLength, stores } = this.with
    return attachment === undefined
      ? yield* importing(stores, image, parts, heapLength * cacheShare)
      : new StoredTables(stores.open(attachment.name), heapLength * cacheShare)
  }

  /** Call it after write sets of this total length have been installed. */
  installed(length: number): void {
    if ((this.sinceLook += length) < this.lengthPerLook) this.write()
    else this.moveLarge()
  }

  /** Begins to move the tables that have grown too large for the heap. */
  moveLarge(isOver?: IsOver): void {
    const { fork, heapLength, machine, machine: { records } } = this.with
    this.sinceLook = 0
    if (!this.hasPreloaded) this.preloadIfNear()
    const large = this.warning === undefined ? tooLarge(records, heapLength) : []
    const tables = large.length > 0 ? machine.tables ??= this.create() : undefined
    if (tables !== undefined) {
      machine.catchUp()
      for (const table of large) {
        fork(Effect.logInfo(`${["state", ...table.path].join(".")} of service "${table.service}" moves to the disk`))
        tables.adopt(records, table)
      }
      this.follow(tables)
    }
    this.write(isOver)
  }

  /** Writes what was installed. If that is much, the rest follows in slices. */
  write(isOver: IsOver = this.beginStep()): void {
    const { budget, fork, machine, machine: { batches, records, tables }, leader } = this.with
    if (tables?.store.failure !== undefined) throw tables.store.failure
    // A digest is updated from the version of the rows that it last saw, so it must catch up before the store moves.
    machine.catchUp()
    if (tables !== undefined && tables === this.frozen) return
    const progress = { batches, underWay: leader.held.size, isOver }
    const waiting = tables === undefined ? 0 : tables.write(records, progress, pinning(budget.room.memoryBytes))
    if (tables !== undefined) this.follow(tables)
    this.waiting = waiting
    leader.throttle(waiting > knobs.maxUnstoredChanges && tables?.isMoving !== true)
    if (waiting === 0) return this.reclaim()
    if (this.isWriteDue) return
    this.isWriteDue = true
    const isBusy = batches > this.batchesAtRest
    this.batchesAtRest = batches
    fork(Effect.map(isBusy && !this.isStoring ? movingRest : rest, () => this.writeOn()))
  }

  /** Takes the machine's image now, and returns the checkpoint that completes it. Nothing else may use the store if that fails. */
  checkpoint(tables: StoredTables, end: number): Effect.Effect<StateMachineImage> {
    const { machine, origin } = this.with
    const own = tables.imageOf(machine.records)
    const image = machine.imageWith(own.states)
    this.follow(tables)
    this.frozen = tables
    return Effect.map(Effect.orDie(tables.store.checkpoint(`${end}-${origin}`)), (attachment) => {
      this.frozen = undefined
      this.write()
      return { ...image, store: { ...attachment, tables: own.tables } }
    })
  }

  /** Does work during which the log must keep its slots from this one on. */
  spilling<A, E>(
    work: Effect.Effect<A, E>,
    from: Slot,
    onFreed: (bytes: number) => void = () => {},
  ): Effect.Effect<A, E> {
    return spillingDuring(work, from, this.with, onFreed)
  }

  /** Deletes the checkpoints that the log's snapshot does not name. No other may be on its way there. */
  get dropUnused(): Effect.Effect<void> {
    const { log, stores } = this.with
    return Effect.gen({ self: this }, function* () {
      const snapshot = Option.getOrUndefined(yield* log.snapshot)
      if (snapshot !== undefined) yield* Effect.orDie(stores.keepOnly(snapshot.attachment?.name, snapshot.end))
      if (this.compaction === "done") this.compaction = undefined
      this.reclaim()
    })
  }

  /**
   * Loading the engine and opening a database take about 50 ms each, and all nodes reach `heapLength` at the same slot. So each
   * does both earlier, at a length of its own, while the others make up the majority.
   */
  private preloadIfNear(): void {
    const { heapLength, machine, origin, stores } = this.with
    const share = 0.5 + 0.4 * (ofText(origin) >>> 0) / 2 ** 32
    this.hasPreloaded = tooLarge(machine.records, share * heapLength).length > 0
    if (this.hasPreloaded) stores.preload?.()
  }

  private create(): StoredTables | undefined {
    const { fork, heapLength, stores } = this.with
    try {
      return new StoredTables(stores.open(), heapLength * cacheShare)
    } catch (error) {
      this.warning = `all tables stay in memory, because the store of rows does not open: ${messageOf(error)}`
      return void fork(Effect.logWarning(this.warning))
    }
  }

  /** If a slice is due anyway, one more for each write set would add up to a long stall. */
  private beginStep(): IsOver {
    return this.isWriteDue ? () => true : this.with.machine.surroundings.beginSlice(stepMs)
  }

  private writeOn(): void {
    this.isWriteDue = false
    this.write()
    if (!this.isBehind) this.with.onReady(false)
  }

  private follow(tables: StoredTables): void {
    if (!tables.hasMoved) return
    tables.hasMoved = false
    this.with.machine.readRecords()
    this.with.leader.renew()
  }

  private reclaim(): void {
    const { fork, machine, onReady } = this.with
    const work = this.compaction === undefined ? machine.tables?.store.reclaim() : undefined
    if (work === undefined) return
    this.compaction = "under way"
    fork(Effect.map(Effect.orDie(work), () => {
      this.compaction = "done"
      onReady(true)
    }))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Keeps the log out of the heap while a snapshot is copied. That can take minutes, in which neither its sender nor its receiver can
// drop a slot. The protocol and its readers share each slot's list of commands, so a getter in that list frees a command for all.

/** Most snapshots are stored or read sooner. */
const delayMs = 2000

/** Shorter commands stay in the heap. A getter itself takes about half of this. */
const minBytes = 1024

const getterOf = (read: Source) => (): Schema.Json => JSON.parse(read())

/** Returns the bytes that it has freed. The list of a user's protocol may be frozen. */
const spill = (commands: ReadonlyArray<unknown>, at: number, stores: RowStores): number => {
  const { value, writable } = { ...Object.getOwnPropertyDescriptor(commands, at) }
  const bytes = writable === true && Array.isArray(value) ? bytesIn(value.slice(1)) : 0
  if (bytes < minBytes) return 0
  Object.defineProperty(commands, at, { get: getterOf(stores.spill(JSON.stringify(value))) })
  return bytes
}

/** Does some work. If that takes long, the write sets from a slot on go to the disk until it ends. */
export const spillingDuring = <A, E>(
  work: Effect.Effect<A, E>,
  from: Slot,
  { log, stores }: { readonly log: ReplicatedLogService; readonly stores: RowStores },
  onFreed: (bytes: number) => void,
): Effect.Effect<A, E> => {
  const follow = log.follow(from, ({ commands }) => {
    for (const at of commands.keys()) onFreed(spill(commands, at, stores))
    return false
  })
  // If the slots are gone, nothing is left to free. If the node has failed, the applier reports it.
  return Effect.raceFirst(work, Effect.catch(Effect.delay(follow, delayMs), () => Effect.never))
}
