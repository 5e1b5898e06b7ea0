/**
 * A service that lets its clients do all that a handler can do to tables, and its model on plain arrays.
 *
 * @module
 */
import { Array, Clock, HashMap, Iterable, Option, Record, Result, Schema, Struct } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import * as Table from "../../../model/Table.ts"
import { ReplicatedService, TimeLimit } from "../../../replicated/mod.ts"
import type { Specification } from "./Timeline.ts"

const { Finite, Int, NullOr, optional, optionalKey, String, TaggedStruct } = Schema

const Key = Schema.Tuple([String, Finite])

/** `mark` is the number of the call that wrote it. A row with `lifeMs` is removed after that time. */
const Row = Schema.Struct({ key: Key, tag: NullOr(String), rank: NullOr(Finite), mark: Int, lifeMs: optionalKey(Int) })
export type Row = typeof Row.Type

const Rows = Table.schema(Schema.Struct({ ...Row.fields, dueMs: optionalKey(Finite) }), {
  key: ({ key }) => key,
  indexes: { tag: ({ tag }) => tag },
  unique: { rank: ({ rank }) => rank },
  due: ({ dueMs }) => dueMs,
  weight: ({ mark }) => mark,
})
type Rows = typeof Rows.Type

const boundsOf = <S extends Schema.Top>(key: S) => {
  const bound = optional(key)
  return { gt: bound, gte: bound, lt: bound, lte: bound, reverse: Schema.Boolean }
}

const Shelf = Schema.Tuple([String])

const Query = Schema.Union([
  Schema.Struct({
    index: Schema.Literal("tag"),
    ...boundsOf(String),
    equals: optional(String),
    prefix: optional(String),
  }),
  Schema.Struct({ index: Schema.Literal("rank"), ...boundsOf(Finite), equals: optional(Finite) }),
  Schema.Struct({ ...boundsOf(Schema.Union([Key, Shelf])), equals: optional(Key), prefix: optional(Shelf) }),
])
export type Query = typeof Query.Type

const table = Schema.Literals(["left", "right"])
const scan = { table, query: Query, limit: Int }

const Read = Schema.Union([
  TaggedStruct("Get", { table, key: Key }),
  Schema.Struct({ _tag: Schema.Literals(["Range", "Keys", "First", "Pages", "Count"]), ...scan }),
  Schema.Struct({ _tag: Schema.Literals(["Size", "Weight", "IsEmpty", "Notes"]), table }),
])
export type Read = typeof Read.Type

/** Each is its own change. `Take` removes the rows that it finds, and `Copy` replaces a table with the other one. */
const Write = Schema.Union([
  Schema.Struct({ _tag: Schema.Literals(["Set", "Insert"]), table, mark: Int, row: Row }),
  Schema.Struct({ _tag: Schema.Literals(["Remove", "Expire"]), table, mark: Int, key: Key }),
  TaggedStruct("Take", { ...scan, mark: Int }),
  TaggedStruct("Retag", { ...scan, mark: Int, tag: NullOr(String) }),
  Schema.Struct({ _tag: Schema.Literals(["Clear", "Copy"]), table, mark: Int }),
  TaggedStruct("Note", { table, mark: Int, at: Int, removed: Int, added: Schema.Array(String) }),
])
export type Write = typeof Write.Type

/** The part of the state outside the tables. It keeps one list in several forms. */
const Notes = Schema.Struct({
  list: Schema.Array(String),
  record: Schema.Record(String, Int),
  map: Schema.HashMap(String, Int),
  second: optionalKey(String),
})
type Notes = typeof Notes.Type

const noNotes: Notes = { list: [], record: {}, map: HashMap.empty() }

const noted = (notes: Notes, { added, at, removed }: Extract<Write, { _tag: "Note" }>): Notes => {
  const list = notes.list.toSpliced(at, removed, ...added).slice(-6)
  const [places, [, second]] = [list.map((text, place) => [text, place] as const), list]
  const map = HashMap.setMany(HashMap.removeMany(notes.map, Array.difference(notes.list, list)), places)
  return { list, map, record: Record.fromEntries(places), ...second !== undefined && { second } }
}

/** An answer must not depend on the order of fields. */
const shownNotes = (
  { list, map, record, second }: Notes,
): Schema.Json => [list, Object.entries(record).sort(), [...map].sort(), second ?? null]

const other = { left: "right", right: "left" } as const

// ---------------------------------------------------------------------------------------------------------------------
// The service.

