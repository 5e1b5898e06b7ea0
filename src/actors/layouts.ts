/**
 * Explains the two layouts of a stored state or row to an author who has met the difference. Synod cannot read one as the other:
 * a struct may have a field `value` of its own, and migrations see the layout.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Layout } from "../model/table/Definition.ts"
import type { Stored } from "../model/table/Rows.ts"

const rule = 'an actor stores a plain Schema.Struct as its fields, and all else in the field "value", ' +
  "also a class and a branded or refined struct"

const ifMixed =
  'If the table has rows of both forms, make all fields of the step\'s "from" optional, and convert either form'

const isWrapper = (row: Stored): boolean =>
  Predicate.hasProperty(row, "value") && Object.keys(row).every((name) => name === "actor" || name === "value")

/** The layout of all but a plain struct. */
export const wrapped: Layout = {
  isWrapper,
  misfitOf: (row) => {
    if (isWrapper(row)) return undefined
    const hasFields = Predicate.isObject(row) && Object.keys(row).some((name) => name !== "actor")
    return hasFields
      ? `was stored as a plain struct, but its Schema is no longer one (${rule}). ` +
        "Go back to the Schema.Struct, or add a Migration.rows from that struct to Schema.Struct({ value: ... }), " +
        `such as convert: (value) => ({ value }). ${ifMixed}`
      : `was stored empty, and so lacks the field "value" (${rule}). ` +
        "Add a Migration.rows from Schema.Struct({}) to Schema.Struct({ value: ... })"
  },
  objectionTo: (fields) =>
    fields.includes("value") || fields.every((name) => name === "actor")
      ? undefined
      : `it would miss the data, which is in the field "value" (${rule}); ` +
        'write "from" and "to" as Schema.Struct({ value: ... }), with all fields of that value',
}

/** The layout of a plain struct with these fields. */
export const flat = (fields: object): Layout => {
  const holdsAll = (row: Stored) =>
    !("value" in fields) || (Predicate.hasProperty(row, "value") && Predicate.hasProperty(row.value, "value"))
  return {
    isWrapper: () => false,
    misfitOf: (row) =>
      isWrapper(row) && holdsAll(row)
        ? `was stored as a plain value, but its Schema is now a plain struct (${rule}). ` +
          "Go back to the earlier Schema, or add a Migration.rows from Schema.Struct({ value: ... }) to the struct, " +
          `such as convert: ({ value }) => value. ${ifMixed}`
        : undefined,
    objectionTo: () => undefined,
  }
}
