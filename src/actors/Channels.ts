/**
 * The two ends of the channels between partitions, for the messages that one type of actor sends.
 *
 * A message leaves its lane and becomes a letter in one write set. At the other end, it is counted and joins a lane there in
 * one write set. So it arrives once and in order, and a handler that dies holds up only that lane. Counters never expire.
 *
 * @module
 */
import { Array as Arr, Iterable, Option, Schema } from "effect"
import { cut } from "../internal/cut.ts"
import { invariant, violated } from "../internal/invariant.ts"
import { knobs } from "../internal/knobs.ts"
import { buckets, contains, type Range } from "../model/Partition.ts"
import * as Table from "../model/Table.ts"
import { open } from "../model/table/opening.ts"
import {
  type Channel,
  type Correction,
  Counter,
  type Held,
  type Hold,
  Letter,
  Receipt,
  type Sent,
} from "../partitions/letters.ts"
import * as Holds from "./holds.ts"
import * as limits from "./limits.ts"
import type { Now } from "./Now.ts"
import * as Outbox from "./Outbox.ts"

export const keyOf = ({ source, target }: Channel) => [target, source] as const

export const tables = {
  letters: Table.schema(Letter, {
    key: ({ number, source, target }) => [target, source, number] as const,
    weight: ({ text }) => limits.entryWeight + text.length,
    protected: true,
  }),
  sent: Table.schema(Receipt, {
    key: keyOf,
    indexes: { held: ({ holds, source, target }) => holds && [target, source] as const },
    protected: true,
  }),
  /** `partial` holds the pieces of a long message that have come, apart from those that are shelved. */
  received: Table.schema(Schema.Struct({ ...Counter.fields, partial: Schema.String }), { key: keyOf, protected: true }),
}

/** The channels, and the lanes that they lead to. */
export type Channels = { readonly [Name in keyof typeof tables]: typeof tables[Name]["Type"] } & {
  readonly outbox: Outbox.Outbox
}

/** See `shelfOf` for the others. */
export const isOutgoing = ({ source, target }: Letter): boolean => source !== target

const decodeEntry = Schema.decodeSync(Schema.fromJsonString(Outbox.Entry))

/**
 * Beyond the common room, each channel has a window, so a partition that is down holds up no other. The windows of all buckets add
 * up to another common room. A table cannot weigh a range, so we assume that each waiting letter is as large as this message.
 */
export const hasRoom = ({ letters }: Channels, { source, target }: Channel, entry: Outbox.Entry): boolean => {
  const share = Table.weight(Table.unlocked(letters)) / knobs.outboxWeight
  if (share < 1) return true
  // One channel that is stuck can bring the share to 1, and must not close its bucket to the others.
  const prefix = share < 1.5 ? [target, source] as const : [target] as const
  const window = share < limits.maxFillForWindows ? knobs.outboxWeight / buckets : 0
  return Table.count(Table.unlocked(letters), { prefix }) * Outbox.weightOf(entry) <= window
}

const sentSoFar = ({ sent }: Channels, channel: Channel): Receipt =>
  Option.getOrElse(Table.get(sent, keyOf(channel)), () => ({ ...channel, number: 0 }))

/** Why the receiver does not want a message now. */
export const refusalOf = (
  type: string,
  channels: Channels,
  channel: Channel,
  entry: Outbox.Entry,
): string | undefined => {
  const { holds } = sentSoFar(channels, channel)
  return holds && Holds.reasonFor(type, entry, holds)
}

/** Whether any channel has a hold. It takes no lock, and waits for no index. */
export const hasHolds = ({ sent }: Channels): boolean =>
  Table.size(Table.unlocked(sent)) > 0 && open(sent).isBuilt("held") &&
  Table.count(Table.unlocked(sent), { index: "held" }) > 0

/** Why the receiver wants no new message from a call. */
export const lackOf = (type: string, channels: Channels, channel: Channel, draft: Outbox.Draft): string | undefined => {
  const { holds } = sentSoFar({ ...channels, sent: Table.unlocked(channels.sent) }, channel)
  return holds && Holds.lackFor(type, draft, holds)
}

/** Moves the first message of a lane into a channel. */
export const post = (
  channels: Channels,
  channel: Channel,
  { fault, pauseMs: _pauseMs, tier: _tier, ...entry }: Outbox.Entry,
  now: Now,
): Channels => {
  invariant(
    entry.kind === "message" && channel.source !== channel.target,
    "a channel takes only messages that leave their bucket",
  )
  invariant(entry.dueMs !== null, "a message leaves its lane before its turn")
  const last = sentSoFar(channels, channel)
  // A split has moved the receiver of a stopped message. That must not cost its new neighbours a whole time limit.
  // The fault comes first, because older versions take any piece that begins with an object for the start of a message.
  const sent = fault?.allowance === "short" ? { fault, ...entry } : entry
  const pieces = Array.from(cut([JSON.stringify(sent)], knobs.maxLetterLength))
  const letters = pieces.map((text, at) => ({
    ...channel,
    number: last.number + at + 1,
    text,
    isLast: at === pieces.length - 1,
  }))
  return {
    ...channels,
    outbox: Outbox.remove(channels.outbox, entry, now),
    letters: Table.setMany(channels.letters, letters),
    sent: Table.set(channels.sent, { ...last, number: last.number + pieces.length }),
  }
}