const State = Schema.Struct({ left: Rows, right: Rows, notes: Notes })
type State = typeof State.Type

const shown = (rows: Iterable<Row & { readonly dueMs?: number }>): ReadonlyArray<Row> =>
  [...rows].map((row) => Struct.omit(row, ["dueMs"]))

const answer = (state: State, read: Read): Schema.Json => {
  const rows = state[read.table]
  switch (read._tag) {
    case "Get":
      return shown(Option.toArray(Table.get(rows, read.key)))
    case "Range":
      return shown(Iterable.take(Table.range(rows, read.query), read.limit))
    case "Keys":
      return [...Iterable.take(Table.keys(rows, read.query), read.limit)]
    case "First":
      return shown(Option.toArray(Table.first(rows, read.query)))
    case "Pages": {
      const { limit, query } = read
      const first = Table.page(rows, { ...query, limit })
      const rest = Option.toArray(first.next).map((after) => Table.page(rows, { ...query, limit, after }))
      return [first, ...rest].map((page) => ({ rows: shown(page.rows), hasMore: Option.isSome(page.next) }))
    }
    case "Count":
      return Table.count(rows, read.query)
    case "Size":
      return Table.size(rows)
    case "Weight":
      return Table.weight(rows)
    case "IsEmpty":
      return Table.isEmpty(rows)
    case "Notes":
      return shownNotes(state.notes)
  }
}

const carryOut = (state: State, write: Write, nowMs: number): readonly [State, Schema.Json] => {
  const rows = state[write.table]
  const to = (next: Rows, output: Schema.Json = null) => [{ ...state, [write.table]: next }, output] as const
  switch (write._tag) {
    case "Set":
    case "Insert": {
      const row = { ...write.row, ...write.row.lifeMs !== undefined && { dueMs: nowMs + write.row.lifeMs } }
      const isTaken = () => row.rank !== null && Option.isSome(Table.getBy(rows, "rank", row.rank))
      if (write._tag === "Set") return isTaken() ? [state, false] : to(Table.set(rows, row), true)
      const inserted = Table.insert(rows, row)
      return Result.isSuccess(inserted) ? to(inserted.success, true) : [state, false]
    }
    case "Remove":
    case "Expire":
      return to(Table.remove(rows, write.key))
    case "Take": {
      const found = shown(Iterable.take(Table.range(rows, write.query), write.limit))
      return to(Table.removeMany(rows, found.map(({ key }) => key)), found)
    }
    case "Retag": {
      const { limit, mark, query, tag } = write
      const keys = [...Iterable.take(Table.keys(rows, query), limit)]
      const next = keys.reduce((all, key) => Table.modify(all, key, (row) => ({ ...row, mark, tag })), rows)
      return to(next, shown(Option.toArray(Table.first(next, query))))
    }
    case "Clear":
      return to(Table.empty(Rows))
    case "Copy":
      return to(state[other[write.table]])
    case "Note":
      return [{ ...state, notes: noted(state.notes, write) }, shownNotes(state.notes)]
  }
}

const expiring = (table: Write["table"]) =>
  function* (state: State, { key, mark }: Row) {
    const write: Write = { _tag: "Expire", table, key, mark }
    return [carryOut(state, write, yield* Clock.currentTimeMillis)[0], [write]] as const
  }

/** `Settled` returns the index of the latest changes, or 0 while a row has yet to expire. */
export const Tables = ReplicatedService.make("SimulatedTables", {
  rpcs: RpcGroup.make(
    Rpc.make("Write", { payload: { write: Write }, success: Schema.Json }),
    Rpc.make("Read", { payload: { read: Read }, success: Schema.Json }).annotate(ReplicatedService.ReadOnly, true),
    Rpc.make("Settled", { success: Int }).annotate(ReplicatedService.ReadOnly, true),
  ).annotateRpcs(TimeLimit, Infinity),
  state: State,
  initial: { left: Table.empty(Rows), right: Table.empty(Rows), notes: noNotes },
  changes: Write,
  topics: ({ _tag }) => [_tag],
  onDue: { left: expiring("left"), right: expiring("right") },
  handlers: {
    *Write(state, { write }) {
      return [...carryOut(state, write, yield* Clock.currentTimeMillis), [write]]
    },
    *Read(state, { read }) {
      return [state, answer(state, read)]
    },
    *Settled(state, _, { index }) {
      return [state, [...state.left, ...state.right].some((row) => "dueMs" in row) ? 0 : index - 1]
    },
  },
})

