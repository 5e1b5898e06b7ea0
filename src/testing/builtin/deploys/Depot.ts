/**
 * The depot: a service in any number of versions, which differ in their handlers, fields, indexes and migrations.
 *
 * @module
 */
import { Clock, Effect, HashMap, Option, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import * as Table from "../../../model/Table.ts"
import { Migration, ReplicatedService, TimeLimit } from "../../../replicated/mod.ts"
import {
  Answer,
  Change,
  generationOf,
  hasNotes,
  type Item,
  Order,
  perGeneration,
  Question,
  Receipt,
  shelvesOf,
  shown,
  summary,
  Taken,
} from "./orders.ts"

const { Int } = Schema

const ofOrders = { payload: { errand: Int, order: Order }, success: Receipt, error: Taken }
const ofQuestions = { payload: { question: Question }, success: Answer }

const rpcs = RpcGroup.make(
  Rpc.make("Do", ofOrders),
  Rpc.make("DoOnce", { ...ofOrders, primaryKey: ({ errand }) => `${errand}` }),
  Rpc.make("AskByLog", ofQuestions),
  // A read with a time limit waits for a microtask, which a simulation refuses.
  Rpc.make("Ask", ofQuestions)
    .annotate(ReplicatedService.ReadOnly, true).annotate(TimeLimit, Infinity),
)

const Amount = Schema.Struct({ amount: Schema.Finite })
const note = Schema.optionalKey(Int)
const rowFields = {
  ...Amount.fields,
  id: Int,
  code: Schema.NullOr(Int),
  dueMs: Schema.NullOr(Schema.Finite),
  ticket: Int,
  padding: Schema.String,
}
const Row = Schema.Struct({ ...rowFields, note })
type Row = typeof Row.Type

interface State {
  readonly items: Table.Table<Row, number, { readonly [index: string]: Table.Key; readonly due: number }>
  /** The sum of all payments, the tickets of the last three, and the amounts of those by their tickets. */
  readonly amount: number
  readonly recent: ReadonlyArray<number>
  readonly payments: HashMap.HashMap<number, number>
  readonly note?: number
}

/** An amount comes out wrong if a step is left out, repeated, or out of order. */
const migrated = (amount: number, step: number): number => 2 * amount + step

const isOfRows = (step: number): boolean => step % 3 !== 2

const migrationOf = (step: number): Migration.Migration => {
  const conversion = {
    from: Amount,
    to: Amount,
    convert: ({ amount }: typeof Amount.Type) => ({ amount: migrated(amount, step) }),
  }
  return isOfRows(step)
    ? Migration.rows(`step ${step}`, { ...conversion, table: "state.items" })
    : Migration.state(`step ${step}`, conversion)
}

/** How amounts are stored after some migrations. */
interface Unit {
  readonly store: (amount: number) => number
  readonly read: (stored: number) => number
}

const unitAfter = (steps: ReadonlyArray<number>): Unit => ({
  store: (amount) => steps.reduce(migrated, amount),
  read: (stored) => steps.reduceRight((amount, step) => (amount - step) / 2, stored),
})

class Code {
  readonly steps: ReadonlyArray<number>
  readonly ofState: Unit
  readonly hasIndexes: boolean
  readonly shelfOf: (row: Row) => number
  readonly #ofRows: Unit
  readonly #version: number

  constructor(version: number) {
    this.#version = version
    this.steps = Array.from({ length: generationOf(version) }, (_, index) => index + 1)
    this.ofState = unitAfter(this.steps.filter((step) => !isOfRows(step)))
    this.#ofRows = unitAfter(this.steps.filter(isOfRows))
    this.hasIndexes = version % perGeneration > 0
    const [{ read }, shelves] = [this.#ofRows, shelvesOf(version)]
    // A node can tell some key functions apart by their text, and others only by their keys.
    this.shelfOf = hasNotes(version)
      ? ({ amount, id }) => (id + read(amount)) % shelves
      : ({ amount, id }) => (read(amount) + id) % shelves
  }

  /** Each version adds its own number as well. */
  added(row: Row, amount: number): Row {
    return { ...row, amount: this.#ofRows.store(this.#ofRows.read(row.amount) + amount + this.#version) }
  }

  ownerOf({ items }: State, code: number): Schema.Json {
    const [row] = this.hasIndexes
      ? Table.range(items, { index: "code", equals: code })
      : [...items].filter((row) => row.code === code)
    return row === undefined ? null : shown(this.#itemOf(row))
  }

  carryOut(state: State, order: Order, ticket: number, nowMs: number): readonly [State, Schema.Json] {
    const { items } = state
    const noted = hasNotes(this.#version) ? { note: ticket } : {}
    const rowAt = (id: number): Row => ({
      ...Option.getOrElse(Table.get(items, id), () => this.#newRow(id)),
      ticket,
      ...noted,
    })
    const put = (row: Row) => [{ ...state, items: Table.set(items, row) }, shown(this.#itemOf(row))] as const
    switch (order._tag) {
      case "Add":
        return put(this.added(rowAt(order.id), order.amount))
      case "Label":
        return put({ ...rowAt(order.id), code: order.code })
      case "Hold":
        return put({ ...rowAt(order.id), dueMs: nowMs + order.forMs })
      case "Remove":
        return [{ ...state, items: Table.remove(items, order.id) }, Table.has(items, order.id)]
      case "Pay":
        return [{ ...this.#paid(state, order.amount, ticket), ...noted }, this.ofState.read(state.amount)]
      case "Restock": {
        const restocked = (id: number) => ({
          ...this.added(rowAt(id), 1),
          padding: `${id} ${ticket}`.padEnd(order.padding),
        })
        return [{
          ...state,
          items: Table.setMany(items, Array.from({ length: order.count }, (_, id) => restocked(id))),
        }, null]
      }
    }
  }

  answer(state: State, question: Question): Schema.Json {
    const { items } = state
    const summed = (rows: Iterable<Row>) => summary(Array.from(rows, (row) => this.#itemOf(row)))
    switch (question._tag) {
      case "Get":
        return Option.getOrNull(Option.map(Table.get(items, question.id), (row) => shown(this.#itemOf(row))))
      case "Owner":
        return this.ownerOf(state, question.code)
      case "Shelf":
        return summed(
          this.hasIndexes
            ? Table.range(items, { index: "shelf", equals: question.shelf })
            : [...items].filter((row) => this.shelfOf(row) === question.shelf),
        )
      case "Audit": {
        const { amount, note = null, recent } = state
        const payments = Object.fromEntries(state.payments)
        return { ...summed(items), paid: this.ofState.read(amount), recent, payments, note }
      }
    }
  }

  #paid(state: State, amount: number, ticket: number): State {
    const recent = [...state.recent.slice(-2), ticket]
    const gone = state.recent.filter((old) => !recent.includes(old))
    const payments = HashMap.set(HashMap.removeMany(state.payments, gone), ticket, amount)
    return { ...state, recent, payments, amount: this.ofState.store(this.ofState.read(state.amount) + amount) }
  }

  #newRow(id: number): Row {
    return { id, amount: this.#ofRows.store(0), code: null, dueMs: null, ticket: 0, padding: "" }
  }

  #itemOf({ amount, code, dueMs, id, note, ticket }: Row): Item {
    return { id, amount: this.#ofRows.read(amount), code, isHeld: dueMs !== null, ticket, note: note ?? null }
  }
}

const stateOf = (
  version: number,
  code: Code,
): { readonly state: Schema.Codec<State, unknown>; readonly initial: State } => {
  const row: Schema.Codec<Row, unknown> = hasNotes(version) ? Row : Schema.Struct(rowFields)
  const indexes: Table.IndexFunctions<Row> = code.hasIndexes ? { shelf: code.shelfOf } : {}
  const unique: Table.IndexFunctions<Row> = code.hasIndexes ? { code: ({ code }) => code } : {}
  const items = Table.schema(row, { key: ({ id }) => id, due: ({ dueMs }) => dueMs, indexes, unique })
  const fields = { ...Amount.fields, items, recent: Schema.Array(Int), payments: Schema.HashMap(Int, Int) }
  return {
    state: hasNotes(version) ? Schema.Struct({ ...fields, note }) : Schema.Struct(fields),
    initial: { items: Table.empty(items), amount: code.ofState.store(0), recent: [], payments: HashMap.empty() },
  }
}

/** Any version of the depot. */
export type Depot = ReplicatedService.ReplicatedService<RpcGroup.Rpcs<typeof rpcs>, State, Change>

const handlerOf = (version: number, code: Code): Depot["handlers"]["Do"] =>
  function* (state, { errand, order }) {
    const owner = order._tag === "Label" ? code.ownerOf(state, order.code) : null
    if (owner !== null) return yield* Effect.fail(Taken.make({ version, value: owner }))
    const ticket = yield* Random.nextIntBetween(1, 999_999)
    const [next, value] = code.carryOut(state, order, ticket, yield* Clock.currentTimeMillis)
    const receipt = { version, value, ticket }
    return [next, receipt, [{ _tag: "Done", errand, receipt }]]
  }

const readerOf = (version: number, code: Code): Depot["handlers"]["Ask"] =>
  function* (state, { question }) {
    return [state, { version, value: code.answer(state, question) }]
  }

const make = (version: number, code: Code): Depot =>
  ReplicatedService.make("DeployedDepot", {
    ...stateOf(version, code),
    rpcs,
    changes: Change,
    migrations: code.steps.map(migrationOf),
    handlers: {
      Do: handlerOf(version, code),
      DoOnce: handlerOf(version, code),
      Ask: readerOf(version, code),
      AskByLog: readerOf(version, code),
    },
    onDue: {
      *items(state, row) {
        const items = Table.set(state.items, { ...code.added(row, 1), dueMs: null })
        return [{ ...state, items }, [{ _tag: "Expired", id: row.id, version }]]
      },
    },
  })

const made: Array<Depot> = []

/** The version with this number, from 0. It has no label, since a deploy must work without one. */
export const depot = (version: number): Depot => made[version] ??= make(version, new Code(version))
