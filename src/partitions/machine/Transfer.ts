/**
 * Makes the pages that copy a range of buckets, or that remove it, while the partition serves.
 *
 * A copy scans each table once, and follows the installed write sets meanwhile. A row that changes behind the scan is sent
 * again. So whenever nothing is left to send, the pages so far add up to the installed state. Rows may change faster than they
 * are sent, so every other page belongs to the scans until those have ended.
 *
 * @module
 */
import { Record, Result } from "effect"
import { violated } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import { contains, type Range } from "../../model/Partition.ts"
import { partAt } from "../../model/storable/Storable.ts"
import { compare, type Key, spanOf } from "../../model/table/Key.ts"
import { type Row, Rows, type Stored } from "../../model/table/Rows.ts"
import type { Installed } from "../../replicated/machine/Ownership.ts"
import type { IsOver } from "../../replicated/machine/run/slice.ts"
import { tablesWithin } from "../../replicated/machine/stored/moves.ts"
import { type Fields, isBracketed, type RowPatch, whole } from "../../replicated/machine/stored/Patch.ts"
import { isFields, isList, isRows } from "../../replicated/machine/stored/Stored.ts"
import type { WriteSet } from "../../replicated/machine/WriteSet.ts"
import { type Change, ofRemovals, ofRows, type Page } from "./Page.ts"
import type { Placement } from "../../replicated/machine/service/Placement.ts"
import { partitionOf } from "./PartitionState.ts"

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
  resent = 0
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

  get backlog(): number {
    return this.changed.size
  }

  /** About how many of so many rows it has yet to come to. */
  unseenOf(size: number): number {
    return this.hasEnded ? 0 : Math.max(1, size - this.seen)
  }

  note(key: Key, mayMove: () => boolean): void {
    const isBehind = this.hasEnded || (this.last !== undefined && compare(key, this.last) <= 0)
    if (isBehind && mayMove()) this.changed.set(JSON.stringify(key), key)
  }

  /** The next rows that have changed. */
  *resend(rows: Rows, budget: Budget, patchesOf: PatchesOf): Generator<RowPatch> {
    for (const [text, key] of this.changed) {
      if (budget.isSpent) return
      this.changed.delete(text)
      this.resent++
      // The old row goes first, since a patch would keep the fields that the new one lacks.
      const row = rows.get(key)
      yield* budget.spend<ReadonlyArray<RowPatch>>([[key], ...row === undefined ? [] : patchesOf(key, row)])
    }
  }

  /** The next rows that it has not looked at. */
  *advance(rows: Rows, budget: Budget, patchesOf: PatchesOf): Generator<RowPatch> {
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

const sum = (counts: Iterable<number>): number => Iterator.from(counts).reduce((a, b) => a + b, 0)

const tableAt = (service: string, stored: Stored, path: ReadonlyArray<string>): Rows => {
  const rows = partAt(stored, path)
  return isRows(rows, "Table") ? rows : violated(`a table of "${service}" has gone without a write set`)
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
  /** Whether a page has had room left, so that all rows and answers were sent once. */
  private hasScanned = false
  private pages = 0
  private readonly machine: Installed
  private readonly kind: "copy" | "remove"
  private readonly range: Range

  constructor(machine: Installed, kind: Transfer["kind"], range: Range) {
    this.machine = machine
    this.kind = kind
    this.range = range
  }

  /** The share of the rows that it has looked at, from 0 to 1. */
  get progress(): number {
    const total = sum(this.placed().flatMap(({ stored }) => tablesWithin(stored).map(({ rows }) => rows.size)))
    return Math.min(1, this.total("seen") / Math.max(1, total))
  }

  /** About how many rows its scans have yet to come to. New rows may arrive ahead of them. */
  get unseen(): number {
    const counts = this.scans.entries().flatMap(([name, scans]) => {
      const stored = this.machine.records.get(name)?.data.stored
      return stored === undefined ? [] : scans.map((scan) => scan.unseenOf(tableAt(name, stored, scan.path).size))
    })
    return sum(counts)
  }

  /** How many changed rows it has yet to send; `undefined` until it has sent all rows once. */
  get backlog(): number | undefined {
    return this.hasScanned ? this.total("backlog") : undefined
  }

  /** How many changed rows it has sent. */
  get resent(): number {
    return this.total("resent")
  }

  /** Follows a write set. If that changes the form of a service's data, as a migration does, the service starts over. */
  installed({ services }: WriteSet): void {
    for (const { migrations, patch = {}, service } of services) {
      const note = (scan: Scan, key: Key) => scan.note(key, () => this.mayCopy(service, scan.path, key))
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
    this.hasScanned = false
  }

  /** The next page, and whether nothing is left after it. Throws if this program cannot tell which rows are in the range. */
  next(): readonly [Page, isDone: boolean] {
    const { idempotencyCache, surroundings } = this.machine
    const budget = new Budget(surroundings.beginSlice())
    const resends = this.hasScanned || this.pages++ % 2 === 0
    const changes = this.placed().flatMap((placed) => this.changesOf(placed, budget, resends)).toArray()
    const remembered: Array<Page["remembered"][number]> = []
    for (const [position, answer] of this.kind === "copy" ? idempotencyCache.since(this.nextAnswer) : []) {
      if (budget.isSpent) return [{ changes, remembered }, false]
      remembered.push(budget.spend(answer))
      this.nextAnswer = position + 1
    }
    this.hasScanned ||= !budget.isSpent
    return [{ changes, remembered }, this.scans.values().every((scans) => scans.every(({ isDone }) => isDone))]
  }

  private total(count: "seen" | "resent" | "backlog"): number {
    return sum(this.scans.values().flatMap((scans) => scans.map((scan) => scan[count])))
  }

  /** The rows of the actors that stay must not keep a copy busy. If a partition key throws, the next page reports that. */
  private mayCopy(service: string, path: ReadonlyArray<string>, key: Key): boolean {
    if (this.kind !== "copy") return false
    const placement = this.machine.services.get(service)?.service.placement
    const bucket = Result.getOrUndefined(Result.try(() => placement?.bucketAt(path, key)))
    return bucket === undefined || contains(this.range, bucket)
  }

  private *placed(): Generator<Placed> {
    const { records, services } = this.machine
    for (const [name, { data: { migrations, stored } }] of records) {
      if (stored === undefined) continue
      const instance = services.get(name)
      const placement = instance?.service.placement
      if (instance === undefined || placement === undefined) {
        if (!services.values().some(({ service }) => service.placement?.recognises(stored))) continue
        if (tablesWithin(stored).every(({ rows }) => rows.size === 0)) continue
        throw new Error(`this version lacks the actors "${name}", which have data: deploy one that has them`)
      }
      const obstacle = partitionOf(this.machine)?.misfitOf(instance.service) ?? instance.state.obstacle
      if (obstacle?.isLasting) throw new Error(obstacle.why)
      yield { name, placement, stored, migrations }
    }
  }

  private *changesOf(
    { migrations, name, placement, stored }: Placed,
    budget: Budget,
    resends: boolean,
  ): Generator<Change> {
    let scans = this.scans.get(name)
    if (scans === undefined) {
      this.hasScanned = false
      const empty = whole(withoutRows(name, stored))
      this.scans.set(name, scans = Array.from(tablesWithin(stored), ({ path }) => new Scan(path)))
      if (this.kind === "copy") yield { service: name, patch: empty, migrations }
    }
    for (const scan of scans) {
      const rows = tableAt(name, stored, scan.path)
      const patchesOf: PatchesOf = (key, { keys, stored, version, weight }) => {
        if (!contains(this.range, placement.bucketOfRow(scan.path, key, stored))) return []
        return [this.kind === "copy" ? [key, whole(stored), weight, version, keys] : [key]]
      }
      const patches = [...resends ? scan.resend(rows, budget, patchesOf) : [], ...scan.advance(rows, budget, patchesOf)]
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
