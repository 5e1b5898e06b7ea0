/**
 * The code that an author would write for a drawn version: Schemas, functions and migrations. The service and its twin share it.
 *
 * @module
 */
import { Equal, Function, Hash, Predicate, Record, Result, Schema, type SchemaAST } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { invariant } from "../../../../internal/invariant.ts"
import { once } from "../../../../internal/memoize.ts"
import { isObject, type Properties } from "../../../../model/storable/freeze.ts"
import { partAt } from "../../../../model/storable/Storable.ts"
import * as Table from "../../../../model/Table.ts"
import { compile, type Compiled } from "../../../../replicated/machine/service/Procedure.ts"
import { Migration, ReplicatedService } from "../../../../replicated/mod.ts"
import { type Any, type Field, jsonOf, type Leaf, schemasOf, structOf } from "./fields.ts"
import { type Conversion, type Index, type Put, reversedBy, type Step, type Version } from "./History.ts"

/** The table of any version. */
export type Rows = Table.Table<unknown, Table.Key, { readonly [index: string]: Table.Key }>

const isRows: (value: unknown) => value is Rows = Table.isTable

const propertiesOf = (value: unknown): Properties => {
  invariant(isObject(value), "a drawn struct is no object")
  return value
}

/** Effect's own codec for JSON. Both functions throw. */
export interface Json {
  readonly decode: (json: unknown, options?: SchemaAST.ParseOptions) => unknown
  readonly encode: (value: unknown) => Schema.JsonObject
}

export const jsonCodecOf = (schema: Any): Json => {
  const json = Schema.toCodecJson(schema)
  return { decode: Schema.decodeUnknownSync(json), encode: Schema.encodeSync(json) as Json["encode"] }
}

/** JSON as a text that does not depend on the order of fields. It gives only the length of a long string. */
export const textOf = (json: unknown): string =>
  JSON.stringify(
    json,
    (_, part: unknown) =>
      Predicate.isString(part) && part.length > 100
        ? `${part.length} characters`
        : Predicate.isObject(part)
        ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => a < b ? -1 : 1))
        : part,
  )

const keyIn = (name: string, { exception, keys }: Index, value: unknown, id: unknown): Table.Key | undefined => {
  if (Predicate.isNullish(value)) return name === "weight" ? 0 : undefined
  const hash = Math.abs(Hash.string(String(Hash.hash(value)))) + Number(id === exception)
  if (keys === "partial" && hash % 101 < 4) throw new Error("the author has not thought of this value")
  if (name === "weight") return hash % 100
  if (name === "due" || name === "dueDate") return hash % 3 === 0 ? 10_000 * (1 + hash % 2) : undefined
  const number = name === "unique" ? hash : hash % 23
  return keys === "text" ? `key ${number}` : keys === "tuple" ? [number % 2 === 0, number] : number
}

/** The function of an index. A node looks at its text, so it has the one that its author would have written. */
export const functionOf = (name: string, index: Index): (row: unknown) => Table.Key | undefined => {
  const { field, isOpaque, keys } = index
  const text = isOpaque ? `(row) => ${keys}Of_${field}(row)` : `({ id, ${field} }) => ${keys}Of(${field}, id)`
  const keyOf = (row: unknown) => keyIn(name, index, partAt(row, [field]), partAt(row, ["id"]))
  return Object.assign(keyOf, { toString: () => text })
}

const stricter = (field: Field, ofText: Leaf): Field => ({
  ...field,
  leaf: field.leaf === "int" ? "natural" : field.leaf === "text" ? ofText : field.leaf,
})

/** The Schemas and the function of a step. It reads all of its argument, so a refused row of an inner table makes it throw. */
const conversionOf = ({ changes, fault, from: [oldName, old], to: [name, field] }: Conversion) => {
  const from = Schema.Struct(schemasOf({ [oldName]: fault === "from refuses some" ? stricter(old, "price") : old }))
  const to = Schema.Struct(schemasOf({ [name]: fault === "to refuses some" ? stricter(field, "shortText") : field }))
  const [{ encode }, target] = [jsonCodecOf(from), jsonCodecOf(to)]
  // It is for a node to find out that `to` refuses a result.
  const decode = (json: unknown) =>
    Result.getOrElse(Result.try(() => target.decode(json)), () => target.decode(json, { disableChecks: true }))
  const convert = (value: unknown): unknown => {
    const json = encode(value)
    const text = textOf(json)
    const isOf = (n: number) => text === textOf(jsonOf({ [oldName]: old }, n))
    const valueOf = (n: number) => decode(jsonOf({ [name]: field }, n))
    if (fault === "throws" || (fault === "throws for some" && (isOf(-1) || isOf(-3)))) throw new Error("a faulty step")
    if (changes === "all" || !Equal.equals(old, field)) return valueOf(1 + (Hash.string(text) >>> 8))
    if (changes === "few" && (isOf(-1) || isOf(-2))) return valueOf(5)
    if (fault.includes("refuses")) return decode(Record.mapKeys(json, () => name))
    return Record.mapKeys(propertiesOf(value), () => name)
  }
  return { from, to, convert }
}

const nested = <A>(place: Version["place"], inner: A, wrap: (fields: { [name: string]: A }) => A): A =>
  place.reduceRight((part, name) => wrap({ [name]: part }), inner)

