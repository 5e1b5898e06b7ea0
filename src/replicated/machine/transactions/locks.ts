/**
 * Locks, which of them conflict, and who holds them or waits for them.
 *
 * @module
 */
import { Schema } from "effect"
import type { Definition } from "../../../model/table/Definition.ts"
import { type AnyRange, compare, Cursor, Key, positionOf, type Side, sideOf } from "../../../model/table/Key.ts"
import type { Row } from "../../../model/table/Rows.ts"
import { firstThat } from "../../../model/table/tree.ts"
import { maxTransactionLocks } from "../limits.ts"

const bound = Schema.optionalKey(Key)
const Range = Schema.Struct({
  index: Schema.optionalKey(Schema.String),
  equals: bound,
  prefix: bound,
  gt: bound,
  gte: bound,
  lt: bound,
  lte: bound,
  reverse: Schema.optionalKey(Schema.Boolean),
  after: Schema.optionalKey(Cursor),
})
const range: Schema.Codec<AnyRange, unknown> = Range
const onTable = { service: Schema.String, table: Schema.String }

const ServiceLock = Schema.Struct({ _tag: Schema.Literals(["Shared", "Exclusive"]), service: Schema.String })
/** Every call has one on each service that it runs: shared, or exclusive if it changes more than rows. */
export type ServiceLock = typeof ServiceLock.Type

const ReadLock = Schema.TaggedStruct("Read", { ...onTable, key: Key })
/** On a key that was looked up, whether or not a row has it. */
export type ReadLock = typeof ReadLock.Type

const RangeLock = Schema.TaggedStruct("Range", { ...onTable, range, last: Schema.NullOr(Cursor) })
/** On a range, up to the last position that was read. No row can enter it, leave it, or change within it. */
export type RangeLock = typeof RangeLock.Type

const WriteLock = Schema.TaggedStruct("Write", {
  ...onTable,
  key: Key,
  indexed: Schema.Array(Schema.Tuple([Schema.String, Key])),
})
/** On a row that was set or removed. `indexed` has its keys in the indexes, before the change and after it. */
export type WriteLock = typeof WriteLock.Type

/** Beside a shared lock whose owner may go on to write. It conflicts only with another update lock on the same thing. */
const UpdateLock = Schema.TaggedStruct("Update", { service: Schema.String, on: Schema.String })

export const Lock = Schema.Union([ServiceLock, ReadLock, RangeLock, WriteLock, UpdateLock])
export type Lock = typeof Lock.Type

const rangeFields = Object.keys(Range.fields)

/** A copy of a handler's query as a lock holds it: without other fields, and without those that are `undefined`. */
export const rangeOf = (query: AnyRange): AnyRange => {
  // Older versions cannot install a lock whose cursor is not a position in its range.
  const after = query.after && positionOf(query.after, query.index)
  return JSON.parse(JSON.stringify({ ...query, after, reverse: query.reverse === true }, rangeFields))
}

/** A lock on a range, ready to test rows. */
interface Scan {
  readonly lock: RangeLock
  readonly side: Side
}

const covers = ({ lock: { last, range, service, table }, side }: Scan, write: WriteLock): boolean => {
  if (write.service !== service || write.table !== table) return false
  const { indexed, key } = write
  const includes = (indexKey: Key) =>
    side(indexKey, key) === 0 &&
    (last === null || (range.reverse === true ? -1 : 1) * (compare(indexKey, last[0]) || compare(key, last[1])) <= 0)
  return range.index === undefined
    ? includes(key)
    : indexed.some(([index, indexKey]) => index === range.index && includes(indexKey))
}

/**
 * A set of locks. It has marks by which the lock table finds it, and knows the marks of the sets that it conflicts
 * with. For a range, the marks only narrow the search.
 */
export class LockSet {
  readonly marks: Set<string> = new Set()
  /** Any lock set with one of these marks conflicts with this one. */
  readonly opposed: Set<string> = new Set()
  /** A lock set with one of these marks conflicts if the two `overlap`. */
  readonly suspect: Set<string> = new Set()
  /** The length of the locks' JSON, roughly. */
  length = 0
  private updates = 0
  private readonly byName = new Map<string, Lock>()
  private readonly scans: Array<Scan> = []
  private readonly writes: Array<WriteLock> = []

  constructor(locks: Iterable<Lock> = []) {
    for (const lock of locks) this.add(lock)
  }

  /** Update locks count neither here nor in `length`, so a retry fits wherever its first attempt did. */
  get size(): number {
    return this.byName.size - this.updates
  }

  get locks(): ReadonlyArray<Lock> {
    return [...this.byName.values()]
  }

