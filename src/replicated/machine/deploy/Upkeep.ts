/**
 * What a leader does to fit the stored data to its program, besides its calls.
 *
 * @module
 */
import { violated } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { type Key, spanOf } from "../../../model/table/Key.ts"
import type { Row, Rows } from "../../../model/table/Rows.ts"
import type { Context } from "../codec/Codec.ts"
import { type TableCodec, without } from "../codec/TableCodec.ts"
import type { Ownership } from "../Ownership.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import { withPart } from "../stored/Stored.ts"
import { StoredState } from "../stored/StoredState.ts"
import type { Transactions } from "../transactions/Transactions.ts"
import { OpenTransactions } from "./OpenTransactions.ts"
import { bytesOfRow, Meter, type Resources } from "./room.ts"

/** How far the backfill of a table has come. */
interface Cursor {
  readonly last: Key | undefined
  readonly done: number
}

const needsVisit = ({ stored }: StoredState, { codec, path, rows }: StoredState["tables"][number]): boolean =>
  rows !== partAt(stored, path) || rows.outdated > 0 || codec.incompleteIn(rows).length > 0 ||
  rows.contents.indexNames.some((name) => !Object.hasOwn(codec.definition.header.built, name))

/**
 * Brings the stored rows of a service up to date with the leader's program, a slice at a time: it migrates them, and
 * gives them the index keys and weights of this version. Each row records how far it has come, so the next leader skips
 * what is done.
 *
 * A leader visits each table once, since it may be unable to convert some rows. While a node is full, it goes on only as
 * far as no row grows. So it can still drop an index, or reverse the migration that has filled the node.
 */
class Backfill {
  private readonly cursors = new Map<TableCodec, Cursor>()
  private readonly finished = new Set<TableCodec>()
  /** The tables whose next row would grow. */
  private readonly growing = new Set<TableCodec>()
  private readonly resources: Resources

  constructor(resources: Resources) {
    this.resources = resources
  }

  /** Goes on from where another one has come to. */
  continueFrom({ cursors, finished }: Backfill): void {
    for (const [table, cursor] of cursors) this.cursors.set(table, cursor)
    for (const table of finished) this.finished.add(table)
  }

  /** Whether there is more to do. */
  concerns(state: StoredState): boolean {
    return this.tablesBehind(state).length > 0
  }

  /** Whether there is room for any of that. */
  canAdvance(state: StoredState): boolean {
    return this.nextTable(state) !== undefined
  }

  /** How many rows of a table it has visited. */
  progressOf(table: TableCodec): number {
    return this.cursors.get(table)?.done ?? 0
  }

  /** Marks indexes for rebuilding, because their keys differ from those that this program computes. */
  invalidateIndexes(state: StoredState, table: string, indexes: ReadonlySet<string>): StoredState {
    const found = state.tables.find(({ codec }) => codec.name === table)
    if (found === undefined || this.cursors.has(found.codec)) return state
    return withTable(state, found.path, without(found.rows, indexes))
  }

  /** The state after one more slice. */
  advance(state: StoredState): StoredState {
    const table = this.nextTable(state)
    if (table === undefined) return state
    const { codec, path, rows } = table
    return withTable(
      state,
      path,
      needsVisit(state, table) ? this.slice(rows, codec, state.reader) : codec.completed(rows),
    )
  }

  /** If a table only lacks the exact fingerprints of its key and indexes, it gets those at once. */
  private tablesBehind(state: StoredState): StoredState["tables"] {
    return state.tables.filter((table) =>
      !this.finished.has(table.codec) &&
      (needsVisit(state, table) || table.codec.definition.isRoughIn(table.rows.header))
    )
  }

  private nextTable(state: StoredState): StoredState["tables"][number] | undefined {
    const { permits } = this.resources.allowance
    if (permits === "anything") this.growing.clear()
    if (permits === "nothing") return undefined
    // Calls may wait for the index of a small table, and that must not wait for a large one.
    const tables = this.tablesBehind(state).filter(({ codec }) => !this.growing.has(codec))
    return tables.toSorted((one, other) => one.rows.size - other.rows.size)[0]
  }

