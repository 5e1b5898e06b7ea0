/**
 * Deals with the transactions that are open while another version of a service takes over.
 *
 * A service must not wait for one, since its home may be down. So a migration begins beside it if its locks keep their meaning,
 * and converts its rows too. Any other is *in the way*: the leader has it aborted, and its client tries it again.
 *
 * @module
 */
import { Result } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { noKeys, Row } from "../../../model/table/Rows.ts"
import type { IsOver } from "../../../model/table/tree.ts"
import type { TableCodec } from "../codec/TableCodec.ts"
import type { Compiled } from "../Procedure.ts"
import type { Written } from "../State.ts"
import { changesTables } from "../stored/Patch.ts"
import type { StoredState } from "../StoredState.ts"
import { type Place, tableAt } from "../transactions/Layout.ts"
import { indexedOf, type Lock, LockSet } from "../transactions/locks.ts"
import type { Grant, OpenTransaction } from "../transactions/OpenTransaction.ts"
import type { Transactions } from "../transactions/Transactions.ts"
import { UncommittedWrites } from "../transactions/UncommittedWrites.ts"
import type { Migration } from "./Migration.ts"

type Steps = ReadonlyArray<Migration>

/** The service's time may run faster than a client's clock, by less than this factor. */
const drift = 1.25

/** How many of these steps convert the table at the place with this name. */
const countAt = (place: string, steps: Steps): number => {
  const table = ["state", ...JSON.parse(place)].join(".")
  return steps.filter((step) => step.table === table).length
}

/** A step of rows keeps their keys, but not those in indexes. A step of the state may move anything. */
const outlasts = (lock: Lock, steps: Steps): boolean =>
  steps.every(({ table }) => table !== undefined) &&
  (lock._tag !== "Range" || lock.range.index === undefined || countAt(lock.table, steps) === 0)

/** Whether they change a table otherwise than row by row. They would then undo what upkeep has done to it. */
const replaceTables = ({ rest }: UncommittedWrites): boolean =>
  rest !== undefined && (rest.patch === undefined || changesTables(rest.patch))

/** A row that a transaction has set, and its table in some state. */
interface Placed {
  readonly place: Place
  readonly codec: TableCodec | undefined
  readonly written: Written
}

/** Throws if this version lacks one of their tables. */
const rowsIn = (writes: UncommittedWrites, state: StoredState, { layout }: Compiled): ReadonlyArray<Placed> =>
  Array.from(writes.places).flatMap((name) => {
    const place = layout().places.find((one) => one.name === name)
    if (place === undefined) throw new Error(`there is no table at ${name}`)
    const codec = state.codecAt(place)
    return writes.rowsAt(name).filter(({ json }) => json !== undefined).map((written) => ({ place, codec, written }))
  })

/** A row after the latest so many migrations of its table, with its keys in indexes. Throws if any of that fails or overruns. */
const renewed = (
  { codec, place, written: { json, key, stored = json } }: Placed,
  state: StoredState,
  steps: number,
) => {
  const { header } = tableAt(state.value, place).rows
  const version = header.migrations.length - steps
  if (codec === undefined || stored === undefined || version < 0) throw new Error("its table is not stored yet")
  const renew = () => codec.indexed(key, new Row(stored, noKeys, 0, version), header, state.reader)
  return Result.getOrThrow(codec.limitsIn(state.reader).stepByStep(renew))
}

/** Runs this version's code on the rows that another leader has written, under time limits. Throws if a commit must not run that. */
export const checkRows = (writes: UncommittedWrites, state: StoredState, service: Compiled): void => {
  for (const row of rowsIn(writes, state, service)) {
    if (row.codec?.limitsIn(state.reader).isSuspect === true) throw new Error("the code of its table may be endless")
    if (row.codec !== undefined) renewed(row, state, 0)
  }
}

/** The migrations that are about to begin, and the state in which they have. */
export interface Beginning {
  readonly service: Compiled
  readonly steps: Steps
  readonly state: StoredState
}

