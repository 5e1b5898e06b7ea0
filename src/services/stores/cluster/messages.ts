/**
 * The messages of Effect Cluster: how they are saved, claimed and deleted, and the handlers behind `MessageStorage`.
 *
 * @module
 */
import { Iterable, Option } from "effect"
import * as Table from "../../../model/Table.ts"
import { maxPageLength, maxRowsPerCall } from "../../limits.ts"
import { find, keyOf, sweep, without } from "../rows.ts"
import { type Address, type Envelope, exitSequence, isPending, type Mail, type Message, type Reply } from "./Mail.ts"
import { AlreadyAnswered, type Delivery, type OfMessages, RequestIdTaken, ShardLost } from "./procedures.ts"
import { type Handlers, isFenced, type State } from "./State.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Saves, finds and deletes messages and replies.

const unread = { claimedUntilMs: 0, endedAtMs: null, lastReply: null, firstUnacknowledged: 0 }

const requestOf = ({ messages }: Mail, requestId: string): Message | undefined =>
  find(messages, keyOf(requestId, "Request"))

const lastReplyOf = ({ replies }: Mail, { lastReply, requestId }: Message): Reply | undefined =>
  lastReply === null ? undefined : find(replies, [requestId, lastReply])

export const requestsOf = (mail: Mail, requestIds: ReadonlyArray<string>): ReadonlyArray<Message> =>
  requestIds.flatMap((requestId) => requestOf(mail, requestId) ?? [])

/** The requests among these for which a runner has work to do, in order. */
export const pendingRequestsOf = (
  mail: Mail,
  requestIds: ReadonlyArray<string>,
  nowMs: number,
): ReadonlyArray<Message> =>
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
const originalOf = (mail: Mail, { kind, requestId }: Envelope): Message | undefined => {
  if (kind._tag !== "Request") return undefined
  return kind.primaryKey === null
    ? requestOf(mail, requestId)
    : Option.getOrUndefined(Table.getBy(mail.messages, "primaryKey", kind.primaryKey))
}

