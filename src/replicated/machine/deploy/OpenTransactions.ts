/**
 * Deals with the transactions that are open while another version of a service takes over.
 *
 * One goes on only if its locks keep their meaning, and it passes `trial.ts`. Any other is *evicted*, and its client
 * tries it again. If another cluster is its home, it may have committed already, and that cluster may be down. A service should not
 * wait for that. So the leader also converts its rows, and locks their keys in this version's indexes.
 *
 * @module
 */
import { Result } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { isSame } from "../../../model/table/Key.ts"
import type { Rows } from "../../../model/table/Rows.ts"
import type { IsOver } from "../../../model/table/tree.ts"
import type { TableCodec } from "../codec/TableCodec.ts"
import type { Written } from "../stored/State.ts"
import { changesTables } from "../stored/Patch.ts"
import { isRows } from "../stored/Stored.ts"
import { type Lock, LockSet, type RangeLock } from "../transactions/locks.ts"
import type { OpenTransaction } from "../transactions/OpenTransaction.ts"
import type { Transactions } from "../transactions/Transactions.ts"
import { UncommittedWrites } from "../transactions/UncommittedWrites.ts"
import type { Migration } from "./Migration.ts"
import { converted, locksOn, tablesIn, type Version } from "./uncommittedRows.ts"

type Steps = ReadonlyArray<Migration>

/** The name that migrations and codecs have for the table at the place with this name. */
const tableOf = (place: string): string => ["state", ...JSON.parse(place)].join(".")

const countAt = (place: string, steps: Steps): number => steps.filter(({ table }) => table === tableOf(place)).length

const areOfRows = (steps: Steps): boolean => steps.every(({ table }) => table !== undefined)

const isOnIndex = (lock: Lock): lock is RangeLock => lock._tag === "Range" && lock.range.index !== undefined

/** A step of rows keeps their keys, but not those in indexes. A step of the state may move anything. */
const outlasts = (lock: Lock, steps: Steps): boolean =>
  areOfRows(steps) && !(isOnIndex(lock) && countAt(lock.table, steps) > 0)

/** Whether they change a table otherwise than row by row. They would then undo what upkeep has done to it. */
const replaceTables = ({ rest }: UncommittedWrites): boolean =>
  rest !== undefined && (rest.patch === undefined || changesTables(rest.patch))

/** Whether an index has other keys in the rows as they are stored than this version gives them. */
const hasChanged = (index: string, stored: Rows, loaded: Rows, { definition }: TableCodec): boolean => {
  if ([stored, loaded].some(({ header }) => !definition.agreesWith(header, index))) return true
  // A small table is indexed again at once, so its header does not show a changed helper.
  let differs = false
  loaded.visitDifferences(stored, (_, now, last) => {
    differs ||= !isSame(now?.keyIn(index), last?.keyIn(index))
  })
  return differs
}

/** Tells the locks on a service that have lost their meaning, because this version has other indexes, or other keys in them. */
const voidingIn = ({ service, state }: Version): (lock: Lock) => boolean => {
  /** The indexes that stay the same, in the tables where any change. */
  const kept = new Map<string, ReadonlyArray<string>>()
  for (const { codec, path, rows } of state.tables) {
    const stored = partAt(state.stored, path)
    invariant(isRows(stored, "Table"), "a table with a place of its own is not stored as a table")
    if (rows === stored && codec.incompleteIn(rows).length === 0) continue
    const indexes = codec.definition.indexes.map(({ name }) => name)
    kept.set(codec.name, indexes.filter((index) => !hasChanged(index, stored, rows, codec)))
  }
  return (lock) => {
    if (lock.service !== service.name) return false
    if (lock._tag === "Write") return kept.has(tableOf(lock.table))
    return isOnIndex(lock) && kept.get(tableOf(lock.table))?.every((index) => index !== lock.range.index) === true
  }
}

/** Nobody can tell which keys of the new index a range of the old one stands for. */
const onWholeTable = (lock: RangeLock): RangeLock => ({ ...lock, range: {}, last: null })

/** The locks that these writes need under this version. If finding them fails or takes too long, that is the whole service. */
const renewedLocksOf = (writes: UncommittedWrites, version: Version, isOver: IsOver): ReadonlyArray<Lock> => {
  const all = tablesIn(writes, version).values().flatMap(([place, rows]) => locksOn(place, rows, version))
  const found: Array<Lock> = []
  const collect = (): boolean => {
    for (const lock of all) {
      if (isOver()) return false
      found.push(lock)
    }
    return true
  }
  if (!isOver() && Result.getOrElse(Result.try(collect), () => false)) return found
  // Its commit would run the same code in one step.
  writes.standing = "refused"
  return [{ _tag: "Exclusive", service: writes.service }]
}

