/**
 * The disk of a simulated node. It can be slow, full or damaged, fail a sync, tear a write, and forget writes.
 *
 * @module
 */
import { Duration, Effect, Number, type Random } from "effect"
import { Stores } from "../../storage/rows/Store.ts"
import {
  type BehavingDisk,
  type Contents,
  makeDiskWith,
  type Settled,
  StorageError,
  type StorageService,
  type Write,
} from "../../storage/Storage.ts"
import { ActiveSet } from "./ActiveSet.ts"
import { FaultyRows, type RowFaults } from "./FaultyRows.ts"

/** Where a record is stored. */
type Place =
  | { readonly _tag: "Cell"; readonly cell: string }
  | { readonly _tag: "Entry"; readonly log: string; readonly index: number }

type ChangeLog = Extract<Write, { readonly _tag: "ChangeLog" }>

const placesIn = ({ cells, logs }: Contents): ReadonlyArray<Place> => [
  ...Array.from(cells.keys(), (cell) => ({ _tag: "Cell", cell } as const)),
  ...Array.from(logs).flatMap(([log, { entries, firstIndex }]) =>
    entries.map((_, offset) => ({ _tag: "Entry", log, index: firstIndex + offset } as const))
  ),
]

const format = (place: Place): string =>
  place._tag === "Cell" ? `cell "${place.cell}"` : `entry ${place.index} of log "${place.log}"`

/** The first index and the end index (exclusive) of each log, by name. */
type Bounds = ReadonlyMap<string, readonly [firstIndex: number, endIndex: number]>

const boundsOf = ({ logs }: Contents): Bounds =>
  new Map(
    Array.from(logs, ([log, { entries, firstIndex }]) => [log, [firstIndex, firstIndex + entries.length]] as const),
  )

/** The entries within the new bounds of a log that this change does not write and that were not stored before. */
const gapsIn = (bounds: Bounds, { endIndex, firstIndex, log, writes }: ChangeLog): ReadonlyArray<number> => {
  const [first, end] = bounds.get(log) ?? [0, 0]
  const written = new Set(writes.map(({ index }) => index))
  return Array.from({ length: endIndex - firstIndex }, (_, offset) => firstIndex + offset)
    .filter((index) => !written.has(index) && (index < first || index >= end))
}

/** The damaged records. A load detects them by their checksums and their indexes. */
class Damage {
  readonly #problems = new Map<string, { readonly place: Place; readonly problem: string }>()

  /** The problem that a load reports, if any. */
  get found(): string | undefined {
    const [first] = this.#problems.values()
    return first === undefined ? undefined : `${format(first.place)} ${first.problem}`
  }

  note(place: Place, problem: string): void {
    this.#problems.set(format(place), { place, problem })
  }

