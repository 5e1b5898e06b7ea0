/**
 * Saves, delivers and deletes messages and replies.
 *
 * @module
 */
import { Iterable, Option } from "effect"
import * as Table from "../../../model/Table.ts"
import { find, fitting, keyOf, without } from "../rows.ts"
import { type Envelope, exitSequence, type Mail, type Message, type Reply } from "./Mail.ts"

/** How long a runner has a message to itself, as in Effect's own stores. */
const claimMs = 600_000

const unread = { claimedUntilMs: 0, endedAtMs: null, lastReply: null, firstUnacknowledged: 0 }

export const requestOf = ({ messages }: Mail, requestId: string): Message | undefined =>
  find(messages, keyOf(requestId, "Request"))

export const lastReplyOf = ({ replies }: Mail, { lastReply, requestId }: Message): Reply | undefined =>
  lastReply === null ? undefined : find(replies, [requestId, lastReply])

/** All replies to a request, in order. */
export const repliesOf = ({ replies }: Mail, requestId: string): Iterable<Reply> =>
  Table.range(replies, { prefix: [requestId] })

/** The exit of a request, and its chunks that are not acknowledged. */
export const openRepliesOf = ({ replies }: Mail, { firstUnacknowledged, requestId }: Message): Iterable<Reply> =>
  Table.range(replies, { prefix: [requestId], gte: [requestId, firstUnacknowledged] })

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
  const chunk = Array.from(openRepliesOf(mail, request)).find(({ id }) => id === kind.replyId)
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

/**
 * Deletes the replies of a request, so that it runs again. With an expected reply, this happens only if that one is the
 * latest, and an interrupt that came after it still counts.
 */
export const reopen = (mail: Mail, requestId: string, expected: string | null): Mail => {
  const request = requestOf(mail, requestId)
  if (request === undefined || (expected !== null && lastReplyOf(mail, request)?.id !== expected)) return mail
  const others = steering(mail, requestId)
  const kept = [request, ...others.filter(({ kind }) => expected !== null && kind._tag === "Interrupt")]
  return {
    ...mail,
    messages: Table.setMany(without(mail.messages, others), kept.map((message) => ({ ...message, ...unread }))),
    replies: without(mail.replies, repliesOf(mail, requestId)),
  }
}

/** Claims the oldest wanted messages that are readable. */
export const claim = (
  mail: Mail,
  isWanted: (message: Message) => boolean,
  { limit, nowMs }: { readonly limit: number; readonly nowMs: number },
): readonly [Mail, ReadonlyArray<Message>] => {
  const due = Table.range(mail.messages, { index: "later", lte: nowMs })
  const oldest = [Table.range(mail.messages, { index: "ready" }), due]
    .flatMap((messages) => Array.from(Iterable.take(Iterable.filter(messages, isWanted), limit)))
    .sort((a, b) => a.order - b.order)
  const claimed = fitting(oldest.slice(0, limit), ({ json }) => json.length)
  const messages = Table.setMany(
    mail.messages,
    claimed.map((message) => ({ ...message, claimedUntilMs: nowMs + claimMs })),
  )
  return [{ ...mail, messages }, claimed]
}

/** Makes messages readable again. */
export const unclaim = (mail: Mail, messages: Iterable<Message>): Mail => ({
  ...mail,
  messages: Table.setMany(mail.messages, Iterable.map(messages, (message) => ({ ...message, claimedUntilMs: 0 }))),
})

/** Makes all messages of these shards readable again. */
export const unclaimShards = (mail: Mail, shards: ReadonlyArray<string>): Mail =>
  unclaim(mail, Iterable.flatMap(shards, (shard) => Table.range(mail.messages, { index: "claimed", prefix: [shard] })))

/** Deletes requests with everything that belongs to them. */
export const discard = (mail: Mail, requests: ReadonlyArray<Message>): Mail => {
  const { messages, replies } = mail
  const ids = requests.map(({ requestId }) => requestId)
  return {
    ...mail,
    messages: without(messages, Iterable.flatMap(ids, (id) => Table.range(messages, { prefix: keyOf(id) }))),
    replies: without(replies, Iterable.flatMap(ids, (id) => repliesOf(mail, id))),
  }
}
