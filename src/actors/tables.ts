/**
 * The tables of an actor are slices of the tables of its service. There, each row has the key of its actor in the field
 * `actor`, and each key and index begins with the parts of that key.
 *
 * @module
 */
import {
  Array as Arr,
  Effect,
  Formatter,
  identity,
  Iterable,
  Option,
  Predicate,
  Result,
  Schema,
  SchemaAST,
} from "effect"
import { checkOptions } from "../internal/options.ts"
import type { ActorKey, ActorKeys } from "../model/ActorKey.ts"
import * as Table from "../model/Table.ts"
import type { IndexDefinition, Layout } from "../model/table/Definition.ts"
import { type AnyRange, checked, compare, type Key, type Part, rangeForms } from "../model/table/Key.ts"
import { pageOf } from "../model/table/paging.ts"
import { definedBy } from "../model/table/schema.ts"
import { type Code, wrappingCode } from "../model/table/Selector.ts"
import type { TableValue } from "../model/table/value.ts"
import * as Layouts from "./layouts.ts"
import type { OwnTable } from "./types.ts"

/** A row of a service's table. */
export interface SharedRow {
  readonly actor: ActorKey
  readonly [field: string]: unknown
}

/** A table of the service. */
export type SharedTable = Table.Table<SharedRow, Key, Table.Indexes>

/** How a state or a row is stored: a plain struct with `actor` among its fields, anything else in the field `value`. */
export interface Wrapping {
  readonly schema: Schema.Codec<SharedRow, unknown>
  readonly layout: Layout
  readonly wrap: (actor: ActorKey, value: unknown) => SharedRow
  readonly unwrap: (row: SharedRow) => unknown
  /** Like `unwrap`, but it freezes nothing. */
  readonly unwrapThawed: (row: SharedRow) => unknown
  /** The stored fields behind an index, if it declares its own. A migration of other fields leaves that index as it is. */
  readonly readsOf: (code: Code) => Code["reads"]
}

/** A class, a brand or a refinement is none. Stored data depends on that, so this test must never change. */
const isStruct = (schema: Schema.Top): schema is Schema.Struct<Schema.Struct.Fields> =>
  SchemaAST.isObjects(schema.ast) && schema.ast.encoding === undefined && "mapFields" in schema

const isAllOptional = ({ fields }: Schema.Struct<Schema.Struct.Fields>): boolean =>
  Object.keys(fields).length > 0 &&
  Object.values(fields).every(({ ast }) => SchemaAST.isOptional(SchemaAST.toEncoded(ast)))

/** An earlier version may have stored a plain value. Without this field, a struct of optional fields would read it as empty. */
const noValue = Schema.optionalKey(
  Schema.Never.annotate({
    message: 'it was stored as a plain value, not as a struct; move its field "value" with Migration.rows',
  }),
)

/** Throws if the Schema has a field named `actor`. */
export const wrappingOf = ({ schema: actor }: ActorKeys, schema: Schema.Top, what: string): Wrapping => {
  if (!isStruct(schema)) {
    const stored: Schema.Top = Schema.Struct({ actor, value: schema })
    // The Schemas of a definition need no services.
    const codec = stored as Wrapping["schema"]
    const unwrap = ({ value }: SharedRow) => value
    return {
      schema: codec,
      layout: Layouts.wrapped,
      wrap: (actor, value) => ({ actor, value }),
      unwrap,
      unwrapThawed: unwrap,
      readsOf: () => undefined,
    }
  }
  if ("actor" in schema.fields) {
    throw new TypeError(`${what} has a field "actor", which holds the actor's key; rename it`)
  }
  const guard = isAllOptional(schema) && { value: noValue }
  const stored: Schema.Top = schema.mapFields((own) => ({ actor, ...guard, ...own }), { unsafePreserveChecks: true })
  return {
    schema: stored as Wrapping["schema"],
    layout: Layouts.flat(schema.fields),
    wrap: (actor, value) => {
      if (Predicate.isObject(value)) return { ...value, actor }
      throw new TypeError(`${what} must be an object, but is ${Formatter.format(value)}; return the whole new value`)
    },
    unwrap: ({ actor: _, ...value }) => Object.freeze(value),
    unwrapThawed: ({ actor: _, ...value }) => value,
    readsOf: ({ reads }) => reads && ["actor", ...reads],
  }
}

