/**
 * Removes the rows and timers of a deleted actor, a few at each step.
 *
 * A step goes on where the last one has ended. A search from the start would have to pass all the removed rows on the disk.
 *
 * @module
 */
import { Option } from "effect"
import type { ActorKey } from "../../model/ActorKey.ts"
import * as Table from "../../model/Table.ts"
import { open } from "../../model/table/opening.ts"
import { Rows, type Stored } from "../../model/table/Rows.ts"
import type { Call } from "../../replicated/ReplicatedService.ts"
import { Portion } from "../../services/stores/Portion.ts"
import { innerRowLength, purgeRows } from "../limits.ts"
import { type Entry, joinedMsOf, type Outbox } from "../Outbox.ts"
import { isReplayed } from "../replayed.ts"
import { type State, tableIn, type Type, withSystem, withTable } from "../Type.ts"
import * as Deletions from "./Deletions.ts"

type Deletion = Deletions.Deletion

/** About how long the JSON of a stored value is. An inner collection counts by its number of rows. */
const lengthOf = (stored: Stored | undefined): number => {
  if (stored instanceof Rows) return stored.size * innerRowLength
  if (typeof stored !== "object" || stored === null) return typeof stored === "string" ? stored.length : 8
  return Object.values<Stored>(stored).reduce((sum: number, part) => sum + lengthOf(part), 0)
}

/** One step. It looks at one portion of rows, in all places together. */
class Step {
  readonly portion: Portion
  readonly after: Map<string, Table.Key | null>

  constructor({ after = {} }: Pick<Deletion, "after">, call: Call) {
    this.portion = new Portion(purgeRows, call)
    this.after = new Map(Object.entries(after))
  }

  /** Removes the old ones among the next rows of a place. */
  clear<Row, K extends Table.Key, I extends Table.Indexes>(
    place: string,
    table: Table.Table<Row, K, I>,
    prefix: Table.Key,
    isOld: (key: K) => boolean,
  ): Table.Table<Row, K, I> {
    const last = this.after.get(place)
    if (last === null || this.portion.isFull) return table
    const next = open(table).scan({ prefix, after: last === undefined ? undefined : [last, last] })
    const rows = this.portion.take(next, ([, row]) => lengthOf(row?.data))
    // They are keys of this table.
    const keys = rows.map(([[, key]]) => key as K)
    const end = keys.at(-1)
    this.after.set(place, end === undefined || !this.portion.isFull ? null : end)
    return Table.removeMany(table, keys.filter(isOld))
  }
}

/** Whether an entry that is set aside is the failure of an old timer. A new timer may have the name of one that has failed. */
export const isOldFailure = (
  entry: Entry,
  { sinceMs = -Infinity }: Deletion,
  isOld: (timer: string) => boolean,
): boolean => entry.wasTimer === true && (isOld(entry.lane) || joinedMsOf(entry) <= sinceMs)

const withoutTimers = ({ system }: State, deletion: Deletion, step: Step, call: Call): Outbox => {
  const { actor } = deletion
  const isOld = (name: string) => !Table.has(system.deletions, Deletions.markOf(deletion, Deletions.timers, name))
  const outbox = step.clear("system.timers", system.outbox, [actor, "timer"], ([, , name]) => isOld(name))
  if (isReplayed(call)) return outbox
  return step.clear(
    "system.failed",
    outbox,
    [actor, "failed"],
    (key) => Option.exists(Table.get(outbox, key), (entry) => isOldFailure(entry, deletion, isOld)),
  )
}

const withoutOld = (type: Type, before: State, deletion: Deletion, step: Step, call: Call): State => {
  const parts = type.contract.keys.partsOf(JSON.parse(deletion.actor))
  let state = withSystem(before, { outbox: withoutTimers(before, deletion, step, call) })
  for (const name of Object.keys(type.tables).sort()) {
    const isOld = (key: Table.Key) => !Table.has(before.system.deletions, Deletions.markOf(deletion, name, key))
    state = withTable(state, name, step.clear(`state.${name}`, tableIn(state, name), parts, isOld))
  }
  return state
}

const checkTables = ({ hiddenTables }: Call): void => {
  const hidden = hiddenTables?.().at(0)
  if (hidden === undefined) return
  throw new Error(
    `this version lacks the table ${hidden}, so it cannot delete all of an actor; deploy one that has the table, ` +
      "or drop it with Migration.state",
  )
}

/** Takes a step. If that leaves anything, the deletion is due for another. */
export const purge = (type: Type, before: State, deletion: Deletion, nowMs: number, call: Call): State => {
  const { actor, generation = 0, isCleared = false, sinceMs } = deletion
  if (!isReplayed(call) && !isCleared) checkTables(call)
  const step = new Step(deletion, call)
  const state = isCleared ? before : withoutOld(type, before, deletion, step, call)
  const cleared = !step.portion.isFull && { isCleared: true } as const
  const deletions = step.clear("system.marks", state.system.deletions, [actor], () => true)
  if (!step.portion.isFull) return withSystem(state, { deletions: Table.remove(deletions, actor) })
  // The next step is due at once, but a due row must change its time.
  const dueMs = Deletions.find(deletions, actor)?.dueMs === nowMs ? nowMs - 1 : nowMs
  const after = Object.fromEntries(step.after)
  const progress = !isReplayed(call) &&
    { generation, after, ...sinceMs !== undefined && { sinceMs }, ...cleared }
  return withSystem(state, { deletions: Table.set(deletions, { actor, dueMs, ...progress }) })
}

/** Deletes the rows and timers of an actor. Those of a small one are gone at once. */
export const beginPurge = (type: Type, state: State, key: ActorKey, nowMs: number, call: Call): State => {
  checkTables(call)
  const actor = type.contract.keys.textOf(key)
  const earlier = Deletions.find(state.system.deletions, actor)
  const generation = earlier === undefined ? 0 : (earlier.generation ?? 0) + 1
  return purge(type, state, { actor, dueMs: nowMs, sinceMs: nowMs, generation }, nowMs, call)
}