const migrationOf: (step: Step) => Migration.Migration = Function.memoize((step: Step) => {
  const { before, name } = step
  if (step._tag === "Conversion") {
    const table = ["state", ...before.place].join(".")
    return { name, table: step.of === "rows" ? table : undefined, reverses: reversedBy(step), ...conversionOf(step) }
  }
  const [old, { place }] = [new Code(before), step.after]
  const next = step._tag === "Move" ? old : new Code({ ...step.after, indexes: {} })
  const copyOf = (row: unknown) => next.row.decode(old.row.encode(row))
  return Migration.state(name, {
    from: nested<Any>(before.place, old.table, Schema.Struct),
    to: nested<Any>(place, next.table, Schema.Struct),
    convert: (state) => {
      const rows = old.rowsIn(state)
      return nested<unknown>(place, next === old ? rows : Table.fromIterable(next.table, [...rows].map(copyOf)), Object)
    },
  })
})

const rowSchemaOf = ({ rows, shape }: Version): Any => {
  const fields = { id: Schema.Int, isEven: Schema.Boolean, padding: Schema.String, ...schemasOf(rows) }
  if (shape !== "union") return structOf(fields, shape === "class")
  return Schema.Union([true, false].map((isEven) => Schema.Struct({ ...fields, isEven: Schema.Literal(isEven) })))
}

const tableOf = (row: Any, { indexes }: Version, key: (row: unknown) => Table.Key): Schema.Codec<Rows, unknown> => {
  const { due, dueDate, unique, weight, ...others } = Record.map(indexes, (index, name) => functionOf(name, index))
  // Those of `keyIn` give numbers.
  const options = Record.filter({ due, dueDate, weight }, Predicate.isNotUndefined) as object
  return Table.schema(row, { key, indexes: others, ...unique !== undefined && { unique: { unique } }, ...options })
}

const rpcs = RpcGroup.make(Rpc.make("Write"), Rpc.make("Read").annotate(ReplicatedService.ReadOnly, true))

export class Code {
  readonly version: Version
  readonly row: Json
  /** For the fields beside the table. */
  readonly fields: Json
  readonly table: Schema.Codec<Rows, unknown>
  readonly migrations: () => ReadonlyArray<Migration.Migration>
  /** What the handlers of both procedures do. */
  handle: (state: unknown) => unknown = (state) => state
  /** The rows that the handler of due rows has removed. */
  readonly expired: Array<readonly [key: Table.Key, text: string]> = []
  private readonly rowSchema: Any
  private readonly state: Any

  constructor(version: Version) {
    const { place: [first, ...rest], shape, state, steps } = version
    this.version = version
    this.rowSchema = rowSchemaOf(version)
    this.row = jsonCodecOf(this.rowSchema)
    this.fields = jsonCodecOf(Schema.Struct(schemasOf(state)))
    this.table = tableOf(this.rowSchema, version, (row) => this.keyOf(Number(partAt(row, ["id"]))))
    this.state = first === undefined
      ? this.table
      : structOf({ ...schemasOf(state), [first]: nested<Any>(rest, this.table, Schema.Struct) }, shape === "class")
    this.migrations = once(() => steps.map(migrationOf))
  }

  readonly compiled: () => Compiled = once(() => {
    const { indexes, place, state } = this.version
    const handle = this.handler()
    const initial = this.stateWith(this.fields.decode(jsonOf(state, 1)), Table.empty(this.table))
    const onDue = ("due" in indexes || "dueDate" in indexes) && { onDue: nested<unknown>(place, this.onDue(), Object) }
    const handlers = { Write: handle, Read: handle }
    const options = { rpcs, state: this.state, initial, migrations: this.migrations(), handlers, ...onDue as object }
    return compile(ReplicatedService.make("Drawn", options))
  })

  keyOf(id: number): Table.Key {
    return { number: id, text: `row ${id}`, tuple: [id % 3, id] as const, halved: id >> 1 }[this.version.key]
  }

  /** The rows that a put writes. */
  rowsOf({ count, id: first, n, padding }: Put): ReadonlyArray<unknown> {
    return Array.from({ length: count }, (_, at) => {
      const own = { id: first + at, isEven: (first + at) % 2 === 0, padding: "x".repeat(padding) }
      return this.row.decode({ ...own, ...jsonOf(this.version.rows, n + at) })
    })
  }

  /** The text of the fields beside the table. Throws if it cannot read them. */
  fieldsIn(state: unknown): string {
    const { fields, version } = this
    return textOf(fields.encode(Record.filter(propertiesOf(state), (_, name) => name in version.state)))
  }

  /** A row that differs in one field, and shares the others. */
  touched(row: unknown): unknown {
    const fields = { ...propertiesOf(row), padding: "touched" }
    return this.version.shape === "class" ? this.rowSchema.make(fields) : fields
  }

  rowsIn(state: unknown): Rows {
    const rows = partAt(state, this.version.place)
    invariant(isRows(rows), "a drawn state has no table")
    return rows
  }

  /** A state with this table, and the other fields of an object. */
  stateWith(others: unknown, rows: Rows): unknown {
    const { place, shape } = this.version
    if (place.length === 0) return rows
    const fields = { ...propertiesOf(others), ...propertiesOf(nested<unknown>(place, rows, Object)) }
    return shape === "class" ? this.state.make(fields) : fields
  }

  private handler() {
    const next = (state: unknown) => this.handle(state)
    return function* (state: unknown) {
      return [next(state), undefined] as const
    }
  }

  private onDue() {
    const without = (state: unknown, row: unknown) => {
      const key = Table.keyOf(this.rowsIn(state), row)
      this.expired.push([key, textOf(this.row.encode(row))])
      return this.stateWith(state, Table.remove(this.rowsIn(state), key))
    }
    return function* (state: unknown, row: unknown) {
      return [without(state, row)] as const
    }
  }
}
