/**
 * Makes the pages that copy a range of buckets, or that remove it, while the partition serves.
 *
 * A copy scans each table once, and follows the installed write sets meanwhile. A row that changes behind the scan is sent
 * again. So whenever nothing is left to send, the pages so far add up to the installed state.
 *
 * @module
 */
import { Record } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import { contains, type Range } from "../../../model/Partition.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { compare, type Key, spanOf } from "../../../model/table/Key.ts"
import { type Row, Rows, type Stored } from "../../../model/table/Rows.ts"
import type { InstalledState } from "../InstalledState.ts"
import type { IsOver } from "../slice.ts"
import { tablesWithin } from "../stored/moves.ts"
import { type Fields, isBracketed, type RowPatch, whole } from "../stored/Patch.ts"
import { isFields, isList, isRows } from "../stored/Stored.ts"
import type { WriteSet } from "../WriteSet.ts"
import { type Change, ofRemovals, ofRows, type Page } from "./Page.ts"
import type { Placement } from "./Placement.ts"

/** What is left of a page. It has room for at least one row. */
class Budget {
  private rows = 0
  private length = 0
  private readonly isOver: IsOver

  constructor(isOver: IsOver) {
    this.isOver = isOver
  }

  get isSpent(): boolean {
    return this.rows >= knobs.splitPageRows || this.length >= knobs.splitPageLength || (this.rows > 0 && this.isOver())
  }

  spend<A>(json: A): A {
    this.rows++
    this.length += JSON.stringify(json).length
    return json
  }
}

/** The patches that a row adds to a page. */
type PatchesOf = (key: Key, row: Row) => ReadonlyArray<RowPatch>

/** How far one table has come. */
class Scan {
  readonly path: ReadonlyArray<string>
  seen = 0
  private last: Key | undefined
  private hasEnded = false
  /** The keys of rows that have changed since they were looked at, by their JSON. */
  private readonly changed = new Map<string, Key>()

  constructor(path: ReadonlyArray<string>) {
    this.path = path
  }

  get isDone(): boolean {
    return this.hasEnded && this.changed.size === 0
  }

  note(key: Key): void {
    const isBehind = this.hasEnded || (this.last !== undefined && compare(key, this.last) <= 0)
    if (isBehind) this.changed.set(JSON.stringify(key), key)
  }

  *next(rows: Rows, budget: Budget, patchesOf: PatchesOf): Generator<RowPatch> {
    for (const [text, key] of this.changed) {
      if (budget.isSpent) return
      this.changed.delete(text)
      // The old row goes first, since a patch would keep the fields that the new one lacks.
      const row = rows.get(key)
      yield* budget.spend<ReadonlyArray<RowPatch>>([[key], ...row === undefined ? [] : patchesOf(key, row)])
    }
    const { hasEnded, last } = this
    if (hasEnded) return
    for (const [key, row] of rows.contents.rows(spanOf({ after: last === undefined ? undefined : [last, last] }))) {
      if (budget.isSpent) return
      this.last = key
      this.seen++
      yield* budget.spend(patchesOf(key, row))
    }
    this.hasEnded = true
  }
}

/** A state with empty tables. */
const withoutRows = (service: string, stored: Stored): Stored => {
  if (isRows(stored, "Table")) return Rows.of(stored.header)
  if (isFields(stored)) return Record.map(stored, (part) => withoutRows(service, part))
  if (!isList(stored) || stored.length === 0) return stored
  throw new Error(
    `a migration has left rows of "${service}" in a list: call one of its actors, which makes that a table`,
  )
}

/** Visits the rows that a patch changes. Returns false if it changes anything else. */
const visitRows = (
  patch: Fields[string],
  scans: ReadonlyArray<Scan>,
  visit: (scan: Scan, key: Key) => void,
  depth = 0,
): boolean => {
  if (typeof patch !== "object" || patch === null) return false
  if (!isBracketed(patch)) {
    return Object.entries(patch).every(([name, part]) =>
      visitRows(part, scans.filter(({ path }) => path[depth] === name), visit, depth + 1)
    )
  }
  const [scan] = scans
  if (patch.length !== 3 || patch[0] !== "rows" || patch[1] !== null || scan === undefined) return false
  for (const [key] of patch[2]) visit(scan, key)
  return true
}

