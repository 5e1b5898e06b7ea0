/**
 * The Schema of a table, which also defines its key and its indexes.
 *
 * @module
 */
import { Effect, Schema, SchemaGetter, SchemaIssue, SchemaTransformation } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { Definition, definitionMark, definitionOf, DuplicateKey, type Options as AnyOptions } from "./Definition.ts"
import type { Key } from "./Key.ts"
import { typed } from "./opening.ts"
import type { Indexes, NoIndexes, Table } from "./type.ts"
import { TableValue } from "./value.ts"

/** For each index, a function from a row to its key there. If it returns `null` or `undefined`, the index leaves the row out. */
export type IndexFunctions<Row> = { readonly [name: string]: (row: Row) => Key | null | undefined }

/** How to find rows. Each function must depend only on the row. */
export interface Options<Row, K, Plain, Unique, Due, DueDate = never> {
  /** The key of a row. No two rows share one. */
  readonly key: (row: Row) => K
  /** Indexes in which rows may share a key. Such rows sort by their own keys. */
  readonly indexes?: Plain & IndexFunctions<Row>
  /** Indexes in which no two rows share a key. */
  readonly unique?: Unique & IndexFunctions<Row>
  /**
   * When a row is due by the service's time, in milliseconds since 1970, or `null` or `undefined` for never. This adds
   * the index `due`. A service handles such rows in `onDue`. Use it for leases.
   */
  readonly due?: (row: Row) => Due
  /** When a row is due by the date, which handlers get as `call.dateMs`. This adds the index `dueDate`. Use it for timers. */
  readonly dueDate?: (row: Row) => DueDate
  /** A whole number for each row, such as its size. `Table.weight` returns their sum. Default: 1. */
  readonly weight?: (row: Row) => number
  /**
   * Whether only the service's handlers may change rows. `synod rows`, `synod import` and the console can then only read
   * them. Set it if the rows must agree with other state, or if watches must see every change. Default: false.
   */
  readonly protected?: boolean
}

/** The types of the keys that these functions return. */
export type KeysOf<Functions> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (row: never) => infer K ? Extract<Readonly<K>, Key>
    : never
}

/** The indexes that these options make. */
export type IndexesOf<Plain, Unique, Due, DueDate = never> = KeysOf<
  & Plain
  & Unique
  & ([Due] extends [never] ? unknown : { readonly due: () => number })
  & ([DueDate] extends [never] ? unknown : { readonly dueDate: () => number })
>

/** The Schema of a table. It encodes the table as an array of its rows, in the order of their keys. */
export interface TableSchema<Row extends Schema.Constraint, K extends Key, I extends Indexes = NoIndexes>
  extends Schema.decodeTo<Schema.declare<Table<Row["Type"], K, I>>, Schema.$Array<Row>> {}

const transformations = new WeakSet<object>()

/** Whether a transformation does nothing but turn rows into a table, and back. */
export const isFromRows = (transformation: object): boolean => transformations.has(transformation)

/** Reads a table from its rows. It refuses rows that a table would lose. */
const fromRows = <Row, K extends Key, I extends Indexes>(
  definition: Definition,
): SchemaTransformation.Transformation<Table<Row, K, I>, ReadonlyArray<Row>> => {
  const transformation = SchemaTransformation.transformEffect<Table<Row, K, I>, ReadonlyArray<Row>>({
    decode: (rows) =>
      Effect.try({
        try: () => typed<Row, K, I>(TableValue.of(definition, rows, "refused")),
        catch: (error) =>
          new SchemaIssue.InvalidValue({ message: error instanceof DuplicateKey ? error.problem : messageOf(error) }),
      }),
    // Effect would hide the error of a stored row that this version cannot read.
    encode: (table) =>
      Effect.try({
        try: () => Array.from(table),
        catch: (error) => new SchemaIssue.InvalidValue({ message: messageOf(error) }),
      }),
  })
  transformations.add(transformation)
  return transformation
}

const forms: Forms<AnyOptions> = {
  key: "function",
  indexes: "object",
  unique: "object",
  due: "function",
  dueDate: "function",
  weight: "function",
  protected: "boolean",
}