type Parts = readonly [Part, ...Array<Part>]

/** A row keeps its keys, and V8 would give the result of a spread room for 16 more parts. */
const within = (parts: Parts, key: Key): Parts => Arr.appendAll(parts, Arr.ensure(checked(key, "a key")))

/** A table of all actors of a type, made from that of one. */
export interface Shared extends Wrapping {
  readonly table: Schema.Codec<SharedTable, unknown>
  /** The key of a row within its actor. */
  readonly keyOf: (row: unknown) => Key
}

/** Throws if an actor cannot have such a table. */
export const share = (keys: ActorKeys, own: Schema.Top, what: string): Shared => {
  const { indexes, keyCode, keyOf, options } = definedBy(own)
  const row: unknown = Reflect.get(Object(Reflect.get(own, "from")), "value")
  if (!Schema.isSchema(row)) throw new TypeError(`${what} must come from Table.schema; use Migration.rows to change it`)
  const refused = (["due", "dueDate", "weight"] as const).find((option) => options[option] !== undefined)
  if (refused !== undefined) {
    const cure = refused === "weight" ? "keep the sum in the actor's state" : "set a timer instead"
    throw new TypeError(`${what} has the option "${refused}", which the tables of an actor lack; ${cure}`)
  }
  const wrapping = wrappingOf(keys, row, `a row of ${what}`)
  // Only a function could see the field `actor`, so names of fields need no copy without it.
  const rowFor = (isDeclared: boolean) => isDeclared && isStruct(row) ? identity : wrapping.unwrap
  const keyed = rowFor(typeof options.key !== "function")
  const prefixed = ({ code, keyOf }: IndexDefinition) =>
    wrappingCode("actor", code, (stored: SharedRow) => {
      const key = keyOf(rowFor(code.reads !== undefined)(stored))
      return key === undefined ? undefined : within(keys.partsOf(stored.actor), key)
    }, wrapping.readsOf(code))
  const all = (areUnique: boolean) =>
    Object.fromEntries(indexes.filter(({ isUnique }) => isUnique === areUnique).map((one) => [one.name, prefixed(one)]))
  const table = Table.schema(wrapping.schema, {
    key: wrappingCode(
      "actor",
      keyCode,
      (stored: SharedRow): Key => within(keys.partsOf(stored.actor), keyOf(keyed(stored))),
    ),
    indexes: all(false),
    unique: all(true),
    protected: options.protected === true,
  })
  definedBy(table).ownerLength = Math.max(1, keys.fields.length)
  definedBy(table).layout = wrapping.layout
  return { ...wrapping, table, keyOf }
}

/** The lowest string above all that begin with a prefix; `undefined` if there is none. */
const successorOf = (prefix: string): string | undefined => {
  const stem = prefix.replace(/\uffff+$/, "")
  return stem === "" ? undefined : stem.slice(0, -1) + String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1)
}

/** A range with bounds in place of the start of a string, which means nothing within a key of several parts. */
const withoutTextPrefix = ({ prefix, ...range }: AnyRange): AnyRange => {
  if (typeof prefix !== "string") return { ...range, prefix }
  const [{ gte, lt }, end] = [range, successorOf(prefix)]
  return {
    ...range,
    gte: gte !== undefined && compare(gte, prefix) > 0 ? gte : prefix,
    lt: end === undefined || (lt !== undefined && compare(lt, end) < 0) ? lt : end,
  }
}

/** A range of one actor's rows. Whatever it is given, a cursor too, its prefix keeps it within that actor. */
const rangeWithin = (parts: Parts, query: AnyRange): AnyRange => {
  const { after, equals, gt, gte, index, lt, lte, prefix, reverse } = withoutTextPrefix(query)
  const at = (key: Key | undefined) => key === undefined ? undefined : within(parts, key)
  return {
    index,
    reverse,
    after,
    prefix: at(prefix) ?? parts,
    equals: at(equals),
    gt: at(gt),
    gte: at(gte),
    lt: at(lt),
    lte: at(lte),
  }
}

