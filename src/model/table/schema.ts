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
import type { FieldOf, FieldsOf, KeyAt, KeyOf } from "./Selector.ts"
import type { Indexes, NoIndexes, Table } from "./type.ts"
import { TableValue } from "./value.ts"

/** For each index, a function from a row to its key there. If it returns `null` or `undefined`, the index leaves the row out. */
export type IndexFunctions<Row> = { readonly [name: string]: (row: Row) => Key | null | undefined }

/**
 * For each index, the name of a field, a list of such names, or a function. If a field or the result is `null` or `undefined`,
 * the index leaves the row out.
 */
export type IndexSelectors<Row> = { readonly [name: string]: FieldsOf<Row, null | undefined> | KeyOf<Row> }

/** The name of a field that says when a row is due. */
export type DueField<Row> = FieldOf<Row, number | null | undefined>

/** How to find rows by functions. Each must depend only on the row. */
export interface Options<Row, K, Plain, Unique, Due, DueDate = never>
  extends Pick<Declaration<Row>, "weight" | "protected"> {
  readonly key: (row: Row) => K
  readonly indexes?: Plain & IndexFunctions<Row>
  readonly unique?: Unique & IndexFunctions<Row>
  readonly due?: (row: Row) => Due
  readonly dueDate?: (row: Row) => DueDate
}

/** How to find rows: by the names of their fields, or by functions that depend only on the row. */
export interface Declaration<Row, Own = unknown, Plain = unknown, Unique = unknown, Due = unknown, DueDate = unknown> {
  /** The key of a row: a field, a list of fields, or a function. No two rows share one. */
  readonly key: Own
  /** Indexes in which rows may share a key. Such rows sort by their own keys. */
  readonly indexes?: Plain & IndexSelectors<Row>
  /** Indexes in which no two rows share a key. */
  readonly unique?: Unique & IndexSelectors<Row>
  /**
   * When a row is due by the service's time, in milliseconds since 1970, or `null` or `undefined` for never. This adds
   * the index `due`. A service handles such rows in `onDue`. Use it for leases.
   */
  readonly due?: Due
  /** When a row is due by the date, which handlers get as `call.dateMs`. This adds the index `dueDate`. Use it for timers. */
  readonly dueDate?: DueDate
  /** A whole number for each row, such as its size. `Table.weight` returns their sum. Default: 1. */
  readonly weight?: (row: Row) => number
  /**
   * Whether only the service's handlers may change rows. `synod rows`, `synod import` and the console can then only read
   * them. Set it if the rows must agree with other state, or if watches must see every change. Default: false.
   */
  readonly protected?: boolean
}

/** The types of the keys that these functions return, or these fields of a row hold. */
export type KeysOf<Functions, Row = unknown> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (row: never) => infer K ? Extract<Readonly<K>, Key>
    : KeyAt<Row, Functions[Name]>
}

/** The type of a table's own key. */
export type OwnKey<Row, K extends Key, Fields> = [Fields] extends [string | ReadonlyArray<string>] ? KeyAt<Row, Fields>
  : K

/** The indexes that these options make. */
export type IndexesOf<Plain, Unique, Due, DueDate = never, Row = unknown> = KeysOf<
  & Plain
  & Unique
  & ([Due] extends [never] ? unknown : { readonly due: () => number })
  & ([DueDate] extends [never] ? unknown : { readonly dueDate: () => number }),
  Row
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
  key: "any",
  indexes: "object",
  unique: "object",
  due: "any",
  dueDate: "any",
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
 * const Seats = Table.schema(Seat, { key: ["row", "number"], indexes: { guest: "guest" } })
 * ```
 */
export const schema = <
  Row extends Schema.Constraint,
  const K extends Key,
  Plain = NoIndexes,
  Unique = NoIndexes,
  Due extends number | null | undefined = never,
  DueDate extends number | null | undefined = never,
  const Fields = unknown,
  const DueName = never,
  const DueDateName = never,
>(
  row: Row,
  options: Declaration<
    Row["Type"],
    (Fields & FieldsOf<Row["Type"]>) | ((row: Row["Type"]) => K),
    Plain,
    Unique,
    (DueName & DueField<Row["Type"]>) | ((row: Row["Type"]) => Due),
    (DueDateName & DueField<Row["Type"]>) | ((row: Row["Type"]) => DueDate)
  >,
): TableSchema<
  Row,
  OwnKey<Row["Type"], K, Fields>,
  IndexesOf<Plain, Unique, Due | DueName, DueDate | DueDateName, Row["Type"]>
> => {
  type Own = OwnKey<Row["Type"], K, Fields>
  type I = IndexesOf<Plain, Unique, Due | DueName, DueDate | DueDateName, Row["Type"]>
  type T = Table<Row["Type"], Own, I>
  // The functions get only rows of this Schema.
  const erased = options as AnyOptions
  checkOptions("Table.schema", erased, forms, ["protected"])
  const definition = new Definition(row.ast, erased)
  const transformation = fromRows<Row["Type"], Own, I>(definition)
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
 * const Seats = Table.schema(Schema.Struct({ seat: Schema.String, guest: Schema.String }), { key: "seat" })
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
