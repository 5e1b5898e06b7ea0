/**
 * The pages in which a type lists its actors, and the entries of its outbox.
 *
 * @module
 */
import { Iterable, Option } from "effect"
import * as Table from "../model/Table.ts"
import { type AnyRange, compare } from "../model/table/Key.ts"
import { isLongerThan, startOf } from "../model/table/longKeys.ts"
import { open } from "../model/table/opening.ts"
import * as Paging from "../model/table/paging.ts"
import { lengthOf } from "./abridged.ts"
import { fullPageWeight, maxKeyLength } from "./limits.ts"
import type { Entry, Outbox } from "./Outbox.ts"
import type { State } from "./Type.ts"

/** A page with the position of each actor. It reads no state, so one that the Schema refuses hides no actor. */
export const pageOfPositions = (actors: State["actors"], query: AnyRange & Table.Paging): Table.Page<Table.Cursor> =>
  Paging.pageOf(Iterable.map(open(actors).scan(query), ([position]) => [position, () => position] as const), query)

/**
 * A key may fit into no call. After a very long one, the cursor is the start of the next lane. That skips the
 * entries whose keys have the same start as the long one.
 */
const thatFits = (
  outbox: Outbox,
  range: { readonly index?: "faulty"; readonly after: Table.Cursor },
): Option.Option<Table.Cursor> => {
  const [, last] = range.after
  if (!isLongerThan(last, maxKeyLength)) return Option.some(range.after)
  const starts = Iterable.map(Table.range(outbox, range), ({ actor, kind, lane }) => startOf([actor, kind, lane]))
  return Option.map(
    Iterable.findFirst(starts, (start) => compare(start, last) > 0),
    (start) => [range.index === undefined ? start : true, start],
  )
}

/** Entries come with their payloads, so a page also ends by weight. */
export const pageOf = (outbox: Outbox, paging: Table.Paging, onlyFaulty: boolean): Table.Page<Entry> => {
  const range = onlyFaulty ? { after: paging.after, index: "faulty" } as const : { after: paging.after }
  let limit = 0
  let weight = 0
  for (const entry of Table.range(outbox, range)) {
    weight += lengthOf(entry)
    if (weight > fullPageWeight || ++limit === paging.limit) break
  }
  const page = Table.page(outbox, { ...paging, ...range, limit: Math.max(1, limit) })
  return { ...page, next: Option.flatMap(page.next, (after) => thatFits(outbox, { ...range, after })) }
}
