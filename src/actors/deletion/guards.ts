/**
 * Only handlers keep the marks of new rows. An operator, or a migration that builds a table anew, would not, and the purge would then take new rows for old ones.
 *
 * @module
 */
import { Iterable } from "effect"
import * as Table from "../../model/Table.ts"
import { open } from "../../model/table/opening.ts"
import { type State, tableIn, type Type } from "../Type.ts"
import { type Deletion, marksOf, pending, rowOf, timers } from "./Deletions.ts"

/** The first new row of each table. */
function* samplesOf({ system }: State, deletion: Deletion): Generator<ReturnType<typeof rowOf>> {
  const prefix = marksOf(deletion)
  let gt: Table.Key | undefined
  while (true) {
    const [mark] = open(system.deletions).keysWithin({ prefix, gt })
    if (mark === undefined) return
    const row = rowOf(mark)
    if (row.table !== timers) yield row
    gt = [...prefix, row.table]
  }
}

const problemWithLayout = (type: Type, state: State, deletion: Deletion): string | undefined => {
  if (deletion.layout === type.layout || deletion.isCleared === true) return undefined
  const renames = type.renames()
  const moved = samplesOf(state, deletion).find(({ key, table: inMarks }) => {
    const table = Object.keys(type.tables).find((name) => renames.markOf(name) === inMarks)
    return table === undefined ? !renames.isDropped(inMarks) : !Table.has(tableIn(state, table), key)
  })
  return moved &&
    `a migration moves the rows of the table "${moved.table}", but ${type.contract.name} ${deletion.actor} was deleted ` +
      "and written again, and its old rows are still being removed"
}

/** Throws if a migration has moved new rows away from their marks. */
export const checkLayout = (type: Type, state: State, deletion: Deletion): void => {
  const problem = problemWithLayout(type, state, deletion)
  if (problem !== undefined) throw new Error(`${problem}; reverse that migration, or delete the actor again`)
}

/** For `preflight`: one sentence for each actor to which that would happen. */
export const describeMoved = (type: Type, state: State): Iterable<string> =>
  Iterable.flatMapNullishOr(Table.range(state.system.deletions, { index: "due" }), (row) => {
    const problem = "mark" in row ? undefined : problemWithLayout(type, state, row)
    return problem && `${problem}. Deploy when they are gone`
  })

/** Why an operator may not change a row now; `undefined` if that is allowed. */
export const guardRow = ({ contract }: Type, { system }: State, table: string, key: Table.Key): string | undefined => {
  if (table === "state.actors" || typeof key !== "object") return undefined
  const actor = contract.keys.textOf(contract.keys.fromParts(key))
  return pending(system.deletions, actor) &&
    `${contract.name} ${actor} was deleted, and its old rows are still being removed; try again when they are gone`
}
