/**
 * What clients can ask of the depot, and how its versions differ. All versions have the same procedures.
 *
 * @module
 */
import { Schema } from "effect"

const { Int } = Schema

/** What a call changes. `Restock` rewrites `count` rows at once, and `Pay` changes the state outside the table. */
export const Order = Schema.TaggedUnion({
  Add: { id: Int, amount: Int },
  Label: { id: Int, code: Int },
  Hold: { id: Int, forMs: Int },
  Remove: { id: Int },
  Pay: { amount: Int },
  Restock: { count: Int, padding: Int },
})
export type Order = typeof Order.Type

/** A read. `Shelf` and `Owner` use an index, if the version has it. */
export const Question = Schema.TaggedUnion({ Get: { id: Int }, Shelf: { shelf: Int }, Owner: { code: Int }, Audit: {} })
export type Question = typeof Question.Type

/** An answer, and the version that gave it. */
export const Answer = Schema.Struct({ version: Int, value: Schema.Json })
export type Answer = typeof Answer.Type

/** The answer to an order. Its ticket is random, so two evaluations of one call differ. */
export const Receipt = Schema.Struct({ ...Answer.fields, ticket: Int })
export type Receipt = typeof Receipt.Type

/** Refuses a `Label`. The value is the row that has the code. */
export const Taken = Schema.TaggedStruct("Taken", Answer.fields)

/** What watches see. `errand` is the number that a client has given to its call or transaction. */
export const Change = Schema.TaggedUnion({
  Done: { errand: Int, receipt: Receipt },
  Expired: { id: Int, version: Int },
})
export type Change = typeof Change.Type

/** The versions of one generation have the same migrations, and each generation has one more than the last. */
export const perGeneration = 4

/** The number of migrations that a version has. */
export const generationOf = (version: number): number => Math.floor(version / perGeneration)

/** Whether the rows and the state of a version have the optional field `note`. */
export const hasNotes = (version: number): boolean => version % 2 === 1

/** How many shelves a version spreads the rows over. */
export const shelvesOf = (version: number): number => 2 + version % perGeneration

/** What clients see of a row. */
export interface Item {
  readonly id: number
  readonly amount: number
  readonly code: number | null
  readonly isHeld: boolean
  readonly ticket: number
  readonly note: number | null
}

/** A row as a value. */
export const shown = ({ amount, code, id, isHeld, note, ticket }: Item): Schema.Json => {
  return { id, amount, code, isHeld, ticket, note }
}

/** Many rows as a short value, in whatever order they come. */
export const summary = (items: ReadonlyArray<Item>): Schema.JsonObject => {
  const sum = (of: (item: Item) => number | null) =>
    items.reduce((total, item) => total + (item.id + 1) * Number(of(item)), 0)
  return {
    rows: items.length,
    held: items.filter(({ isHeld }) => isHeld).length,
    amounts: sum(({ amount }) => amount),
    codes: sum(({ code }) => code),
    tickets: sum(({ ticket }) => ticket),
    notes: sum(({ note }) => note),
  }
}