  /** Overwriting a damaged record repairs it, and dropping it makes its damage irrelevant. */
  mend(write: Write): void {
    if (this.#problems.size === 0) return
    for (const [key, { place }] of this.#problems) if (isReplaced(place, write)) this.#problems.delete(key)
  }

  /**
   * Fills the gaps in logs whose earlier writes were skipped, and marks the missing entries as damaged. `bounds` are
   * the bounds of the logs before these writes.
   */
  bridge(bounds: Bounds, writes: ReadonlyArray<Write>): ReadonlyArray<Write> {
    const known = new Map(bounds)
    return writes.map((write) => {
      if (write._tag === "SetCell") return write
      const gaps = gapsIn(known, write)
      known.set(write.log, [write.firstIndex, write.endIndex])
      for (const index of gaps) this.note({ _tag: "Entry", log: write.log, index }, "was never written")
      const filled = [...write.writes, ...gaps.map((index) => ({ index, value: null }))]
      return { ...write, writes: filled.sort((one, other) => one.index - other.index) }
    })
  }
}

const isReplaced = (place: Place, write: Write): boolean => {
  if (place._tag === "Cell") return write._tag === "SetCell" && write.cell === place.cell
  if (write._tag === "SetCell" || write.log !== place.log) return false
  const { endIndex, firstIndex, writes } = write
  return place.index < firstIndex || place.index >= endIndex || writes.some(({ index }) => index === place.index)
}

/** The writes that put these contents on an empty disk. */
const writesOf = ({ cells, logs }: Contents): ReadonlyArray<Write> => [
  ...Array.from(cells, ([cell, value]): Write => ({ _tag: "SetCell", cell, value })),
  ...Array.from(logs, ([log, { entries, firstIndex }]): Write => ({
    _tag: "ChangeLog",
    log,
    firstIndex,
    endIndex: firstIndex + entries.length,
    writes: entries.map((value, offset) => ({ index: firstIndex + offset, value })),
  })),
]

/** The checkpoints that belong to each copy of a disk. */
const copiedRows = new WeakMap<Contents, FaultyRows>()

/**
 * A disk that outlives its node, with its current faults. A method that begins a fault returns a function that ends it.
 */
export class Disk {
  /** Lets the store of rows fail. Default: it never does. */
  rowFaults: RowFaults = () => false
  readonly #random: Random.Random
  readonly #wait: Effect.Effect<void>
  readonly #slow = new ActiveSet<number>((amounts) => this.#slowMs = Number.sumAll(amounts))
  readonly #refusals = new ActiveSet<string>((all) => this.#refusal = all[0])
  readonly #failures = new ActiveSet<true>()
  readonly #tears = new ActiveSet<() => void>((all) => this.#torn = all[0])
  readonly #skips = new ActiveSet<number>((all) => this.#skipped = Math.max(0, ...all))
  #slowMs = 0
  #refusal: string | undefined
  #torn: (() => void) | undefined
  #skipped = 0
  #hasSkipped = false
  #hasFailed = false
  #isReplaced = false
  #medium: BehavingDisk
  #rows = this.#makeRows()
  #damage = new Damage()

  constructor(syncTime: Duration.Input, random: Random.Random) {
    const syncTimeMs = Duration.toMillis(syncTime)
    this.#random = random
    this.#wait = Effect.suspend(() => Effect.sleep(syncTimeMs + this.#slowMs))
    this.#medium = this.#make()
  }

  /** Whether the disk has reported a failure to the running node. The node has stopped then. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** Describes the damage, if there is any. A load fails with this message. */
  get damage(): string | undefined {
    return this.#damage.found
  }

  /** Whether the node has lost an earlier disk. */
  get isReplaced(): boolean {
    return this.#isReplaced
  }

  /** What a node that starts now gets. */
  storage: StorageService = {
    load: Effect.suspend(() => {
      const { damage } = this
      return damage === undefined ? this.#medium.storage.load : this.#fail("load", damage)
    }),
    write: (writes) => this.#medium.storage.write(writes),
    sync: Effect.suspend(() => this.#medium.storage.sync),
    deletesCells: true,
    rows: new Stores(this.#rows),
  }

  /** Loses all unsynced writes, as in a crash of the node. Its last fibers are left with a copy of the checkpoints. */
  crash(): void {
    this.#hasFailed = false
    this.#medium.crash()
    this.#rows = this.#makeRows(this.#rows)
    this.storage = { ...this.storage, rows: new Stores(this.#rows) }
  }

  /** Replaces the disk with an empty one. */
  replace(): void {
    this.#medium = this.#make()
    this.#damage = new Damage()
    this.#rows.copyFrom(undefined)
    this.#isReplaced = true
  }

  /** Copies everything that is synced, as a snapshot of the volume does. The node may be running. */
  copy(): Contents {
    const contents = this.#medium.contents()
    copiedRows.set(contents, this.#makeRows(this.#rows))
    return contents
  }

  /** Puts a copy in place of all contents. The node must be down. */
  putBack(copy: Contents): void {
    this.#medium = this.#make(writesOf(copy))
    this.#rows.copyFrom(copiedRows.get(copy))
    this.#damage = new Damage()
  }

  /** Makes each sync take this much longer. */
  slow(ms: number): () => void {
    return this.#slow.begin(ms)
  }

  /** Makes every sync fail with this problem. */
  refuseSyncs(problem: string): () => void {
    return this.#refusals.begin(problem)
  }

  /** Makes the next sync fail. Its writes are durable or lost, and no later sync writes them again. */
  failNextSync(): () => void {
    return this.#failures.begin(true)
  }

  /** Calls `torn` in the middle of the next sync. `torn` crashes the node. */
  tearNextSync(torn: () => void): () => void {
    return this.#tears.begin(torn)
  }

  /** Skips each write with this likelihood, without reporting it. */
  skipWrites(likelihood: number): () => void {
    return this.#skips.begin(likelihood)
  }

  /** Damages a random record, if there is one. */
  damageRecord(problem: string): void {
    const places = placesIn(this.#medium.contents())
    const place = places[this.#below(places.length)]
    if (place !== undefined) this.#damage.note(place, problem)
  }

  /** Writes one random record over another: if there are two, neither is where it belongs. */
  misdirectRecord(): void {
    const places: Array<Place> = [...placesIn(this.#medium.contents())]
    for (const problem of ["holds a record that belongs elsewhere", "is older than the rest"]) {
      const [place] = places.splice(this.#below(places.length), 1)
      if (place !== undefined) this.#damage.note(place, problem)
    }
  }

  /** Makes a medium that holds these writes. No fault touches them. */
  #make(initial: ReadonlyArray<Write> = []): BehavingDisk {
    let isInstalled = false
    const medium = makeDiskWith({
      wait: Effect.suspend(() => isInstalled ? this.#wait : Effect.void),
      settle: (writes) => isInstalled ? this.#settle(writes) : { durable: initial, told: Effect.void },
    })
    if (initial.length > 0) Effect.runSync(medium.storage.sync)
    isInstalled = true
    return medium
  }

  #makeRows(from?: FaultyRows): FaultyRows {
    return new FaultyRows(Effect.suspend(() => this.#wait), (access) => this.rowFaults(access)).copyFrom(from)
  }

  #settle(writes: ReadonlyArray<Write>): Settled {
    if (this.#refusal !== undefined) return { durable: [], told: this.#fail("sync", this.#refusal) }
    if (this.#failures.isAny) {
      this.#failures.endAll()
      return { durable: this.#maybe(writes), told: this.#fail("sync", "an input/output error") }
    }
    const torn = this.#torn
    if (torn !== undefined) {
      this.#tears.endAll()
      torn()
      return { durable: this.#maybe(writes), told: Effect.never }
    }
    return { durable: this.#placed(writes), told: Effect.void }
  }

  /** A sync is one transaction, so a failure or a crash keeps either all of its writes or none. */
  #maybe(writes: ReadonlyArray<Write>): ReadonlyArray<Write> {
    return this.#random.nextDoubleUnsafe() < 0.5 ? [] : this.#placed(writes)
  }

  /** The writes that are not skipped, adapted to the gaps that earlier skipped writes left. */
  #placed(writes: ReadonlyArray<Write>): ReadonlyArray<Write> {
    const kept = this.#skipped === 0 ? writes : writes.filter(() => this.#random.nextDoubleUnsafe() >= this.#skipped)
    if (kept.length < writes.length) this.#hasSkipped = true
    for (const write of kept) this.#damage.mend(write)
    return this.#hasSkipped ? this.#damage.bridge(boundsOf(this.#medium.contents()), kept) : kept
  }

  #fail(operation: "load" | "sync", problem: string): Effect.Effect<never, StorageError> {
    this.#hasFailed = true
    return Effect.fail(new StorageError({ operation, problem }))
  }

  #below(bound: number): number {
    return Math.floor(this.#random.nextDoubleUnsafe() * bound)
  }
}