  add(lock: Lock): void {
    const { _tag, service } = lock
    if (lock._tag === "Read" || lock._tag === "Write") return this.addRow(lock)
    if (lock._tag === "Range") return this.addRange(lock)
    if (lock._tag === "Update") return this.addUpdate(lock)
    const name = `${_tag} ${service}`
    if (!this.isNew(name, lock)) return
    this.marks.add(name)
    this.opposed.add(`${_tag === "Shared" ? "Exclusive" : "Shared"} ${service}`)
  }

  /** Adds all locks of another lock set. */
  merge(other: LockSet): void {
    for (const [name, lock] of other.byName) if (!this.byName.has(name)) this.add(lock)
  }

  /** Adds an update lock for each key and range that it reads, and for each service of which it touches no table. */
  addUpdates(): void {
    for (const [service, locks] of Map.groupBy(this.locks, ({ service }) => service)) {
      const add = (...on: ReadonlyArray<unknown>) => this.add({ _tag: "Update", service, on: JSON.stringify(on) })
      if (locks.length === 1) add()
      for (const lock of locks) {
        if (lock._tag === "Read") add(lock.table, lock.key)
        if (lock._tag === "Range") add(lock.table, lock.range)
      }
    }
  }

  /** Its locks that another lock set lacks. */
  difference({ byName: held }: LockSet): LockSet {
    return new LockSet(this.byName.entries().filter(([name]) => !held.has(name)).map(([, lock]) => lock))
  }

  /** Its locks, apart from those that these cover. */
  without(locks: ReadonlyArray<Lock>): LockSet {
    if (locks.length === 0) return this
    const { byName: covered } = new LockSet(locks)
    const others = this.byName.entries().filter(([name, { service }]) =>
      !covered.has(name) && !covered.has(`Exclusive ${service}`)
    )
    return new LockSet(others.map(([, lock]) => lock))
  }

  /** Whether one of the two writes within a range of the other. */
  overlaps(other: LockSet): boolean {
    const hits = (reader: LockSet, writer: LockSet) =>
      reader.scans.some((scan) => writer.writes.some((write) => covers(scan, write)))
    return hits(this, other) || hits(other, this)
  }

  private addRow(lock: ReadLock | WriteLock): void {
    const table = `${lock.service} ${lock.table}`
    const row = `${table} ${JSON.stringify(lock.key)}`
    const read = `Read ${row}`
    const write = `Write ${row}`
    if (!this.isNew(lock._tag === "Read" ? read : `${write} ${JSON.stringify(lock.indexed)}`, lock)) return
    this.opposed.add(write)
    if (lock._tag === "Read") return void this.marks.add(read)
    this.writes.push(lock)
    this.marks.add(write).add(`Writes ${table}`)
    this.opposed.add(read)
    this.suspect.add(`Ranges ${table}`)
  }

  private addRange(lock: RangeLock): void {
    const table = `${lock.service} ${lock.table}`
    if (!this.isNew(`Range ${table} ${JSON.stringify([lock.range, lock.last])}`, lock)) return
    this.scans.push({ lock, side: sideOf(lock.range) })
    this.marks.add(`Ranges ${table}`)
    this.suspect.add(`Writes ${table}`)
  }

  private addUpdate(lock: typeof UpdateLock.Type): void {
    const name = `Update ${lock.service} ${lock.on}`
    if (!this.byName.has(name)) this.updates++
    this.byName.set(name, lock)
    this.marks.add(name)
    this.opposed.add(name)
  }

  private isNew(name: string, lock: Lock): boolean {
    if (this.byName.has(name)) return false
    this.byName.set(name, lock)
    this.length += name.length
    return true
  }
}

/** Replaces too many locks by those on their whole services. */
export const bounded = (lockSet: LockSet): LockSet =>
  lockSet.size <= maxTransactionLocks ? lockSet : new LockSet(
    lockSet.locks.flatMap(({ _tag, service }): ReadonlyArray<Lock> =>
      _tag === "Shared" ? [{ _tag, service }, { _tag: "Exclusive", service }] : []
    ),
  )

/** The place of a transaction, or of a plain call, in the order of age. The same name means the same owner. */
export const Rank = Schema.Struct({ beganMs: Schema.Int, name: Schema.String })
export type Rank = typeof Rank.Type

/** Negative if `a` is older. */
export const byAge = (a: Rank, b: Rank): number =>
  a.beganMs - b.beganMs || (a.name === b.name ? 0 : a.name < b.name ? -1 : 1)

/** Locks that are held, or waited for. */
export interface Claim {
  readonly rank: Rank
  readonly lockSet: LockSet
}

const countOlder = (claims: ReadonlyArray<Claim>, own: Rank): number =>
  firstThat(claims, ({ rank }) => byAge(rank, own) >= 0)