/** What a handler can ask of a table. */
export type Readable = Pick<TableValue, "count" | "first" | "get" | "getBy" | "has" | "unread" | "within">

/** A change of one row. */
export interface Change {
  /** Its key in the service's table. Few changes need it. */
  readonly key: () => Key
  readonly apply: (table: SharedTable) => SharedTable
}

/** How a table reaches the state of a running handler. */
export interface Access {
  readonly actor: ActorKey
  readonly parts: Parts
  readonly read: () => Readable
  /** Unwraps a row for the handler, or a copy of it. `setting` makes the change that would write that. */
  readonly lend: (row: SharedRow, setting: (row: unknown) => Change) => unknown
  /** Throws what the change would throw, but does not make it. */
  readonly check: (change: Change) => void
  readonly write: (change: Change) => void
}

const queryForms = { ...rangeForms, limit: "number", until: "any" } as const

/** The table of one actor, as its handlers see it. */
export const ownTable = (
  { keyOf, wrap }: Shared,
  { actor, check, lend, parts, read, write }: Access,
): OwnTable<unknown, Key, Table.Indexes> => {
  const reading = <A>(use: (table: Readable) => A) => Effect.sync(() => use(read()))
  const writing = (key: Key, apply: Change["apply"]) =>
    Effect.sync(() => write({ key: () => within(parts, key), apply }))
  // The table has no other rows.
  const ownRow = (stored: unknown) => lend(stored as SharedRow, setting)
  const found = (stored: unknown) => Option.map(Option.fromUndefinedOr(stored), ownRow)
  const range = (query: AnyRange = {}) => {
    checkOptions<object>("a range of an actor's table", query, queryForms, "all")
    return rangeWithin(parts, query)
  }
  const setting = (row: unknown): Change => ({
    key: () => within(parts, keyOf(row)),
    apply: (table) => Table.set(table, wrap(actor, row)),
  })
  return {
    get: (key) => reading((table) => found(table.get(within(parts, key)))),
    has: (key) => reading((table) => table.has(within(parts, key))),
    getBy: (index, key) => reading((table) => found(table.getBy(String(index), within(parts, key)))),
    first: (query) => reading((table) => found(table.first(range(query)))),
    count: (query) => reading((table) => table.count(range(query))),
    range: (query) =>
      reading((table) =>
        Array.from(Iterable.take(table.within(range(query)), query?.limit ?? Infinity), ([, row]) => ownRow(row))
      ),
    page: (query) =>
      reading((table) => {
        const paging = { ...range(query), limit: query.limit, until: query.until }
        const page = pageOf(table.unread(paging), paging)
        return { ...page, rows: page.rows.map(ownRow) }
      }),
    set: (row) => Effect.sync(() => write(setting(row))),
    insert: (row) =>
      Effect.suspend(() => {
        const apply = (table: SharedTable) => Result.getOrThrow(Table.insert(table, wrap(actor, row)))
        const tried = Result.try(() => check({ ...setting(row), apply }))
        if (Result.isSuccess(tried)) return Effect.sync(() => write(setting(row)))
        if (!(tried.failure instanceof Table.DuplicateKey)) throw tried.failure
        const { index, key } = tried.failure
        return Effect.fail(new Table.DuplicateKey({ index, key: index === null ? keyOf(row) : own(parts, key) }))
      }),
    modify: (key, f) =>
      writing(key, (table) => Table.modify(table, within(parts, key), (row) => wrap(actor, f(ownRow(row))))),
    remove: (key) => writing(key, (table) => Table.remove(table, within(parts, key))),
  }
}

/** A key of the service's table, without the parts of its actor. */
const own = ({ length }: Parts, key: Key): Key => {
  const [first, ...rest] = typeof key === "object" ? key.slice(length) : [key]
  return first === undefined ? key : rest.length === 0 ? first : [first, ...rest]
}