  private slice(rows: Rows, codec: TableCodec, context: Context): Rows {
    const { allowance, allowance: { permits }, beginSlice } = this.resources
    const { done, last } = this.cursors.get(codec) ?? { last: undefined, done: 0 }
    const draft = codec.withKeyNoted(rows)
    const isOver = beginSlice()
    let count = 0
    let converted = 0
    let bytes = 0
    const rest = rows.contents.rows(spanOf({ after: last === undefined ? undefined : [last, last] }))
    const renew = (key: Key, row: Row) => codec.renewed(key, row, rows.header, context)
    for (const [key, row, result] of codec.limitsIn(context).map(rest, renew)) {
      if (count === knobs.backfillRows || converted === knobs.backfillConversions || bytes >= knobs.backfillLength) {
        return draft
      }
      if (count > 0 && isOver()) return draft
      const renewed = result()
      if (renewed !== row) {
        const size = bytesOfRow(key, renewed)
        if (permits !== "anything" && size > bytesOfRow(key, row)) {
          this.growing.add(codec)
          return draft
        }
        draft.put(key, renewed, row)
        allowance.rewrote(size)
        bytes += size
      }
      this.cursors.set(codec, { last: key, done: done + ++count })
      if (row.version < rows.header.migrations.length) converted++
    }
    this.cursors.set(codec, { last: undefined, done: done + count })
    this.finished.add(codec)
    return codec.completed(draft)
  }
}

const withTable = (state: StoredState, path: ReadonlyArray<string>, rows: Rows): StoredState =>
  state.withData({ stored: withPart(state.stored, path, rows), migrations: state.migrations })

/** Whether enough members run a version of a service that has this migration. `waiting` are all services that await one. */
export type IsCommon = (service: string, migration: string, waiting: ReadonlyArray<string>) => boolean

/** Indexes of a table that have other keys than this program gives, although a sample did not show that. */
export interface Suspect {
  readonly service: string
  readonly table: string
  readonly indexes: ReadonlySet<string>
}

/** The next thing to do. */
export interface Task {
  /** Whether it is a single step of any length. */
  readonly mayBeLong: boolean
  readonly run: () => void
}

/** The state of a service under rules with write sets. */
export const storedStateOf = ({ service, state }: ServiceInstance): StoredState => {
  if (state instanceof StoredState) return state
  return violated(`service "${service.name}" has no stored state`)
}

const awaitsMigration = (service: ServiceInstance): boolean => {
  const state = storedStateOf(service)
  return state.pending.length > 0 && state.obstacle?.isLasting === false
}

/** How long a leader may take to renew the locks of open transactions. It sends no heartbeats meanwhile. */
const reviewMs = 150

/** The migrations and backfills of one evaluator. */
export class Upkeep {
  private readonly transactions: OpenTransactions
  private readonly backfills: Map<ServiceInstance, Backfill>
  /** The services that may need something. They take turns: one that has had a slice goes to the end. */
  private readonly open: Map<ServiceInstance, Backfill>
  /** What a state becomes when its migrations begin. It is kept while the rows of transactions take several slices. */
  private readonly migrated = new WeakMap<StoredState, StoredState>()
  private readonly become: (service: ServiceInstance, state: StoredState) => void
  private readonly ownership: () => Ownership | undefined
  private readonly resources: Resources

  constructor(
    services: Iterable<ServiceInstance>,
    transactions: Transactions,
    become: Upkeep["become"],
    ownership: Upkeep["ownership"],
    resources: Resources,
  ) {
    this.backfills = new Map(Array.from(services, (service) => [service, new Backfill(resources)]))
    this.open = new Map(this.backfills)
    this.transactions = new OpenTransactions(transactions)
    this.become = become
    this.ownership = ownership
    this.resources = resources
    if (transactions.open.size > 0) this.review(this.backfills.keys())
  }

  /** Whether nothing is left, not even for later. */
  get isDone(): boolean {
    return this.open.size === 0 && !this.transactions.hasEvictions
  }

  /** Goes on from the upkeep of an earlier evaluator, all of whose slices are installed. */
  continueFrom({ backfills }: Upkeep): void {
    for (const [{ service }, backfill] of backfills) this.named(service.name)[1].continueFrom(backfill)
  }

