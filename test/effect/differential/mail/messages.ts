/** Calls of a `MessageStorage`. */
import { Clock, Context, DateTime, Effect, Exit, Option, PrimaryKey, Schema } from "effect"
import {
  DeliverAt,
  EntityAddress,
  EntityId,
  EntityType,
  Envelope,
  MachineId,
  Message,
  MessageStorage,
  Reply,
  ShardId,
  Snowflake,
} from "effect/cluster"
import { Headers } from "effect/http"
import { Rpc } from "effect/rpc"
import { type Calls, type Pass, type Pick, play } from "./Script.ts"

const Do = Rpc.make("Do", { payload: { text: Schema.String }, success: Schema.String, stream: true })

const shardOf = (id: number) => ShardId.make("default", id)
export const addressOf = (type: string, id: string, shard: number) =>
  EntityAddress.make({ entityType: EntityType.make(type), entityId: EntityId.make(id), shardId: shardOf(shard) })

/** The date in an id. Each id is a millisecond younger than the one before. */
const dateMsOf = (count: number) => Snowflake.constEpochMillis + count
export const idOf = (count: number) =>
  Snowflake.make({ machineId: MachineId.make(0), sequence: 0, timestamp: dateMsOf(count) })
const countOf = (id: string | bigint) => Snowflake.timestamp(Snowflake.Snowflake(id)) - dateMsOf(0)

export const requestOf = (
  count: number,
  address: EntityAddress.EntityAddress,
  { atMs, key, text = `"${count}` }: { readonly text?: string; readonly key?: string; readonly atMs?: number } = {},
) =>
  new Message.OutgoingRequest<typeof Do>({
    envelope: Envelope.makeRequest<typeof Do>({
      requestId: idOf(count),
      address,
      tag: "Do",
      headers: Headers.empty,
      payload: {
        text,
        ...key !== undefined && { [PrimaryKey.symbol]: () => key },
        ...atMs !== undefined && { [DeliverAt.symbol]: () => DateTime.makeUnsafe(atMs) },
      },
    }),
    rpc: Do,
    context: Context.empty(),
    annotations: Context.empty(),
    lastReceivedReply: Option.none(),
    respond: () => Effect.void,
  })

const withContext = (reply: Reply.Reply<typeof Do>) =>
  new Reply.ReplyWithContext<typeof Do>({ reply, rpc: Do, context: Context.empty() })
export const chunkOf = (count: number, requestId: Snowflake.Snowflake, sequence: number, text = `"${count}`) =>
  withContext(new Reply.Chunk<typeof Do>({ id: idOf(count), requestId, sequence, values: [text] }))
export const exitOf = (count: number, requestId: Snowflake.Snowflake) =>
  withContext(new Reply.WithExit<typeof Do>({ id: idOf(count), requestId, exit: Exit.void }))

const addresses = [addressOf("A", "1", 1), addressOf("A", "11", 2), addressOf("A1", "1", 1)] as const
const some = <A>(pick: Pick, all: ReadonlyArray<A>) => all.filter(() => pick([true, true, false]))

const replyText = (reply: { readonly _tag: string; readonly id: string | bigint }) =>
  `${reply._tag} ${countOf(reply.id)}`
const messageText = (message: Message.Incoming<Rpc.Any>) =>
  message._tag === "IncomingRequest"
    ? [
      countOf(message.envelope.requestId),
      message.envelope.payload,
      Option.getOrNull(Option.map(message.lastSentReply, replyText)),
    ]
    : `${message.envelope._tag} of ${countOf(message.envelope.requestId)}`

/** What a runner and a caller know of a request. */
interface Known {
  readonly message: ReturnType<typeof requestOf>
  readonly id: Snowflake.Snowflake
  chunks: number
  unacknowledged?: Snowflake.Snowflake | undefined
  exit?: Snowflake.Snowflake | undefined
  isInterrupted?: boolean
}

type Storage = MessageStorage.MessageStorage["Service"]

