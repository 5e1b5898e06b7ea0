/**
 * All messages and jobs of one actor, for an operator who ends its flood.
 *
 * @module
 */
import { Iterable, Number, Option } from "effect"
import * as Table from "../model/Table.ts"
import type { Call } from "../replicated/ReplicatedService.ts"
import { Portion } from "../services/stores/Portion.ts"
import { lengthOf } from "./abridged.ts"
import { discard, isDiscarded } from "./jobs/lifecycle.ts"
import { purgeEntries, restMs } from "./limits.ts"
import type { Now } from "./Now.ts"
import { type Kind, laneTo, type Outbox } from "./Outbox.ts"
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

/** One run can send more than one step deletes. So what an actor sends to itself waits while the steps follow each other. */
const withOwnLaneHeld = (type: Type, outbox: Outbox, actor: string, { isReplayed, nowMs }: Now): Outbox => {
  if (isReplayed) return outbox
  const first = Option.getOrUndefined(
    Table.first(outbox, { prefix: [actor, "message", laneTo(type.contract.name, actor)] }),
  )
  if (first === undefined || first.dueMs === null || first.dueMs > nowMs + restMs / 2) return outbox
  return Table.set(outbox, { ...first, dueMs: nowMs + restMs })
}

/**
 * Deletes some entries, from the ends of their lanes, so that none begins early. The last step leaves none at all, so it also ends
 * an actor that keeps sending to itself.
 */
export const purge = (type: Type, before: Outbox, actor: string, call: Call, now: Now): Purged => {
  const all = Iterable.flatMap(kinds, (kind) => Table.range(before, { prefix: [actor, kind], reverse: true }))
  const own = Iterable.filter(all, (entry) => type.isOwned(entry, call.partition) && !isDiscarded(entry))
  const portion = new Portion(purgeEntries, call)
  const entries = portion.take(own, lengthOf)
  const outbox = entries.reduce((outbox, entry) => discard(type, outbox, entry, now), before)
  const hasMore = portion.isFull
  return { outbox: hasMore ? withOwnLaneHeld(type, outbox, actor, now) : outbox, purged: entries.length, hasMore }
}