/** Saves a message, unless it steers a request that is gone. */
const save = (mail: Mail, envelope: Envelope): Mail => {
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
const saveReply = (mail: Mail, request: Message, reply: Reply): Mail => {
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
const dropAcknowledgement = (mail: Mail, requestId: string): Mail => ({
  ...mail,
  messages: Table.remove(mail.messages, keyOf(requestId, "AckChunk")),
})

/**
 * Deletes the replies of a request, so that it runs again. With an expected reply, this happens only if that one is the
 * latest, and an interrupt that came after it still counts. If it has `maxReplies` replies or more, only the first ones
 * go.
 */
export const reopen = (
  mail: Mail,
  { expected, requestId }: { readonly requestId: string; readonly expected: string | null },
  maxReplies: number,
): readonly [Mail, hasMore: boolean] => {
  const request = requestOf(mail, requestId)
  if (request === undefined || (expected !== null && lastReplyOf(mail, request)?.id !== expected)) return [mail, false]
  const replies = Array.from(Iterable.take(repliesOf(mail, request, "all"), maxReplies))
  // The latest reply stays, so that the next call finds the expected one.
  if (replies.length === maxReplies) return [{ ...mail, replies: without(mail.replies, replies.slice(0, -1)) }, true]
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

// ---------------------------------------------------------------------------------------------------------------------
// Finds the messages that a runner may read, and keeps them from being read twice.

/** How long a runner has a message to itself, as in Effect's own stores. */
const claimMs = 600_000

/** Merges lines of messages, each of which is in order. */
function* inOrder(lines: Iterable<Iterable<Message>>): Generator<Message> {
  /** The oldest comes last. */
  const heads: Array<{ readonly message: Message; readonly rest: Iterator<Message> }> = []
  const advance = (rest: Iterator<Message>) => {
    const { done, value: message } = rest.next()
    if (done) return
    heads.splice(heads.findLastIndex((head) => head.message.order > message.order) + 1, 0, { message, rest })
  }
  for (const line of lines) advance(line[Symbol.iterator]())
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    yield head.message
    advance(head.rest)
  }
}

const shardsOf = ({ messages }: Mail): Iterable<string> =>
  Iterable.unfold<readonly [string] | undefined, string>(
    undefined,
    (gt) => Option.map(Table.first(messages, { index: "ready", gt }), ({ shard }) => [shard, [shard]]),
  )

/** The ready messages of the wanted shards, or only those of some entities, oldest first. It visits no others. */
export const readyFor = (
  mail: Mail,
  isWanted: (shard: string) => boolean,
  entities: ReadonlyArray<string> | null,
): Iterable<Message> => {
  const ofShard = (shard: string) => Table.range(mail.messages, { index: "ready", prefix: [shard] })
  const ofEntity = (entity: string) =>
    Iterable.takeWhile(Table.range(mail.messages, { index: "inbox", prefix: [entity] }), ({ shard }) => isWanted(shard))
  if (entities !== null) return inOrder(Array.from(new Set(entities), ofEntity))
  return inOrder(Array.from(shardsOf(mail)).filter(isWanted).map(ofShard))
}

/** The messages that have waited for this date, or whose claim has ended by then. */
export const dueAt = ({ messages }: Mail, dateMs: number): Iterable<Message> =>
  Table.range(messages, { index: "later", lte: dateMs })

const amend = (mail: Mail, messages: Iterable<Message>, change: Partial<Message>): Mail => ({
  ...mail,
  messages: Table.setMany(mail.messages, Iterable.map(messages, (message) => ({ ...message, ...change }))),
})

/** Makes a portion of the due messages ready, whichever runner they are for. */
const wake = (mail: Mail, dateMs: number): Mail =>
  amend(mail, sweep(dueAt(mail, dateMs)), { claimedUntilMs: 0, isDue: true })

export const claim = (mail: Mail, messages: Iterable<Message>, dateMs: number): Mail =>
  amend(mail, messages, { claimedUntilMs: dateMs + claimMs })

/** Makes messages readable again. */
export const unclaim = (mail: Mail, messages: Iterable<Message>): Mail => amend(mail, messages, { claimedUntilMs: 0 })

/** The claimed messages of these shards and entities. */
export const claimedIn = (
  { messages }: Mail,
  shards: ReadonlyArray<string>,
  entities: ReadonlyArray<Address> = [],
): Iterable<Message> =>
  Iterable.flatMap(
    [
      ...shards.map((shard) => [shard] as const),
      ...entities.map(({ entityId, entityType, shard }) => [shard, entityType, entityId] as const),
    ],
    (prefix) => Table.range(messages, { index: "claimed", prefix }),
  )

// ---------------------------------------------------------------------------------------------------------------------
// The handlers.

/** The first rows that fit on a page, and at least one. `last` is the last of them if more rows follow. */
const pageOf = <Row>(
  all: Iterable<Row>,
  lengthOf: (row: Row) => number,
): { readonly rows: ReadonlyArray<Row>; readonly last: Row | undefined } => {
  const rows: Array<Row> = []
  let length = 0
  for (const row of all) {
    if (rows.length === maxRowsPerCall || length >= maxPageLength) return { rows, last: rows.at(-1) }
    rows.push(row)
    length += lengthOf(row)
  }
  return { rows, last: undefined }
}

export const deliveryOf = (mail: Mail, message: Message): Omit<Delivery, "order"> => ({
  json: message.json,
  lastReply: lastReplyOf(mail, message)?.json ?? null,
})

/** A page of messages, and their deliveries. */
const deliveriesOf = (mail: Mail, messages: Iterable<Message>) => {
  const { last, rows } = pageOf(messages, (one) => one.json.length + (lastReplyOf(mail, one)?.json.length ?? 0))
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
    const withSameId = kind._tag === "Request" ? requestOf(state.mail, requestId) : undefined
    if (withSameId !== undefined && withSameId.json !== json) return yield* new RequestIdTaken({ requestId })
    const original = originalOf(state.mail, envelope)
    if (original === undefined) return [{ ...state, mail: save(state.mail, envelope) }, null]
    return [state, { originalId: original.requestId, lastReply: deliveryOf(state.mail, original).lastReply }]
  },
  *Answer(state, { process, replies }, { dateMs }) {
    let { mail } = state
    for (const reply of replies) {
      const request = requestOf(mail, reply.requestId)
      if (request === undefined || lastReplyOf(mail, request)?.id === reply.id) continue
      if (isFenced(state.locks, request.shard, process)) return yield* new ShardLost({ shard: request.shard })
      if (request.endedAtMs !== null) return yield* new AlreadyAnswered({ requestId: reply.requestId })
      // Entries without a date follow older rules.
      if (dateMs !== undefined) mail = dropAcknowledgement(mail, reply.requestId)
      mail = saveReply(mail, request, reply)
    }
    return [{ ...state, mail }, undefined]
  },
  *Rewind(state, asked) {
    const [mail, hasMore] = reopen(state.mail, asked, maxRowsPerCall)
    return [{ ...state, mail }, { hasMore }]
  },
  *Deliver(state, asked, { dateMs = asked.nowMs }) {
    const mail = wake(state.mail, dateMs)
    // A cron job that ran early by the clock of its runner would schedule the same run again, and stop.
    const ready = Iterable.filter(
      readyFor(mail, isOpenTo(state, asked), asked.entities),
      ({ deliverAtMs }) => deliverAtMs <= asked.nowMs,
    )
    const { last, messages, rows } = deliveriesOf(mail, Iterable.take(ready, asked.limit))
    const hasMore = last !== undefined || !Iterable.isEmpty(dueAt(mail, dateMs))
    return [{ ...state, mail: claim(mail, messages, dateMs) }, { rows, hasMore }]
  },
  *Unclaim(state, { entities, shards }) {
    const claimed = sweep(claimedIn(state.mail, shards, entities))
    return [{ ...state, mail: unclaim(state.mail, claimed) }, { hasMore: claimed.length === maxRowsPerCall }]
  },
  *UnclaimRequests(state, { requestIds }) {
    return [{ ...state, mail: unclaim(state.mail, requestsOf(state.mail, requestIds)) }, undefined]
  },
  *RequestId(state, { primaryKey }) {
    return [state, Option.getOrUndefined(Table.getBy(state.mail.messages, "primaryKey", primaryKey))?.requestId ?? null]
  },
  *ReadPending(state, { after, nowMs, requestIds }) {
    const pending = pendingRequestsOf(state.mail, requestIds, nowMs).filter(({ order }) =>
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
      requestsOf(state.mail, requestIds.toSorted()),
      (request) => repliesOf(state.mail, request, which, after ?? undefined),
    )
    const { last, rows } = pageOf(replies, ({ json }) => json.length)
    const next = last === undefined ? null : Table.keyOf(state.mail.replies, last)
    return [state, { rows: rows.map(({ json }) => json), next }]
  },
}