// ---------------------------------------------------------------------------------------------------------------------
// The model.

interface Arrays {
  readonly left: ReadonlyArray<Row>
  readonly right: ReadonlyArray<Row>
  readonly notes: Notes
}

type AnyKey = string | number | ReadonlyArray<string | number>

/** Compares as many parts as both keys have. */
const compare = (one: AnyKey, other: AnyKey): number =>
  Array.zipWith([one].flat(), [other].flat(), (a, b) => a < b ? -1 : a > b ? 1 : 0).find((sign) => sign !== 0) ?? 0

const selects = (query: Query, key: AnyKey): boolean => {
  const is = (bound: AnyKey | undefined, ...signs: Array<number>) =>
    bound === undefined || signs.includes(compare(key, bound))
  const prefix = "prefix" in query ? query.prefix : undefined
  return is(query.equals, 0) && is(query.gt, 1) && is(query.gte, 0, 1) && is(query.lt, -1) && is(query.lte, -1, 0) &&
    (typeof prefix === "string" ? `${key}`.startsWith(prefix) : is(prefix, 0))
}

const select = (rows: ReadonlyArray<Row>, query: Query): ReadonlyArray<Row> =>
  rows.flatMap((row) => {
    const key = "index" in query ? row[query.index] : row.key
    return key !== null && selects(query, key) ? [{ row, place: [key, row.key].flat() }] : []
  }).sort((one, other) => (query.reverse ? -1 : 1) * compare(one.place, other.place)).map(({ row }) => row)

const expectedOf = (state: Arrays, read: Read): unknown => {
  const rows = "query" in read ? select(state[read.table], read.query) : state[read.table]
  switch (read._tag) {
    case "Get":
      return rows.filter(({ key }) => compare(key, read.key) === 0)
    case "Range":
      return rows.slice(0, read.limit)
    case "Keys":
      return rows.slice(0, read.limit).map(({ key }) => key)
    case "First":
      return rows.slice(0, 1)
    case "Pages": {
      const pages = rows.length === 0 ? [[]] : Array.chunksOf(rows, read.limit)
      return pages.slice(0, 2).map((rows, at) => ({ rows, hasMore: at + 1 < pages.length }))
    }
    case "Count":
    case "Size":
      return rows.length
    case "Weight":
      return rows.reduce((sum, { mark }) => sum + mark, 0)
    case "IsEmpty":
      return rows.length === 0
    case "Notes":
      return shownNotes(state.notes)
  }
}

const after = (state: Arrays, write: Write): readonly [Arrays, unknown] => {
  const rows = state[write.table]
  const to = (next: ReadonlyArray<Row>, output: unknown = null) => [{ ...state, [write.table]: next }, output] as const
  const without = (key: AnyKey) => rows.filter((row) => compare(row.key, key) !== 0)
  const found = "query" in write ? select(rows, write.query).slice(0, write.limit) : []
  switch (write._tag) {
    case "Set":
    case "Insert": {
      const others = without(write.row.key)
      const isTaken = rows.some(({ rank }) => rank !== null && rank === write.row.rank) ||
        (write._tag === "Insert" && others.length < rows.length)
      return to(isTaken ? rows : [...others, write.row], !isTaken)
    }
    case "Remove":
    case "Expire":
      return to(without(write.key))
    case "Take":
      return to(rows.filter((row) => !found.includes(row)), found)
    case "Retag": {
      const next = rows.map((row) => found.includes(row) ? { ...row, mark: write.mark, tag: write.tag } : row)
      return to(next, select(next, write.query).slice(0, 1))
    }
    case "Clear":
      return to([])
    case "Copy":
      return to(state[other[write.table]])
    case "Note":
      return [{ ...state, notes: noted(state.notes, write) }, shownNotes(state.notes)]
  }
}

/** What tables promise. */
export const tablesModel: Specification<Arrays, Read | Write, Write> = {
  initial: { left: [], right: [], notes: noNotes },
  step: (state, call) => "mark" in call ? [after(state, call)[1], [call]] : [expectedOf(state, call)],
  apply: (state, write) => after(state, write)[0],
  isDue: (state, writes) =>
    writes.every(({ _tag, mark, table }) =>
      _tag === "Expire" && state[table].some((row) => row.mark === mark && "lifeMs" in row)
    ),
  topicOf: ({ _tag }) => _tag,
  committed: (output) => output,
}
