/**
 * Finds the messages that a runner may read, and keeps them from being read twice.
 *
 * @module
 */
import { Iterable, Option } from "effect"
import * as Table from "../../../model/Table.ts"
import { sweep } from "../rows.ts"
import type { Address, Mail, Message } from "./Mail.ts"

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

/** The shards that have ready messages. */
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
export const wake = (mail: Mail, dateMs: number): Mail =>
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