/** One pass over the rows of a range. It lives in the memory of one replica, so the next leader starts over. */
export class Transfer {
  /** By service. One that is missing has yet to begin. */
  private readonly scans = new Map<string, ReadonlyArray<Scan>>()
  /** The position of the next remembered answer. Their keys are digests, so a copy takes those of all buckets. */
  private nextAnswer = 0
  private readonly machine: InstalledState
  private readonly kind: "copy" | "remove"
  private readonly range: Range

  constructor(machine: InstalledState, kind: Transfer["kind"], range: Range) {
    this.machine = machine
    this.kind = kind
    this.range = range
  }

  /** The share of the rows that it has looked at, from 0 to 1. */
  get progress(): number {
    const sum = (counts: Iterable<number>) => Iterator.from(counts).reduce((a, b) => a + b, 0)
    const total = sum(this.placed().flatMap(({ stored }) => tablesWithin(stored).map(({ rows }) => rows.size)))
    return Math.min(1, sum(this.scans.values().flatMap((scans) => scans.map(({ seen }) => seen))) / Math.max(1, total))
  }

  /** Follows a write set. If that changes the form of a service's data, as a migration does, the service starts over. */
  installed({ services }: WriteSet): void {
    const note = (scan: Scan, key: Key) => this.kind === "copy" ? scan.note(key) : undefined
    for (const { migrations, patch = {}, service } of services) {
      const scans = this.scans.get(service)
      if (scans !== undefined && (migrations !== undefined || !visitRows(patch, scans, note))) {
        this.scans.delete(service)
      }
    }
  }

  /** Call it when a snapshot has replaced the state. */
  startOver(): void {
    this.scans.clear()
    this.nextAnswer = 0
  }

  /** The next page, and whether nothing is left after it. Throws if this program cannot tell which rows are in the range. */
  next(): readonly [Page, isDone: boolean] {
    const { idempotencyCache, surroundings } = this.machine
    const budget = new Budget(surroundings.beginSlice())
    const changes = this.placed().flatMap((placed) => this.changesOf(placed, budget)).toArray()
    const remembered: Array<Page["remembered"][number]> = []
    for (const [position, answer] of this.kind === "copy" ? idempotencyCache.since(this.nextAnswer) : []) {
      if (budget.isSpent) return [{ changes, remembered }, false]
      remembered.push(budget.spend(answer))
      this.nextAnswer = position + 1
    }
    return [{ changes, remembered }, this.scans.values().every((scans) => scans.every(({ isDone }) => isDone))]
  }

  private *placed(): Generator<Placed> {
    const { ownership, records, services } = this.machine
    for (const [name, { data: { migrations, stored } }] of records) {
      if (stored === undefined) continue
      const instance = services.get(name)
      const placement = instance?.service.placement
      if (instance === undefined || placement === undefined) {
        if (partAt(stored, ["system", "outbox"]) === undefined) continue
        throw new Error(`this version lacks the actors "${name}", which have data: deploy one that has them`)
      }
      const obstacle = ownership?.misfitOf(instance.service) ?? instance.state.obstacle
      if (obstacle?.isLasting) throw new Error(obstacle.why)
      yield { name, placement, stored, migrations }
    }
  }

  private *changesOf({ migrations, name, placement, stored }: Placed, budget: Budget): Generator<Change> {
    let scans = this.scans.get(name)
    if (scans === undefined) {
      const empty = whole(withoutRows(name, stored))
      this.scans.set(name, scans = Array.from(tablesWithin(stored), ({ path }) => new Scan(path)))
      if (this.kind === "copy") yield { service: name, patch: empty, migrations }
    }
    for (const scan of scans) {
      const rows = partAt(stored, scan.path)
      if (!isRows(rows, "Table")) violated(`a table of "${name}" has gone without a write set`)
      const patchesOf: PatchesOf = (key, { keys, stored, version, weight }) => {
        if (!contains(this.range, placement.bucketOfRow(scan.path, key, stored))) return []
        return [this.kind === "copy" ? [key, whole(stored), weight, version, keys] : [key]]
      }
      const patches = scan.next(rows, budget, patchesOf).toArray()
      if (patches.length === 0) continue
      yield this.kind === "copy"
        ? ofRows(name, scan.path, patches)
        : ofRemovals(name, scan.path, patches.map(([key]) => key))
    }
  }
}

/** The installed data of a service whose rows have buckets. */
interface Placed {
  readonly name: string
  readonly placement: Placement
  readonly stored: Stored
  readonly migrations: ReadonlyArray<string>
}