  /** Begins anew with a service that has got rows from another version. */
  reopen(service: ServiceInstance): void {
    const backfill = new Backfill(this.resources)
    this.backfills.set(service, backfill)
    this.open.set(service, backfill)
  }

  /** Marks stale indexes for rebuilding, unless this evaluator is rebuilding their table already. */
  invalidateIndexes({ indexes, service: name, table }: Suspect): void {
    const [service, backfill] = this.named(name)
    this.become(service, backfill.invalidateIndexes(storedStateOf(service), table, indexes))
    this.open.set(service, backfill)
    this.review([service])
  }

  /** How many rows of a table it has visited. */
  progressOf(service: string, table: TableCodec): number {
    return this.named(service)[1].progressOf(table)
  }

  /** What can be done now, if anything. A service takes no calls until its migrations have begun, so that comes first. */
  next(isCommon: IsCommon): Task | undefined {
    const task = this.nextMigration(isCommon) ?? this.nextSlice()
    // Any task is followed by a batch, and that carries out the evictions.
    return task ?? (this.transactions.hasEvictions ? { mayBeLong: false, run: () => {} } : undefined)
  }

  private nextMigration(isCommon: IsCommon): Task | undefined {
    const waiting = this.open.keys().filter((service) => !this.isSuspended(service) && awaitsMigration(service))
      .toArray()
    const names = waiting.map(({ service }) => service.name)
    for (const service of waiting) {
      const { pending } = storedStateOf(service)
      const { name } = service.service
      if (!pending.every((migration) => isCommon(name, migration.name, names))) continue
      if (this.transactions.holdUp(name, pending)) continue
      const mayBeLong = pending.some(({ table }) => table === undefined)
      const { permits, room } = this.resources.allowance
      // A sweep would delete a row that a step of the state moves into its buckets.
      if (mayBeLong && (permits === "nothing" || this.ownership()?.own?.isSweeping === true)) continue
      return { mayBeLong, run: () => this.migrate(service, new Meter(room)) }
    }
    return undefined
  }

  private nextSlice(): Task | undefined {
    for (const [service, backfill] of this.open) {
      if (this.isSuspended(service) || awaitsMigration(service)) continue
      const state = storedStateOf(service)
      if (!backfill.concerns(state)) this.open.delete(service)
      else if (backfill.canAdvance(state) && !this.transactions.holdUpBackfill(service.service.name)) {
        return { mayBeLong: false, run: () => this.advance(service, backfill) }
      }
    }
    return undefined
  }

  private isSuspended({ service }: ServiceInstance): boolean {
    return this.ownership()?.suspendsUpkeep(service) === true
  }

  private named(name: string): readonly [ServiceInstance, Backfill] {
    return this.backfills.entries().find(([{ service }]) => service.name === name) ??
      violated(`there is no service "${name}"`)
  }

  /** Begins the pending migrations, once the rows of open transactions have passed them. */
  private migrate(service: ServiceInstance, meter: Meter): void {
    const before = storedStateOf(service)
    const state = this.migrated.get(before) ?? before.migrated(meter, this.ownership()?.own)
    this.migrated.set(before, state)
    if (state.obstacle !== undefined) return this.become(service, state)
    const version = { service: service.service, state }
    if (!this.transactions.convert(version, before.pending, this.resources.beginSlice())) return
    this.become(service, state)
    this.review([service])
  }

  private review(services: Iterable<ServiceInstance>): void {
    // This loads their states, so the clock starts only afterwards.
    const served = Array.from(services).filter(({ state }) => state.obstacle === undefined)
    const isOver = this.resources.beginSlice(reviewMs)
    for (const one of served) this.transactions.review({ service: one.service, state: storedStateOf(one) }, isOver)
  }

  private advance(service: ServiceInstance, backfill: Backfill): void {
    this.open.delete(service)
    this.open.set(service, backfill)
    this.become(service, backfill.advance(storedStateOf(service)))
    // Due work may have needed an index.
    if (!backfill.concerns(storedStateOf(service))) service.dueWork.resume()
  }
}
