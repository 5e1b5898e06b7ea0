/** Tables as a database or a spreadsheet holds them, drawn with awkward cells. */
import { Array as Arr, Effect, Random, Schema } from "effect"
import { pick } from "../../../src/testing/campaign/chance.ts"
import { between } from "../../support/chance.ts"

export type Value = string | number | bigint | boolean | Date | null

const schemas = {
  text: Schema.String,
  int: Schema.Int,
  real: Schema.Finite,
  big: Schema.BigInt,
  flag: Schema.Boolean,
  time: Schema.Date,
}

export interface Column {
  readonly name: string
  readonly kind: keyof typeof schemas
  /** What its field makes of a missing value. */
  readonly missing: "refused" | "null" | "absent" | "None"
}

export interface Table {
  readonly columns: ReadonlyArray<Column>
  readonly rows: ReadonlyArray<ReadonlyArray<Value>>
}

const some = <A>(one: Effect.Effect<A>, min: number, max: number) =>
  Effect.flatMap(between(min, max), (count) => Effect.replicateEffect(one, count))

/** A table takes its texts from a few of these. With all of them, no file would leave a doubt about its dialect. */
const themes: ReadonlyArray<ReadonlyArray<string>> = [
  ["Rome", "é😀", "a b", " "],
  ['"Evening', '12"'],
  ['"', '"Hi"', 'a "b" c'],
  ["\t", "\n", "a\nb"],
  ["\r", "\r\n"],
  ["\\", "C:\\new", "\\t", "C:\\Users"],
  [",", ";", "|", "'"],
  ["\\N", "NULL", "null", ""],
  [""],
  ["007", "1.250", "1,5", "true", "03/04/2026"],
  ["=1", "'=1", "-", "[1]", "{}"],
]

const others = {
  int: [0, 7, -12, 1250, 1_000_000],
  real: [1.25, 2.375, 4.125, 1.5, -1200.5, 1250, 3],
  big: [5n, 1000n, -(2n ** 53n) - 1n, 2n ** 63n - 1n],
  flag: [true, false],
  time: ["2026-04-03T14:30:00Z", "2026-04-25T00:00:00Z", "1999-12-01T09:05:59Z"].map((text) => new Date(text)),
}

/** Its first column is a key. `holds` says which texts a program can write so that anyone could read them back. */
export const table = Effect.fnUntraced(function* (holds: (text: string) => boolean): Effect.fn.Return<Table> {
  const pieces = (yield* some(pick(themes), 1, 2)).flat()
  const text = Effect.map(some(pick(pieces), 1, 2), (parts) => holds(parts.join("")) ? parts.join("") : "x")
  const kinds = yield* some(pick(["text", "text", "text", "int", "real", "real", "big", "flag", "time"] as const), 1, 4)
  const columns = yield* Effect.forEach(kinds, (kind, at) =>
    Effect.map(
      pick(["refused", "refused", "null", "null", "absent", "None"] as const),
      (missing): Column => ({ name: `${kind}_${at}`, kind, missing }),
    ))
  const valueIn = Effect.fnUntraced(function* ({ kind, missing }: Column) {
    if (missing !== "refused" && (yield* between(0, 3)) === 0) return null
    return yield* kind === "text" ? text : pick<Value>(others[kind])
  })
  const [rows, isNamed] = [yield* some(Effect.forEach(columns, valueIn), 2, 6), yield* Random.nextBoolean]
  return {
    columns: [{ name: "id", kind: isNamed ? "text" : "int", missing: "refused" }, ...columns],
    rows: rows.map((row, at) => [isNamed ? `k${at}` : at, ...row]),
  }
})

const fields = {
  refused: (schema: Schema.Top) => schema,
  null: Schema.NullOr<Schema.Top>,
  absent: Schema.optionalKey<Schema.Top>,
  None: Schema.Option<Schema.Top>,
}

export const schemaOf = ({ columns }: Table): Schema.Top =>
  Schema.Struct(Object.fromEntries(columns.map(({ kind, missing, name }) => [name, fields[missing](schemas[kind])])))

/** The rows that an import must give. */
export const jsonOf = ({ columns, rows }: Table): ReadonlyArray<Schema.Json> =>
  rows.map((row) =>
    Object.fromEntries(
      Arr.zip(columns, row).flatMap(([{ missing, name }, given]): Array<[string, Schema.Json]> => {
        const value = given instanceof Date ? given.toISOString() : typeof given === "bigint" ? `${given}` : given
        if (missing === "None") return [[name, value === null ? { _tag: "None" } : { _tag: "Some", value }]]
        return value === null && missing === "absent" ? [] : [[name, value]]
      }),
    )
  )
