/**
 * Matches the names in a file with those that a Schema or the user gives.
 *
 * @module
 */
import type { Schema } from "effect"
import { isStruct, type Shape } from "./Shape.ts"

/** A name without case and separators, so that `createdAt`, `Created At` and `CREATED_AT` are equal. */
export const folded = (name: string): string => name.normalize("NFKC").toLowerCase().replace(/[\s_\p{Cf}-]/gu, "")

/** The names that `--ignore` means. An exact match leaves the similar ones alone, so `_id` does not mean `id` too. */
export const ignoredAmong = (names: ReadonlyArray<string>, ignore: ReadonlyArray<string>): ReadonlyArray<string> =>
  ignore.flatMap((given) => names.includes(given) ? [given] : names.filter((name) => folded(name) === folded(given)))

/** Removes the fields that `--ignore` names from a row that was just parsed. */
export const without = (row: Schema.Json, ignore: ReadonlyArray<string>, { names }: Shape): Schema.Json => {
  if (ignore.length === 0 || !isStruct(row)) return row
  // A name that one row lacks must not come to mean a field of the Schema.
  const others = ignoredAmong(Object.keys(row).filter((name) => !names.includes(name)), ignore)
  for (const name of [...ignore, ...others]) Reflect.deleteProperty(row, name)
  return row
}
