/**
 * The procedures for messages that clients of older versions call, and that their entries in the log name. They escape
 * JSON twice, and their answers have no pages.
 *
 * @module
 */
import { Iterable, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Table from "../../../model/Table.ts"
import { ReadOnly } from "../../../replicated/ReplicatedService.ts"
import { fitting, keyOf, Millis, sweep } from "../rows.ts"
import { Address, Entity, keyOfAddress, type Message } from "./Mail.ts"
import * as Messages from "./messages.ts"
import { claimedIn, deliveryOf, ofMessages, pendingRequestsOf, unclaim } from "./messages.ts"
import { asked, claiming, delivery, replying, saving, Strings } from "./procedures.ts"
import type { Handlers } from "./State.ts"

const Deliveries = Schema.Array(Schema.Struct(delivery(Schema.String)))

export const Procedures = RpcGroup.make(
  Rpc.make("Save", saving(Schema.String)),
  Rpc.make("SaveReplies", replying(Schema.String)),
  Rpc.make("Reopen", { payload: asked.reopening }),
  Rpc.make("Claim", { payload: claiming, success: Deliveries }),
  Rpc.make("UnclaimShards", { payload: { shards: Strings } }),
  Rpc.make("UnclaimEntities", { payload: { entities: Schema.Array(Address) } }),
  Rpc.make("SweepEntity", { payload: Entity, success: Schema.Natural }),
  Rpc.make("SweepEnded", {
    payload: { entityType: Schema.String, beforeMs: Millis, limit: Schema.Natural },
    success: Schema.Natural,
  }),
  Rpc.make("Pending", { payload: asked.pending, success: Deliveries }).annotate(ReadOnly, true),
  Rpc.make("Requests", { payload: asked.requests, success: Strings }).annotate(ReadOnly, true),
  Rpc.make("Replies", { payload: asked.replies, success: Strings }).annotate(ReadOnly, true),
)

export const handlers: Handlers<typeof Procedures> = {
  Save: (state, envelope, call) => ofMessages.Post(state, envelope, call),
  SaveReplies: (state, replies, call) => ofMessages.Answer(state, replies, call),
  *Reopen(state, asked) {
    const [mail] = Messages.reopen(state.mail, asked, Infinity)
    return [{ ...state, mail }, undefined]
  },
  *Claim(state, asked) {
    const [{ limit, nowMs }, isOpen] = [asked, Messages.isOpenTo(state, asked)]
    const entities = asked.entities && new Set(asked.entities)
    const isWanted = (message: Message) =>
      isOpen(message.shard) && message.deliverAtMs <= nowMs && (entities?.has(keyOfAddress(message)) ?? true)
    const oldest = [Messages.readyFor(state.mail, isOpen, null), Messages.dueAt(state.mail, nowMs)]
      .flatMap((messages) => Array.from(Iterable.take(Iterable.filter(messages, isWanted), limit)))
      .sort((a, b) => a.order - b.order)
    const claimed = fitting(oldest.slice(0, limit), ({ json }) => json.length)
    const mail = Messages.claim(state.mail, claimed, nowMs)
    return [{ ...state, mail }, claimed.map((message) => deliveryOf(mail, message))]
  },
  *UnclaimShards(state, { shards }) {
    return [{ ...state, mail: unclaim(state.mail, claimedIn(state.mail, shards)) }, undefined]
  },
  *UnclaimEntities(state, { entities }) {
    return [{ ...state, mail: unclaim(state.mail, claimedIn(state.mail, [], entities)) }, undefined]
  },
  *SweepEntity(state, { entityId, entityType }) {
    const requests = sweep(Table.range(state.mail.messages, { index: "entity", prefix: keyOf(entityType, entityId) }))
    return [{ ...state, mail: Messages.discard(state.mail, requests) }, requests.length]
  },
  *SweepEnded(state, { beforeMs, entityType, limit }) {
    const requests = sweep(Iterable.take(Messages.endedBefore(state.mail, entityType, beforeMs), limit))
    return [{ ...state, mail: Messages.discard(state.mail, requests) }, requests.length]
  },
  *Pending(state, { nowMs, requestIds }) {
    return [state, pendingRequestsOf(state.mail, requestIds, nowMs).map((request) => deliveryOf(state.mail, request))]
  },
  *Requests(state, { entityId, entityType, tag }) {
    const requests = Table.range(state.mail.messages, { index: "entity", equals: keyOf(entityType, entityId, tag) })
    return [state, Array.from(requests, ({ json }) => json)]
  },
  *Replies(state, { requestIds, which }) {
    const replies = Iterable.flatMap(
      Messages.requestsOf(state.mail, requestIds),
      (request) => Messages.repliesOf(state.mail, request, which),
    )
    return [state, Array.from(replies, ({ json }) => json)]
  },
}