/** The channels that lead to a range of buckets, after the given one. */
export const channelsOf = ({ from, to }: Range, after: Channel | null) => ({
  gte: after === null ? [from] as const : [after.target, after.source + 1] as const,
  lt: [to] as const,
})

const receivedOn = ({ received }: Channels, { source, target }: Channel) =>
  Option.getOrElse(Table.get(received, [target, source]), () => ({ source, target, number: 0, partial: "" }))

/**
 * Each piece writes all of `partial` again. So every few pieces, that text is *shelved*: it becomes a letter from the receiving
 * bucket to itself, which nobody carries, and which a split moves with the channel. Each channel has a range of numbers for those.
 */
const shelfOf = ({ source, target }: Channel) =>
  ({ gte: [target, target, (source + 1) * 2 ** 20], lt: [target, target, (source + 2) * 2 ** 20] }) as const

const maxPartialPieces = 8

const withoutShelf = (letters: Channels["letters"], channel: Channel): Channels["letters"] =>
  Table.removeMany(letters, [...Table.keys(letters, shelfOf(channel))])

const counted = (channels: Channels, { number, source, target }: Letter, partial: string): Channels => ({
  ...channels,
  received: Table.set(channels.received, { source, target, number, partial }),
})

const shelve = (channels: Channels, letter: Letter, text: string): Channels => {
  const shelf = shelfOf(letter)
  const [target, source, first] = shelf.gte
  const shelved = { source, target, number: first + Table.count(channels.letters, shelf), text, isLast: false }
  return { ...counted(channels, letter, ""), letters: Table.set(channels.letters, shelved) }
}

type Accepted = readonly [channels: Channels, holds: ReadonlyArray<Hold>]

/** The end of the channels that takes letters. */
export interface Recipient {
  /** The type of the senders. */
  readonly type: string
  /** Whether a message may enter the bucket to which its sender has routed it. */
  readonly expects: (entry: Outbox.Entry, bucket: number) => boolean
}

/** Puts a whole message into its lane. If it is not expected, or has no room there, its last letter does not count. */
const complete = (
  { expects, type }: Recipient,
  channels: Channels,
  letter: Letter,
  end: string,
  nowMs: number,
): Accepted => {
  const shelved = Array.from(Table.range(channels.letters, shelfOf(letter)), ({ text }) => text)
  const sent = decodeEntry(shelved.join("") + end)
  invariant(sent.kind === "message", "letters have brought something other than a message")
  if (!expects(sent, letter.target)) return [channels, []]
  const draft = { ...sent, lane: sent.lane + Outbox.received, bucket: letter.target }
  const kept = Holds.admit(type, channels.outbox, draft)
  if (kept === undefined) return [channels, []]
  return [{
    ...counted(channels, letter, ""),
    letters: shelved.length === 0 ? channels.letters : withoutShelf(channels.letters, letter),
    outbox: Outbox.append(channels.outbox, kept.draft, nowMs),
  }, kept.holds]
}

const acceptOne = (recipient: Recipient, channels: Channels, letter: Letter, { nowMs }: Now): Accepted => {
  const last = receivedOn(channels, letter)
  if (letter.number !== last.number + 1) return [channels, []]
  const text = last.partial + letter.text
  if (letter.isLast) return complete(recipient, channels, letter, text, nowMs)
  const isShort = text.length < maxPartialPieces * knobs.maxLetterLength
  return [isShort ? counted(channels, letter, text) : shelve(channels, letter, text), []]
}

const withHolds = ({ number, source, target }: Counter, holds: ReadonlyArray<Hold>): Receipt =>
  holds.length === 0
    ? { source, target, number }
    : { source, target, number, holds: Arr.dedupeWith(holds, Holds.isSame).slice(-limits.maxHoldsPerChannel) }

/** Takes the letters for its own buckets. Returns a receipt for each of their channels. */
export const accept = (
  recipient: Recipient,
  before: Channels,
  letters: ReadonlyArray<Letter>,
  own: Range,
  now: Now,
): readonly [Channels, ReadonlyArray<Receipt>] => {
  const owned = letters.filter(({ target }) => contains(own, target))
  const byChannel = Object.values(Arr.groupBy(owned, ({ source, target }) => `${source} ${target}`))
  return Arr.mapAccum(byChannel, before, (channels, letters) => {
    const [after, holds] = Arr.mapAccum(
      letters,
      channels,
      (channels, letter) => acceptOne(recipient, channels, letter, now),
    )
    return [after, withHolds(receivedOn(after, letters[0]), holds.flat())]
  })
}

