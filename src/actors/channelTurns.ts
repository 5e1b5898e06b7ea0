/**
 * How senders take turns on the way to another partition.
 *
 * A channel keeps its order, so a sender that has filled one keeps its further messages in their lanes. And each call of a
 * courier takes letters from all channels, so none waits for the backlog of another.
 *
 * @module
 */
import { Iterable, Number, Option } from "effect"
import { knobs } from "../internal/knobs.ts"
import type { Range } from "../model/Partition.ts"
import * as Table from "../model/Table.ts"
import type { Channel, Letter } from "../partitions/letters.ts"
import { type Channels, channelsOf, isOutgoing, keyOf } from "./Channels.ts"
import * as limits from "./limits.ts"
import * as Outbox from "./Outbox.ts"

type Letters = Channels["letters"]

/** The start of the sender's key. Only the first piece of a message has it, and parsing all of that would take long. */
const senderIn = (text: string): string | undefined => /^\{"actor":"((?:[^"\\]|\\.){0,512})/.exec(text)?.[1]

/** The senders of the last letters in a channel. */
const latestSenders = (letters: Letters, channel: Channel, count: number): Iterable<string | undefined> =>
  Iterable.map(
    Iterable.take(Table.range(letters, { prefix: keyOf(channel), reverse: true }), count),
    ({ text }) => senderIn(text),
  )

/** The longest pause of a message whose sender has had its share of a channel; `undefined` if it may enter. */
export const pauseMsOf = (channels: Channels, channel: Channel, entry: Outbox.Entry): number | undefined => {
  const { burst, burstPauseMs } = limits
  const [letters, outbox] = [Table.unlocked(channels.letters), Table.unlocked(channels.outbox)]
  const count = Table.count(letters, { prefix: keyOf(channel) })
  if (count < burst.letters && count * Outbox.weightOf(entry) < burst.weight) return undefined
  if (Outbox.lengthOfLane(outbox, entry) > burst.length) return burstPauseMs.minimum
  const own = senderIn(JSON.stringify({ actor: entry.actor }))
  const isRecent = count > burst.length &&
    Iterable.some(latestSenders(letters, channel, burst.senders), (sender) => sender === own)
  if (!isRecent) return undefined
  return Number.clamp(limits.pausePerLaneMs * Table.count(outbox, { prefix: [entry.actor, "message"] }), burstPauseMs)
}

/** Takes one item from each in turn. */
function* interleaved<A>(all: ReadonlyArray<Iterable<A>>): Generator<A> {
  const turns = all.map((items) => items[Symbol.iterator]())
  for (const items of turns) {
    const next = items.next()
    if (next.done === true) continue
    yield next.value
    turns.push(items)
  }
}

function* behind(letters: Letters, { number, source, target }: Letter): Generator<Letter> {
  for (let next; Option.isSome(next = Table.get(letters, [target, source, ++number]));) yield next.value
}

/** Whether the last message of a channel waits behind that of another sender. */
const isShared = (letters: Letters, first: Letter): boolean =>
  Iterable.some(latestSenders(letters, first, 1), (sender) => sender !== senderIn(first.text))

/** The first letter of each channel, and then the others. Shared channels get half of those, however few they are. */
function* inTurns(letters: Letters, range: Range, after: Channel | null): Generator<Letter> {
  const firsts: Array<Letter> = []
  for (let first; Option.isSome(first = Table.first(letters, channelsOf(range, after))); after = first.value) {
    if (!isOutgoing(first.value)) continue
    yield first.value
    firsts.push(first.value)
  }
  const groups = Map.groupBy(firsts, (first) => isShared(letters, first)).values()
  yield* interleaved(Array.from(groups, (group) => interleaved(group.map((first) => behind(letters, first)))))
}

/** The next letters for a range of buckets, as many as fit into a call. They are sorted by channel. */
export const waiting = (
  { letters }: Channels,
  range: Range,
  after: Channel | null,
  limit: number,
): ReadonlyArray<Letter> => {
  let length = 0
  const fits = ({ text }: Letter) => (length += text.length) <= 2 * knobs.maxLetterLength
  const taken = Array.from(Iterable.takeWhile(Iterable.take(inTurns(letters, range, after), limit), fits))
  return taken.sort((a, b) => a.target - b.target || a.source - b.source)
}
