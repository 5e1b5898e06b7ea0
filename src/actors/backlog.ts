/**
 * All messages and jobs of one actor, for an operator who ends its flood.
 *
 * @module
 */
import { Iterable, Number } from "effect"
import * as Table from "../model/Table.ts"
import type { Call } from "../replicated/ReplicatedService.ts"
import { discard, isDiscarded } from "./jobs/lifecycle.ts"
import { purgeEntries } from "./limits.ts"
import type { Now } from "./Now.ts"
import type { Kind, Outbox } from "./Outbox.ts"
import type { Type } from "./Type.ts"

/** Messages that are due come first, since their handlers may add more. */
const kinds: ReadonlyArray<Kind> = ["message", "job", "scheduled", "failed"]

export const sizeOf = (outbox: Outbox, actor: string): number =>
  Number.sumAll(kinds.map((kind) => Table.count(outbox, { prefix: [actor, kind] })))

interface Purged {
  readonly outbox: Outbox
  readonly purged: number
  readonly hasMore: boolean
}

/**
 * Deletes some entries, from the ends of their lanes, so that none begins early. The last step leaves none at all, so it also ends
 * an actor that keeps sending to itself.
 */
export const purge = (type: Type, before: Outbox, actor: string, { partition }: Call, now: Now): Purged => {
  const all = Iterable.flatMap(kinds, (kind) => Table.range(before, { prefix: [actor, kind], reverse: true }))
  const own = Iterable.filter(all, (entry) => type.isOwned(entry, partition) && !isDiscarded(entry))
  const entries = Array.from(Iterable.take(own, purgeEntries))
  const outbox = entries.reduce((outbox, entry) => discard(type, outbox, entry, now), before)
  return { outbox, purged: entries.length, hasMore: entries.length === purgeEntries }
}