/** The fewest locks that are free once a holder has ended; none if it has changed nothing. They keep no other writer waiting. */
export const untilEndOf = ({ lockSet: { locks } }: Claim): ReadonlyArray<Lock> => {
  const change = locks.find(({ _tag }) => _tag === "Write" || _tag === "Exclusive")
  if (change === undefined) return []
  const shared: Lock = { _tag: "Shared", service: change.service }
  if (change._tag !== "Write") return [shared]
  return [shared, { _tag: "Read", service: change.service, table: change.table, key: change.key }]
}

/** Finds the claims that conflict with a lock set, at a cost that follows its size and their number. */
export class LockTable<C extends Claim> {
  /** The oldest first. */
  private readonly byMark = new Map<string, Array<C>>()

  get isEmpty(): boolean {
    return this.byMark.size === 0
  }

  /** Whether somebody claims a lock in this service. */
  concerns(service: string): boolean {
    return this.byMark.has(`Shared ${service}`)
  }

  /** Whether a claim covers the row with a key. `place` is that of its table, as in "state.users". */
  hasRow(service: string, place: string, key: Key): boolean {
    if (!this.concerns(service)) return false
    const table = JSON.stringify(place.split(".").slice(1))
    return this.hasConflict(new LockSet([{ _tag: "Write", service, table, key, indexed: [] }]))
  }

  /** Enters a claim, or the part by which its lock set has grown. */
  add(claim: C, { marks }: LockSet = claim.lockSet): void {
    for (const mark of marks) {
      const claims = this.byMark.get(mark)
      if (claims === undefined) this.byMark.set(mark, [claim])
      else if (!claims.includes(claim, countOlder(claims, claim.rank))) {
        claims.splice(firstThat(claims, ({ rank }) => byAge(rank, claim.rank) > 0), 0, claim)
      }
    }
  }

  delete(claim: C): void {
    for (const mark of claim.lockSet.marks) {
      const claims = this.byMark.get(mark)
      if (claims === undefined) continue
      const at = claims.indexOf(claim, countOlder(claims, claim.rank))
      if (at >= 0) claims.splice(at, 1)
      if (claims.length === 0) this.byMark.delete(mark)
    }
  }

  hasConflict(lockSet: LockSet): boolean {
    return this.anyConflictOf(lockSet) !== undefined
  }

  anyConflictOf(lockSet: LockSet): C | undefined {
    return this.olderConflictOf({ lockSet, rank: { beganMs: Infinity, name: "" } })
  }

  /** One older claim of another owner that conflicts with this one. Thousands may wait for a row, and it looks at few of them. */
  olderConflictOf({ lockSet, rank }: Claim): C | undefined {
    return this.lastBefore(rank, lockSet.opposed, () => true) ??
      this.lastBefore(rank, lockSet.suspect, (claim) => lockSet.overlaps(claim.lockSet))
  }

  /** The claims of other owners that conflict with a lock set, the oldest first. */
  conflictsOf(lockSet: LockSet, owner?: string): ReadonlyArray<C> {
    const conflicts = new Set<C>()
    const gather = (marks: ReadonlySet<string>, isInConflict: (claim: C) => boolean) => {
      for (const mark of marks) {
        this.byMark.get(mark)?.forEach((claim) =>
          claim.rank.name !== owner && isInConflict(claim) && conflicts.add(claim)
        )
      }
    }
    gather(lockSet.opposed, () => true)
    gather(lockSet.suspect, (claim) => lockSet.overlaps(claim.lockSet))
    return [...conflicts].sort((a, b) => byAge(a.rank, b.rank))
  }

  private lastBefore(rank: Rank, marks: ReadonlySet<string>, isInConflict: (claim: C) => boolean): C | undefined {
    for (const mark of marks) {
      const claims = this.byMark.get(mark)
      if (claims === undefined) continue
      for (let at = countOlder(claims, rank) - 1; at >= 0; at--) {
        const claim = claims[at]
        if (claim !== undefined && claim.rank.name !== rank.name && isInConflict(claim)) return claim
      }
    }
    return undefined
  }
}

/** The keys of both versions of a row in the indexes. */
export const indexedOf = (
  definition: Definition,
  now: Row | undefined,
  before: Row | undefined,
): WriteLock["indexed"] =>
  definition.indexes.flatMap((index) => {
    const [to, from] = [now?.keyIn(index.name), before?.keyIn(index.name)]
    const keys = to !== undefined && from !== undefined && compare(to, from) === 0 ? [to] : [to, from]
    return keys.flatMap((key) => key === undefined ? [] : [[index.name, key] as const])
  })
