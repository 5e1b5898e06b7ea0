/**
 * Saves, finds and deletes messages and replies.
 *
 * @module
 */
import { Iterable, Option } from "effect"
import * as Table from "../../../model/Table.ts"
import { find, keyOf, without } from "../rows.ts"
import { type Envelope, exitSequence, isPending, type Mail, type Message, type Reply } from "./Mail.ts"

const unread = { claimedUntilMs: 0, endedAtMs: null, lastReply: null, firstUnacknowledged: 0 }

export const requestOf = ({ messages }: Mail, requestId: string): Message | undefined =>
  find(messages, keyOf(requestId, "Request"))

export const lastReplyOf = ({ replies }: Mail, { lastReply, requestId }: Message): Reply | undefined =>
  lastReply === null ? undefined : find(replies, [requestId, lastReply])

export const requestsOf = (mail: Mail, requestIds: ReadonlyArray<string>): ReadonlyArray<Message> =>
  requestIds.flatMap((requestId) => requestOf(mail, requestId) ?? [])

/** Those of these requests for which a runner has work to do, in order. */
export const pending = (mail: Mail, requestIds: ReadonlyArray<string>, nowMs: number): ReadonlyArray<Message> =>
  requestsOf(mail, requestIds).filter((request) => isPending(request) && request.deliverAtMs <= nowMs)
    .sort((a, b) => a.order - b.order)

/** The replies to a request, in order. Open are its exit, and the chunks that are not acknowledged. */
export const repliesOf = (
  { replies }: Mail,
  { firstUnacknowledged, requestId }: Message,
  which: "all" | "open",
  after?: readonly [requestId: string, sequence: number],
): Iterable<Reply> =>
  Table.range(replies, { prefix: [requestId], gte: [requestId, which === "all" ? 0 : firstUnacknowledged], gt: after })

/** The request that this one repeats, if any. */
export const originalOf = (mail: Mail, { kind, requestId }: Envelope): Message | undefined => {
  if (kind._tag !== "Request") return undefined
  return kind.primaryKey === null
    ? requestOf(mail, requestId)
    : Option.getOrUndefined(Table.getBy(mail.messages, "primaryKey", kind.primaryKey))
}

/** Saves a message, unless it steers a request that is gone. */
export const save = (mail: Mail, envelope: Envelope): Mail => {
  const { kind } = envelope
  const request = requestOf(mail, envelope.requestId)
  if (request === undefined && kind._tag !== "Request") return mail
  const message = { ...envelope, ...unread, order: mail.saved, endedAtMs: request?.endedAtMs ?? null }
  const saved = { ...mail, messages: Table.set(mail.messages, message), saved: mail.saved + 1 }
  if (request === undefined || kind._tag !== "AckChunk") return saved
  const chunk = Array.from(repliesOf(mail, request, "open")).find(({ id }) => id === kind.replyId)
  if (chunk === undefined) return mail
  return { ...saved, messages: Table.set(saved.messages, { ...request, firstUnacknowledged: chunk.sequence + 1 }) }
}

/** The messages that steer a request. */
const steering = ({ messages }: Mail, requestId: string): ReadonlyArray<Message> =>
  Array.from(Table.range(messages, { prefix: keyOf(requestId) })).filter(({ kind }) => kind._tag !== "Request")

/** Saves a reply to a request that has not ended. */
export const saveReply = (mail: Mail, request: Message, reply: Reply): Mail => {
  const answered = { ...request, lastReply: Math.max(reply.sequence, request.lastReply ?? 0) }
  const messages = reply.sequence === exitSequence
    ? Table.set(without(mail.messages, steering(mail, reply.requestId)), {
      ...answered,
      claimedUntilMs: 0,
      endedAtMs: reply.sentAtMs,
    })
    : Table.set(mail.messages, answered)
  return { ...mail, messages, replies: Table.set(mail.replies, reply) }
}

/** Deletes the acknowledgement of a request's last chunk, which the next reply makes pointless. */
export const dropAcknowledgement = (mail: Mail, requestId: string): Mail => ({
  ...mail,
  messages: Table.remove(mail.messages, keyOf(requestId, "AckChunk")),
})

/**
 * Deletes the replies of a request, so that it runs again. With an expected reply, this happens only if that one is the
 * latest, and an interrupt that came after it still counts. If it has `most` replies or more, only the first ones go.
 */
export const reopen = (
  mail: Mail,
  { expected, requestId }: { readonly requestId: string; readonly expected: string | null },
  most: number,
): readonly [Mail, hasMore: boolean] => {
  const request = requestOf(mail, requestId)
  if (request === undefined || (expected !== null && lastReplyOf(mail, request)?.id !== expected)) return [mail, false]
  const replies = Array.from(Iterable.take(repliesOf(mail, request, "all"), most))
  // The latest reply stays, so that the next call finds the expected one.
  if (replies.length === most) return [{ ...mail, replies: without(mail.replies, replies.slice(0, -1)) }, true]
  const others = steering(mail, requestId)
  const kept = [request, ...others.filter(({ kind }) => expected !== null && kind._tag === "Interrupt")]
  const messages = Table.setMany(without(mail.messages, others), kept.map((message) => ({ ...message, ...unread })))
  return [{ ...mail, messages, replies: without(mail.replies, replies) }, false]
}

/** The requests of a type that have ended before a date, the earliest first. */
export const endedBefore = ({ messages }: Mail, entityType: string, dateMs: number): Iterable<Message> =>
  Table.range(messages, { index: "ended", prefix: [entityType], lt: [entityType, dateMs] })

/** Deletes requests with everything that belongs to them. */
export const discard = (mail: Mail, requests: ReadonlyArray<Message>): Mail => {
  const { messages, replies } = mail
  const messagesOf = ({ requestId }: Message) => Table.range(messages, { prefix: keyOf(requestId) })
  return {
    ...mail,
    messages: without(messages, Iterable.flatMap(requests, messagesOf)),
    replies: without(replies, Iterable.flatMap(requests, (request) => repliesOf(mail, request, "all"))),
  }
}
