/**
 * The deleted actors whose rows and timers are not all gone yet.
 *
 * Such an actor can be written again at once. Its new rows then lie among the old ones, under their usual keys, and each has a
 * *mark* here. Handlers see only rows with a mark, and the purge removes only rows without one. When the old rows are gone, the marks
 * go too, and the actor is stored like any other.
 *
 * @module
 */
import { Option, Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import * as Table from "../../model/Table.ts"
import { Key } from "../../model/table/Key.ts"

export const Deletion = Schema.Struct({
  /** The actor's key, as JSON. */
  actor: Schema.String,
  dueMs: Schema.Finite,
  /** How often it was deleted again during the purge. Each time, all earlier marks lose their meaning. */
  generation: Schema.optionalKey(Schema.Natural),
  /** The service's time at the latest deletion. */
  sinceMs: Schema.optionalKey(Schema.Finite),
  /** The last key that the purge has seen in each place, or `null` where it is done. */
  after: Schema.optionalKey(Schema.Record(Schema.String, Schema.NullOr(Key))),
  /** Whether only marks are left to remove. */
  isCleared: Schema.optionalKey(Schema.Literal(true)),
})
export type Deletion = typeof Deletion.Type

/** Its key has the actor, the generation, the name of a table, and the parts of a key there. */
const Mark = Schema.Struct({ mark: Key, dueMs: Schema.Null })

/** Marks have no table of their own, because that would change the snapshots on which the replicas of PBFT must agree. */
export const Deletions = Table.schema(Schema.Union([Deletion, Mark]), {
  key: (row): Table.Key => "mark" in row ? row.mark : row.actor,
  due: ({ dueMs }) => dueMs,
  protected: true,
})
export type Deletions = typeof Deletions.Type

/** Stands for a table in the marks of timers, whose key is their name. No table of an actor has this name. */
export const timers = "timer"

export const find = (deletions: Deletions, actor: string): Deletion | undefined => {
  const row = Option.getOrUndefined(Table.get(deletions, actor))
  return row !== undefined && "mark" in row ? violated("a mark has the key of an actor") : row
}

/** The deletion of an actor that still has old rows or timers. */
export const pending = (deletions: Deletions, actor: string): Deletion | undefined => {
  const deletion = find(deletions, actor)
  return deletion?.isCleared === true ? undefined : deletion
}

type Parts = readonly [Table.Part, ...ReadonlyArray<Table.Part>]

/** The start of the keys of the marks that count. */
export const marksOf = ({ actor, generation = 0 }: Deletion): Parts => [actor, generation]

export const markOf = (deletion: Deletion, table: string, key: Table.Key): Parts => [
  ...marksOf(deletion),
  table,
  ...typeof key === "object" ? key : [key],
]

/** The row that a mark stands for. */
export const rowOf = (mark: Table.Key): { readonly table: string; readonly key: Parts } => {
  const [, , table, first, ...rest] = typeof mark === "object" ? mark : violated("the key of a mark has only one part")
  return first === undefined ? violated("a mark names no row") : { table: String(table), key: [first, ...rest] }
}

export const withMark = (deletions: Deletions, mark: Table.Key, isSet: boolean): Deletions =>
  isSet ? Table.set(deletions, { mark, dueMs: null }) : Table.remove(deletions, mark)

/** Up to this time of the service, the failures of an actor's timers go with its deletion. */
export const oldUntilMs = (deletions: Deletions, actor: string): number =>
  pending(deletions, actor)?.sinceMs ?? -Infinity

/** Whether a timer was set before its actor was deleted. */
export const isOldTimer = (deletions: Deletions, actor: string, name: string): boolean => {
  const deletion = pending(deletions, actor)
  return deletion !== undefined && !Table.has(deletions, markOf(deletion, timers, name))
}