/** The calls that save. They keep to Effect's protocol: one chunk at a time, and nothing after an exit. */
const saving = (storage: Storage, known: Array<Known>, next: () => number) => {
  const on =
    (is: (one: Known) => boolean, call: (one: Known, pick: Pick) => Effect.Effect<void, unknown>) => (pick: Pick) => {
      const one = pick(known.filter(is))
      return one === undefined ? Effect.void : Effect.as(call(one, pick), countOf(one.id))
    }
  const steer = (envelope: Envelope.AckChunk | Envelope.Interrupt) =>
    storage.saveEnvelope(new Message.OutgoingEnvelope({ envelope, rpc: Do }))
  const about = ({ id, message }: Known) => ({ id: idOf(next()), requestId: id, address: message.envelope.address })
  const isIdle = ({ exit, isInterrupted, unacknowledged }: Known) => !exit && !unacknowledged && !isInterrupted
  return {
    request: Effect.fnUntraced(function* (pick) {
      const [count, key, delayMs] = [next(), pick([undefined, "x", "y"]), pick([0, 0, 1000])]
      const atMs = (yield* Clock.currentTimeMillis) + delayMs
      const message = requestOf(count, pick(addresses), { ...key && { key }, ...delayMs > 0 && { atMs } })
      const saved = yield* storage.saveRequest(message)
      if (saved._tag === "Success") known.push({ message, id: idOf(count), chunks: 0 })
      return saved._tag === "Success"
        ? [count, `${message.envelope.address}`, delayMs]
        : [countOf(saved.originalId), Option.getOrNull(Option.map(saved.lastReceivedReply, replyText))]
    }),
    chunk: on(isIdle, (one) => {
      const chunk = chunkOf(next(), one.id, one.chunks++)
      one.unacknowledged = chunk.reply.id
      return storage.saveReply(chunk)
    }),
    acknowledge: on(({ unacknowledged }) => unacknowledged !== undefined, (one) => {
      const replyId = Snowflake.Snowflake(`${one.unacknowledged}`)
      one.unacknowledged = undefined
      return steer(new Envelope.AckChunk({ ...about(one), replyId }))
    }),
    interrupt: on(isIdle, (one) => {
      one.isInterrupted = true
      return steer(new Envelope.Interrupt(about(one)))
    }),
    exit: on(({ exit, unacknowledged }) => !exit && !unacknowledged, (one) => {
      const exit = exitOf(next(), one.id)
      one.exit = exit.reply.id
      return storage.saveReply(exit)
    }),
    reopen: on(({ chunks }) => chunks === 0, (one, pick) => {
      const expectedReplyId = pick([undefined, one.exit, idOf(0)])
      if (expectedReplyId !== idOf(0)) Object.assign(one, { exit: undefined, isInterrupted: false })
      return storage.clearReplies(one.id, { expectedReplyId })
    }),
  } satisfies Calls<string>
}

/** Effect's two stores differ in streams, interrupts and some orders. With `isForSql`, the script covers those too. */
export const messagesScript = Effect.fnUntraced(function* (seed: number, pass: Pass, isForSql: boolean) {
  const storage = yield* MessageStorage.MessageStorage
  const known: Array<Known> = []
  let count = 0
  const shardsOf = (pick: Pick) => some(pick, [shardOf(1), shardOf(2)])
  const latest = (pick: Pick) => some(pick, known.slice(-8))
  const idsOf = (pick: Pick) => latest(pick).map(({ id }) => id)
  const byRequest = (replies: ReadonlyArray<Reply.Encoded | Reply.Reply<typeof Do>>) =>
    replies.toSorted((a, b) => countOf(a.requestId) - countOf(b.requestId)).map(replyText)
  const calls = {
    ...saving(storage, known, () => ++count),
    read: (pick) => {
      const options = { limit: pick([undefined, 1, 3]), addresses: pick([undefined, some(pick, addresses)]) }
      return Effect.map(storage.unprocessedMessages(shardsOf(pick), options), (all) => all.map(messageText))
    },
    readById: (pick) =>
      Effect.map(
        storage.unprocessedMessagesById(idsOf(pick)),
        (all) => isForSql ? all.map(messageText) : all.map(messageText).sort(),
      ),
    replies: (pick) => Effect.map(storage.repliesFor(latest(pick).map(({ message }) => message)), byRequest),
    allReplies: (pick) => Effect.map(storage.repliesForUnfiltered(idsOf(pick)), byRequest),
    requests: (pick) =>
      Effect.map(
        storage.requestsForAddress({ address: pick(addresses), tag: pick(["Do", "Do", "D"]) }),
        (all) => all.map(({ requestId }) => countOf(requestId)).sort(),
      ),
    byKey: (pick) =>
      Effect.map(
        storage.requestIdForPrimaryKey({ address: pick(addresses), tag: "Do", id: pick(["x", "y"]) }),
        (id) => Option.getOrNull(Option.map(id, countOf)),
      ),
    reset: (pick) =>
      Effect.as(
        pick([
          storage.resetShards(shardsOf(pick)),
          storage.resetAddresses(some(pick, addresses)),
          storage.resetRequests(idsOf(pick)),
        ]),
        null,
      ),
    remove: (pick) => {
      const ended = {
        entityType: "A",
        completedBefore: dateMsOf(count - pick([-1, 10])),
        limit: pick([isForSql ? 1 : 99, 99]),
      }
      return pick([true, false, false])
        ? Effect.as(storage.clearAddress(pick(addresses)), null)
        : storage.deleteProcessed(ended)
    },
    wait: () => Effect.as(pass(1100), null),
  } satisfies Calls<string>
  const often = ["request", "request", "read", "read", "exit"] as const
  const rare = ["reopen", "readById", "replies", "allReplies", "requests", "byKey", "reset", "remove", "wait"] as const
  const streams = isForSql ? ["chunk", "chunk", "acknowledge", "acknowledge", "interrupt"] as const : []
  return yield* play(calls, [...often, ...rare, ...streams], seed)
})
