/**
 * Immutable rows with a key, indexes and ranges: the collection for a state that grows.
 *
 * Reading or changing a row costs O(log n) per index, and a change leaves the old table as it was. A replica checks and
 * compares only the rows that a call has changed.
 *
 * @example
 * ```ts
 * import { Table } from "@synod/synod"
 * import { Schema } from "effect"
 *
 * const Users = Table.schema(Schema.Struct({ id: Schema.Int, email: Schema.String }), {
 *   key: ({ id }) => id,
 *   unique: { email: ({ email }) => email },
 * })
 *
 * const users = Table.empty(Users).pipe(Table.set({ id: 1, email: "ada@example.com" }))
 * const ada = Table.getBy(users, "email", "ada@example.com")
 * ```
 *
 * @module
 */
export * from "./table/type.ts"
export type { Key, Part } from "./table/Key.ts"
export { type Bound, Cursor, type Prefix, type Range } from "./table/Key.ts"
export { DuplicateKey } from "./table/Definition.ts"
export {
  type IndexesOf,
  type IndexFunctions,
  type KeysOf,
  migrate,
  type Migrated,
  type Options,
  schema,
  type TableSchema,
} from "./table/schema.ts"
export * from "./table/reading.ts"
export * from "./table/writing.ts"
