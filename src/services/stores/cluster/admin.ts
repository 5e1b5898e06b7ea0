/**
 * The procedures that count and delete messages, for operators and for `MessageStorage`.
 *
 * @module
 */
import { Iterable, Option, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Table from "../../../model/Table.ts"
import { Bounded } from "../../../replicated/machine/service/annotations.ts"
import { type Call, ReadOnly } from "../../../replicated/ReplicatedService.ts"
import { maxRowsPerCall } from "../../limits.ts"
import { Purged } from "../admin.ts"
import { Portion } from "../Portion.ts"
import { keyOf, Millis, sweep, without } from "../rows.ts"
import type { Message } from "./Mail.ts"
import { discard, endedBefore, repliesOf } from "./messages.ts"
import type { Handlers, State } from "./State.ts"

const entityType = Schema.String

export const Procedures = RpcGroup.make(
  /** Up to 1,000 entity types that have requests. For more, pass the last one as `after`. */
  Rpc.make("List", {
    payload: { after: Schema.optionalKey(entityType) },
    success: Schema.Array(Schema.Struct({ entityType, open: Schema.Natural, ended: Schema.Natural })),
  }).annotate(ReadOnly, true),
  /** Deletes the requests to an entity, or to all of a type, also those that have not ended. */
  Rpc.make("Purge", { payload: { entityType, entityId: Schema.optionalKey(Schema.String) }, success: Purged }),
  /** Deletes requests that have ended before a date. */
  Rpc.make("PurgeEnded", {
    payload: { entityType, beforeMs: Millis, limit: Schema.optionalKey(Schema.Natural) },
    success: Purged,
  }),
).annotateRpcs(Bounded, true)

const lengthOf = ({ json }: { readonly json: string }): number => json.length

/** Deletes a portion of rows. The replies of a long stream take several calls, and its request goes with the last one. */
const purge = (state: State, requests: Iterable<Message>, call: Call): readonly [State, Purged] => {
  let { mail } = state
  let [room, purged] = [maxRowsPerCall, 0]
  const bySize = new Portion(Infinity, call)
  for (const request of requests) {
    const [replies, hasMore] = bySize.page(Iterable.take(repliesOf(mail, request, "all"), room + 1), lengthOf)
    if (replies.length >= room || hasMore || (bySize.isFull && purged > 0)) {
      mail = { ...mail, replies: without(mail.replies, hasMore ? replies : replies.slice(0, -1)) }
      return [{ ...state, mail }, { purged, hasMore: true }]
    }
    mail = discard(mail, [request])
    bySize.take([request], lengthOf)
    room -= 1 + replies.length
    purged++
  }
  return [{ ...state, mail }, { purged, hasMore: false }]
}

export const handlers: Handlers<typeof Procedures> = {
  *List(state, { after }) {
    const { messages } = state.mail
    // In a key, the length of an id follows the type, and a colon comes after all digits.
    const typeAfter = (type: string | undefined) =>
      Option.map(
        Table.first(messages, { index: "entity", gt: type === undefined ? undefined : `${keyOf(type)}:` }),
        ({ entityType }) => [entityType, entityType] as const,
      )
    const counted = sweep(Iterable.unfold(after, typeAfter)).map((entityType) => {
      const ended = Table.count(messages, { index: "ended", prefix: [entityType] })
      return { entityType, open: Table.count(messages, { index: "entity", prefix: keyOf(entityType) }) - ended, ended }
    })
    return [state, counted]
  },
  *Purge(state, { entityId, entityType }, call) {
    const prefix = entityId === undefined ? keyOf(entityType) : keyOf(entityType, entityId)
    return purge(state, Table.range(state.mail.messages, { index: "entity", prefix }), call)
  },
  *PurgeEnded(state, { beforeMs, entityType, limit = Infinity }, call) {
    return purge(state, Iterable.take(endedBefore(state.mail, entityType, beforeMs), limit), call)
  },
}