/** Gives the new forms of a transaction's rows, with the names of their places. Throws if it cannot. */
function* conversionOf(
  writes: UncommittedWrites,
  version: Version,
  steps: Steps,
): Generator<readonly [string, Written]> {
  for (const name of writes.places) {
    const count = countAt(name, steps)
    if (count === 0) continue
    const place = version.service.layout().places.find((one) => one.name === name)
    if (place === undefined) throw new Error(`the table at ${name} has become optional`)
    for (const row of converted(place, writes.rowsAt(name), version, count)) yield [name, row]
  }
}

/** The rows of a transaction that are converted so far, and the work that remains. */
interface Conversion {
  readonly done: UncommittedWrites
  readonly rest: Iterator<readonly [string, Written]>
}

export class OpenTransactions {
  private readonly conversions = new WeakMap<UncommittedWrites, Conversion | "failed">()
  private readonly transactions: Transactions

  constructor(transactions: Transactions) {
    this.transactions = transactions
  }

  /** Whether some are waiting for a batch to evict them. */
  get hasEvictions(): boolean {
    return this.transactions.toEvict.size > 0
  }

  /** Looks at those that have used a service, before this version serves it. Call it outside any time limit. */
  review(version: Version, isOver: IsOver): void {
    const { name } = version.service
    const users = this.transactions.open.values().filter((open) => open.hasUsed(name)).toArray()
    if (users.length === 0) return
    const isVoid = voidingIn(version)
    for (const open of users) {
      const voided = open.lockSet.locks.filter(isVoid)
      if (voided.length === 0) continue
      this.transactions.evict(open)
      if (open.isAtHome || open.lockSet.marks.has(`Exclusive ${name}`)) continue
      const ofReads = this.hasTimedOut(open) ? [] : voided.filter(isOnIndex).map(onWholeTable)
      const writes = open.uncommitted.get(name)
      const ofWrites = writes === undefined ? [] : renewedLocksOf(writes, version, isOver)
      this.transactions.grant(open, { lockSet: new LockSet([...ofReads, ...ofWrites]), uncommitted: [] })
    }
  }

  /** Whether the rows and indexes of a service must stay as they are, until some transactions have ended. */
  holdUpBackfill(service: string): boolean {
    return this.evictIf(({ uncommitted }) => {
      const writes = uncommitted.get(service)
      return writes !== undefined && replaceTables(writes)
    })
  }

  /** Whether these steps must not begin until some transactions have ended. */
  holdUp(service: string, steps: Steps): boolean {
    return this.evictIf((open) => !this.keepsLocks(open, service, steps) || !this.mayConvert(open, service, steps))
  }

  /**
   * Converts a slice of their rows, for the version in which these steps have begun. Once all are converted, it stores them and
   * returns true. Then the steps must begin at once.
   */
  convert(version: Version, steps: Steps, isOver: IsOver): boolean {
    const results = new Map<OpenTransaction, UncommittedWrites>()
    for (const open of this.transactions.open.values()) {
      const writes = open.uncommitted.get(version.service.name)
      if (writes === undefined) continue
      const result = this.advance(writes, version, steps, isOver)
      if (result === undefined) {
        // An abort is probably quicker than the remaining slices.
        this.transactions.evict(open)
        return false
      }
      results.set(open, result)
    }
    for (const [open, done] of results) this.transactions.grant(open, { lockSet: new LockSet(), uncommitted: [done] })
    return true
  }

  /** The converted rows; `undefined` if one has failed, or the slice is over. */
  private advance(writes: UncommittedWrites, version: Version, steps: Steps, isOver: IsOver) {
    const conversion = this.conversions.get(writes) ??
      { done: new UncommittedWrites(writes.service), rest: conversionOf(writes, version, steps) }
    this.conversions.set(writes, conversion)
    if (conversion === "failed") return undefined
    do {
      const next = Result.try(() => conversion.rest.next())
      if (Result.isFailure(next)) return void this.conversions.set(writes, "failed")
      if (next.success.done === true) return conversion.done
      conversion.done.write(...next.success.value)
    } while (!isOver())
    return undefined
  }

  private evictIf(isInTheWay: (open: OpenTransaction) => boolean): boolean {
    const found = this.transactions.open.values().filter(isInTheWay).toArray()
    for (const open of found) this.transactions.evict(open)
    return found.length > 0
  }

  /** After its timeout, it has committed already or never will. What it has read needs no more protection. */
  private hasTimedOut(open: OpenTransaction): boolean {
    return open.hasTimedOutAt(this.transactions.nowMs)
  }

  private keepsLocks(open: OpenTransaction, service: string, steps: Steps): boolean {
    return this.hasTimedOut(open) ||
      open.lockSet.locks.every((lock) => lock.service !== service || outlasts(lock, steps))
  }

  private mayConvert({ uncommitted }: OpenTransaction, service: string, steps: Steps): boolean {
    const writes = uncommitted.get(service)
    return writes === undefined ||
      (areOfRows(steps) && !replaceTables(writes) && this.conversions.get(writes) !== "failed")
  }
}