/**
 * Defines a table: the Schema of its rows, their key, and its indexes.
 *
 * The Schema accepts a table in O(1), since it only asks whether the table was made with this Schema. Rows are checked
 * when they are decoded or encoded, and when they enter the state of a service.
 *
 * @example
 * ```ts
 * import { Table } from "@synod/synod"
 * import { Schema } from "effect"
 *
 * const Seat = Schema.Struct({ row: Schema.Int, number: Schema.Int, guest: Schema.String })
 *
 * const Seats = Table.schema(Seat, {
 *   key: ({ number, row }) => [row, number],
 *   indexes: { guest: ({ guest }) => guest },
 * })
 * ```
 */
export const schema = <
  Row extends Schema.Constraint,
  const K extends Key,
  Plain = NoIndexes,
  Unique = NoIndexes,
  Due extends number | null | undefined = never,
  DueDate extends number | null | undefined = never,
>(
  row: Row,
  options: Options<Row["Type"], K, Plain, Unique, Due, DueDate>,
): TableSchema<Row, K, IndexesOf<Plain, Unique, Due, DueDate>> => {
  type I = IndexesOf<Plain, Unique, Due, DueDate>
  type T = Table<Row["Type"], K, I>
  // The functions get only rows of this Schema.
  const erased = options as AnyOptions
  checkOptions("Table.schema", erased, forms, ["protected"])
  const definition = new Definition(row.ast, erased)
  const transformation = fromRows<Row["Type"], K, I>(definition)
  const declared = Schema.declare((u): u is T => u instanceof TableValue && u.definition === definition, {
    representation: { id: "synod/Table", payload: null },
    expected: "a table that was made with this Schema",
    toCodec: () => Schema.link<T>()(Schema.Array(Schema.toType(row)), transformation),
    [definitionMark]: definition,
  })
  return Schema.Array(row).pipe(Schema.decodeTo(declared, transformation))
}

/** The definition behind a Schema. Throws if it is not the Schema of a table. */
export const definedBy = ({ ast }: Schema.Constraint): Definition => {
  const found = definitionOf(ast)
  if (found === undefined) throw new TypeError("this is not the Schema of a table; make one with Table.schema")
  return found
}

/**
 * Lets the Schema of a table also decode the form in which its data was stored before. It always encodes an array of
 * rows.
 *
 * @example
 * ```ts
 * import { Table } from "@synod/synod"
 * import { Schema } from "effect"
 *
 * const Guests = Schema.Record(Schema.String, Schema.String)
 * const Seats = Table.schema(Schema.Struct({ seat: Schema.String, guest: Schema.String }), { key: ({ seat }) => seat })
 *
 * const State = Table.migrate(Seats, Guests, (guests) => Object.entries(guests).map(([seat, guest]) => ({ seat, guest })))
 * ```
 */
export const migrate = <Row extends Schema.Constraint, K extends Key, I extends Indexes, Old extends Schema.Constraint>(
  self: TableSchema<Row, K, I>,
  old: Old,
  toRows: (old: Old["Type"]) => Iterable<NoInfer<Row["Type"]>>,
): Migrated<Row, K, I, Old> => {
  const converted = Schema.decodeTo<Schema.$Array<Schema.toType<Row>>, Old>(
    Schema.Array(Schema.toType(self.from.value)),
    {
      decode: SchemaGetter.transform((stored) => Array.from(toRows(stored))),
      encode: SchemaGetter.forbiddenEncoding,
    },
  )(old)
  return Schema.Union([self.from, converted]).pipe(
    Schema.decodeTo(Schema.toType(self), fromRows<Row["Type"], K, I>(definedBy(self))),
  )
}

/** The Schema of a table that also decodes an older form. */
export interface Migrated<
  Row extends Schema.Constraint,
  K extends Key,
  I extends Indexes,
  Old extends Schema.Constraint,
> extends
  Schema.decodeTo<
    Schema.toType<TableSchema<Row, K, I>>,
    Schema.Union<readonly [Schema.$Array<Row>, Schema.decodeTo<Schema.$Array<Schema.toType<Row>>, Old>]>
  > {}