const changeHolds = (
  sent: Channels["sent"],
  channel: Channel,
  change: (holds: ReadonlyArray<Hold>) => ReadonlyArray<Hold>,
): Channels["sent"] => Table.modify(sent, keyOf(channel), ({ holds = [], ...row }) => withHolds(row, change(holds)))

const addHolds = (sent: Channels["sent"], { holds, ...channel }: Receipt): Channels["sent"] =>
  holds === undefined ? sent : changeHolds(sent, channel, (earlier) => [...earlier, ...holds])

/** Removes holds that the receiver no longer needs. */
export const lift = (sent: Channels["sent"], over: Held): Channels["sent"] =>
  changeHolds(sent, over, Arr.differenceWith(Holds.isSame)(over.holds))

/** The next channels with holds that lead to a range of buckets, as many as fit into a call. */
export const held = ({ sent }: Channels, range: Range, after: Channel | null): ReadonlyArray<Held> => {
  const rows = Table.range(sent, { index: "held", ...channelsOf(range, after) })
  let length = 0
  return Array.from(Iterable.takeWhile(
    Iterable.map(
      rows,
      ({ holds = violated("a held channel has no holds"), source, target }) => ({ source, target, holds }),
    ),
    (row, at) => (length += JSON.stringify(row).length) <= limits.heldPageLength || at === 0,
  ))
}

/** Drops letters that have arrived. After a split, the other partition may have sent very many of them. */
export const drop = (channels: Channels, received: ReadonlyArray<Receipt>): Channels => {
  const keys = Iterable.flatMap(
    received,
    ({ number, source, target }) =>
      Table.keys(channels.letters, { prefix: [target, source], lte: [target, source, number] }),
  )
  return {
    ...channels,
    letters: Table.removeMany(channels.letters, [...Iterable.take(keys, knobs.lettersPerCall)]),
    sent: received.reduce(addHolds, channels.sent),
  }
}

/** The waiting letters of one message. Its first ones may have arrived, and been dropped. */
type Waiting =
  | { readonly _tag: "Whole"; readonly text: string }
  | { readonly _tag: "Rest"; readonly letters: number }

const parse = Schema.decodeOption(Schema.fromJsonString(Schema.Unknown))

/** Letters mark only the end of a message. But the JSON of an object without its start is never JSON itself. */
function* waitingIn(letters: Iterable<Letter>): Generator<Waiting> {
  const pieces: Array<string> = []
  for (const letter of letters) {
    pieces.push(letter.text)
    if (!letter.isLast) continue
    const text = pieces.join("")
    yield Option.isSome(parse(text)) ? { _tag: "Whole", text } : { _tag: "Rest", letters: pieces.length }
    pieces.length = 0
  }
}

/** The messages that wait in the channels, apart from those whose first pieces have left. */
export function* messagesIn({ letters }: Channels): Generator<Outbox.Entry> {
  for (const waiting of waitingIn(Iterable.filter(letters, isOutgoing))) {
    if (waiting._tag === "Whole") yield decodeEntry(waiting.text)
  }
}

/** How many messages `messagesIn` leaves out. Only their receivers have their first pieces. */
export const countHalfSent = ({ letters }: Channels): number =>
  Iterable.countBy(waitingIn(Iterable.filter(letters, isOutgoing)), ({ _tag }) => _tag === "Rest")

const sentOn = ({ letters }: Channels, { holds: _holds, ...counter }: Receipt): Sent => {
  const range = { prefix: keyOf(counter) }
  const dropped = counter.number - Table.count(letters, range)
  invariant(dropped >= 0, "a channel has more letters than it has sent")
  const [first] = waitingIn(Table.range(letters, range))
  return { ...counter, dropped, broken: first?._tag === "Rest" ? first.letters : 0 }
}

/** A partition's own ends of the channels that lead to a range of buckets. */
export const counters = (channels: Channels, { from, to }: Range, own: Range) => {
  const range = { gte: [from], lt: [to] } as const
  const [sent, received] = [[...Table.range(channels.sent, range)], [...Table.range(channels.received, range)]]
  return {
    sent: sent.filter(({ source }) => contains(own, source)).map((counter) => sentOn(channels, counter)),
    received: received.filter(({ target }) => contains(own, target)).map(({ partial: _, ...counter }) => counter),
  }
}

/** Each new counter is at the end of a message, so the pieces of an unfinished one go. */
export const realign = (channels: Channels, corrections: ReadonlyArray<Correction>): Channels => {
  const due = corrections.filter((one) => receivedOn(channels, one).number === one.was)
  const rows = due.map(({ was: _, ...counter }) => ({ ...counter, partial: "" }))
  return {
    ...channels,
    letters: due.reduce(withoutShelf, channels.letters),
    received: Table.setMany(channels.received, rows),
  }
}
