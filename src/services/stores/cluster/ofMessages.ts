/**
 * The handlers behind `MessageStorage`.
 *
 * @module
 */
import { Iterable, Option } from "effect"
import * as Table from "../../../model/Table.ts"
import { keyOf, sweep, sweptRows } from "../rows.ts"
import * as Claims from "./claims.ts"
import { isFenced } from "./locks.ts"
import type { Mail, Message } from "./Mail.ts"
import * as Mailing from "./mailing.ts"
import { pageOf } from "./pages.ts"
import { AlreadyAnswered, type Delivery, type OfMessages, RequestIdTaken, ShardLost } from "./procedures.ts"
import type { Handlers, State } from "./State.ts"

export const deliveryOf = (mail: Mail, message: Message): Omit<Delivery, "order"> => ({
  json: message.json,
  lastReply: Mailing.lastReplyOf(mail, message)?.json ?? null,
})

/** A page of messages, and their deliveries. */
const deliveriesOf = (mail: Mail, messages: Iterable<Message>) => {
  const { last, rows } = pageOf(messages, (one) => one.json.length + (Mailing.lastReplyOf(mail, one)?.json.length ?? 0))
  return { last, messages: rows, rows: rows.map((message) => ({ ...deliveryOf(mail, message), order: message.order })) }
}

/** Whether a process has asked for a shard, and may read its messages. */
export const isOpenTo = (
  { locks }: State,
  { process, shards }: { readonly process: string; readonly shards: ReadonlyArray<string> },
): (shard: string) => boolean => {
  const asked = new Set(shards)
  return (shard) => asked.has(shard) && !isFenced(locks, shard, process)
}

export const ofMessages: Handlers<typeof OfMessages> = {
  *Post(state, envelope) {
    const { json, kind, requestId } = envelope
    const namesake = kind._tag === "Request" ? Mailing.requestOf(state.mail, requestId) : undefined
    if (namesake !== undefined && namesake.json !== json) return yield* new RequestIdTaken({ requestId })
    const original = Mailing.originalOf(state.mail, envelope)
    if (original === undefined) return [{ ...state, mail: Mailing.save(state.mail, envelope) }, null]
    return [state, { originalId: original.requestId, lastReply: deliveryOf(state.mail, original).lastReply }]
  },
  *Answer(state, { process, replies }, { dateMs }) {
    let { mail } = state
    for (const reply of replies) {
      const request = Mailing.requestOf(mail, reply.requestId)
      if (request === undefined || Mailing.lastReplyOf(mail, request)?.id === reply.id) continue
      if (isFenced(state.locks, request.shard, process)) return yield* new ShardLost({ shard: request.shard })
      if (request.endedAtMs !== null) return yield* new AlreadyAnswered({ requestId: reply.requestId })
      // Entries without a date follow older rules.
      if (dateMs !== undefined) mail = Mailing.dropAcknowledgement(mail, reply.requestId)
      mail = Mailing.saveReply(mail, request, reply)
    }
    return [{ ...state, mail }, undefined]
  },
  *Rewind(state, asked) {
    const [mail, hasMore] = Mailing.reopen(state.mail, asked, sweptRows)
    return [{ ...state, mail }, { hasMore }]
  },
  *Deliver(state, asked, { dateMs = asked.nowMs }) {
    const mail = Claims.wake(state.mail, dateMs)
    // A cron job that ran early by the clock of its runner would schedule the same run again, and stop.
    const ready = Iterable.filter(
      Claims.readyFor(mail, isOpenTo(state, asked), asked.entities),
      ({ deliverAtMs }) => deliverAtMs <= asked.nowMs,
    )
    const { last, messages, rows } = deliveriesOf(mail, Iterable.take(ready, asked.limit))
    const hasMore = last !== undefined || !Iterable.isEmpty(Claims.dueAt(mail, dateMs))
    return [{ ...state, mail: Claims.claim(mail, messages, dateMs) }, { rows, hasMore }]
  },
  *Unclaim(state, { entities, shards }) {
    const claimed = sweep(Claims.claimedIn(state.mail, shards, entities))
    return [{ ...state, mail: Claims.unclaim(state.mail, claimed) }, { hasMore: claimed.length === sweptRows }]
  },
  *UnclaimRequests(state, { requestIds }) {
    return [{ ...state, mail: Claims.unclaim(state.mail, Mailing.requestsOf(state.mail, requestIds)) }, undefined]
  },
  *RequestId(state, { primaryKey }) {
    return [state, Option.getOrUndefined(Table.getBy(state.mail.messages, "primaryKey", primaryKey))?.requestId ?? null]
  },
  *ReadPending(state, { after, nowMs, requestIds }) {
    const pending = Mailing.pending(state.mail, requestIds, nowMs).filter(({ order }) =>
      after === null || order > after
    )
    const { last, rows } = deliveriesOf(state.mail, pending)
    return [state, { rows, next: last?.order ?? null }]
  },
  *ReadRequests(state, { after, entityId, entityType, tag }) {
    const [{ messages }, equals] = [state.mail, keyOf(entityType, entityId, tag)]
    const requests = Table.range(messages, { index: "entity", equals, ...after !== null && { after: [equals, after] } })
    const { last, rows } = pageOf(requests, ({ json }) => json.length)
    return [state, {
      rows: rows.map(({ json }) => json),
      next: last === undefined ? null : Table.keyOf(messages, last),
    }]
  },
  *ReadReplies(state, { after, requestIds, which }) {
    const replies = Iterable.flatMap(
      Mailing.requestsOf(state.mail, requestIds.toSorted()),
      (request) => Mailing.repliesOf(state.mail, request, which, after ?? undefined),
    )
    const { last, rows } = pageOf(replies, ({ json }) => json.length)
    const next = last === undefined ? null : Table.keyOf(state.mail.replies, last)
    return [state, { rows: rows.map(({ json }) => json), next }]
  },
}
