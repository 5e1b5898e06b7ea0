/**
 * Only handlers keep the marks of new rows. An operator would not, and the purge would then take new rows for old ones.
 *
 * @module
 */
import type * as Table from "../../model/Table.ts"
import type { State, Type } from "../Type.ts"
import { pending } from "./Deletions.ts"

/** Why an operator may not change a row now; `undefined` if that is allowed. */
export const guardRow = ({ contract }: Type, { system }: State, table: string, key: Table.Key): string | undefined => {
  if (table === "state.actors" || typeof key !== "object") return undefined
  const actor = contract.keys.textOf(contract.keys.fromParts(key))
  return pending(system.deletions, actor) &&
    `${contract.name} ${actor} was deleted, and its old rows are still being removed; try again when they are gone`
}