export class OpenTransactions {
  private readonly inTheWay = new WeakSet<OpenTransaction>()
  private readonly unconvertible = new WeakSet<OpenTransaction>()
  /** The new forms of rows, until their migration begins. */
  private readonly converted = new WeakMap<Written, Row>()
  private readonly transactions: Transactions

  constructor(transactions: Transactions) {
    this.transactions = transactions
  }

  /** Whether the transaction with this name should be aborted. */
  isInTheWay(name: string): boolean {
    const open = this.transactions.open.get(name)
    return open !== undefined && this.inTheWay.has(open)
  }

  /** Whether the rows and indexes of a service must stay as they are, until some transactions have ended. */
  holdUpBackfill(service: string): boolean {
    return this.markIf(({ uncommitted }) => {
      const writes = uncommitted.get(service)
      return writes !== undefined && replaceTables(writes)
    })
  }

  /** Whether these steps must not begin until some transactions have ended. */
  holdUp(service: string, steps: Steps): boolean {
    return this.markIf((open) => !this.keepsLocks(open, service, steps) || !this.mayConvert(open, service, steps))
  }

  /** Converts a slice of their rows. Once all are converted, it stores them and returns true. Then the steps must begin at once. */
  convert(beginning: Beginning, isOver: IsOver): boolean {
    const grants = new Map<OpenTransaction, Grant>()
    let rows = 0
    // Each slice converts at least one row.
    const mustStop = () => rows++ > 0 && isOver()
    for (const open of this.transactions.open.values()) {
      const writes = open.uncommitted.get(beginning.service.name)
      if (writes === undefined) continue
      const grant = Result.try(() => this.grantFor(writes, beginning, mustStop))
      if (Result.isFailure(grant)) this.unconvertible.add(open)
      if (Result.isFailure(grant) || grant.success === undefined) {
        // An abort is probably quicker than the remaining slices.
        this.inTheWay.add(open)
        return false
      }
      grants.set(open, grant.success)
    }
    for (const [open, grant] of grants) this.transactions.grant(open, grant)
    return true
  }

  private markIf(isBlocker: (open: OpenTransaction) => boolean): boolean {
    const blockers = this.transactions.open.values().filter(isBlocker).toArray()
    for (const open of blockers) this.inTheWay.add(open)
    return blockers.length > 0
  }

  /** After its timeout, a transaction has committed already or never will. What it has read then needs no protection. */
  private keepsLocks({ lockSet, sinceMs, ticket }: OpenTransaction, service: string, steps: Steps): boolean {
    return this.transactions.nowMs >= sinceMs + drift * ticket.timeoutMs ||
      lockSet.locks.every((lock) => lock.service !== service || outlasts(lock, steps))
  }

  private mayConvert(open: OpenTransaction, service: string, steps: Steps): boolean {
    const writes = open.uncommitted.get(service)
    if (writes === undefined) return true
    return steps.every(({ table }) => table !== undefined) && !replaceTables(writes) && !this.unconvertible.has(open)
  }

  /** The new forms of these rows, and the locks on their new keys in indexes; `undefined` if the slice has ended first. */
  private grantFor(writes: UncommittedWrites, { service, state, steps }: Beginning, isOver: IsOver): Grant | undefined {
    const rows = rowsIn(writes, state, service).filter(({ place }) => countAt(place.name, steps) > 0)
    for (const row of rows) {
      if (this.converted.has(row.written)) continue
      if (isOver()) return undefined
      this.converted.set(row.written, renewed(row, state, countAt(row.place.name, steps)))
    }
    const [changed, lockSet] = [new UncommittedWrites(service.name), new LockSet()]
    for (const { place, written, written: { key } } of rows) {
      const row = this.converted.get(written) ?? violated("a row is not converted")
      const indexed = indexedOf(place.definition, row, undefined)
      changed.write(place.name, { key, row: row.value, json: place.row.encode(row.value), stored: row.stored })
      lockSet.add({ _tag: "Write", service: service.name, table: place.name, key, indexed })
    }
    return { lockSet, uncommitted: [changed] }
  }
}
