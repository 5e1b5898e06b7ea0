/**
 * The history of a service's changes, for watches. Each call that changes something has an index, an epoch and topics.
 * The latest calls are retained.
 *
 * @module
 */
import CRC32 from "crc-32"
import { Exit, Predicate, Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { include, type Position, type Topics } from "../wire/watches.ts"
import { type Limits, maxEpochs } from "./limits.ts"
import type { Compiled, OnDefect } from "./service/Procedure.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Epochs distinguish histories that use the same indexes.
//
// A cluster whose disks have gone back to an earlier state gives the indexes after it to other changes. So each
// change has an epoch, which names one run of the replica that proposed it. No run spans two clusters. If two changes have the
// same index and the same epoch, then the histories are equal up to there. Kafka validates a consumer's offset by leader
// epochs in the same way (KIP-101, KIP-320).

/** An epoch, and the index of its first change. */
type EpochStart = readonly [from: number, epoch: number]

const EpochsImage: Schema.Codec<ReadonlyArray<EpochStart>, unknown> = Schema.Array(
  Schema.Tuple([Schema.Natural, Schema.Natural]),
)

class Epochs {
  private begun: ReadonlyArray<EpochStart>
  /** The latest run. */
  private origin: string | undefined

  constructor(image: ReadonlyArray<EpochStart> = []) {
    this.begun = image
  }

  /** Notes that this run proposes the changes from the index `next` on. */
  enter(origin: string, next: number): void {
    if (origin === this.origin) return
    this.origin = origin
    const epoch = CRC32.str(origin) >>> 0
    // An epoch in which nothing changed leaves no trace.
    const others = this.begun.filter(([from]) => from < next)
    this.begun = others.at(-1)?.[1] === epoch ? others : [...others, [next, epoch] as const].slice(-maxEpochs)
  }

  /** Notes that the next change has the index `to`, and not `from`. */
  skip([from, to]: Gap): void {
    this.begun = this.begun.map(([first, epoch]) => [first === from ? to : first, epoch])
  }

  /** The epoch of an index; `undefined` if unknown. */
  at(index: number): number | undefined {
    return this.begun.findLast(([from]) => from <= index)?.[1]
  }

  get image(): ReadonlyArray<EpochStart> {
    return this.begun
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The topics of changes.

/** Roughly how many UTF-16 units a topic takes besides its name. */
const overhead = 64

/**
 * The latest index of each topic, for the topics that changed last.
 *
 * The topics are kept in two generations. When the newer one is full, the older one is dropped as a whole, which costs
 * nothing. Deleting the oldest entries of a Map one by one would become slower and slower.
 */
class LatestByTopic {
  /** All topics that changed at this index or later are known. */
  since: number
  private newerSince: number
  private newer = new Map<string, number>()
  private older: ReadonlyMap<string, number> = new Map()
  /** The length of the newer generation, in UTF-16 units. */
  private length = 0

  constructor(next: number) {
    this.since = next
    this.newerSince = next
  }

  /** The latest index of a topic. If that is unknown, this is `since - 1`, an upper bound. */
  of(topic: string): number {
    return this.newer.get(topic) ?? this.older.get(topic) ?? this.since - 1
  }

  /**
   * Notes that a topic changes, and returns its previous index as `of` does. Both generations together take at most
   * `maxLength` UTF-16 units.
   */
  replace(topic: string, index: number, maxLength: number): number {
    const known = this.newer.get(topic)
    this.newer.set(topic, index)
    if (known !== undefined) return known
    const before = this.older.get(topic) ?? this.since - 1
    this.length += topic.length + overhead
    if (2 * this.length > maxLength) this.rotate(index + 1)
    return before
  }

  /** Forgets everything, because the topics of this index are unknown. */
  forget(index: number): void {
    this.since = index + 1
    this.newerSince = index + 1
    if (this.newer.size + this.older.size === 0) return
    this.newer = new Map()
    this.older = new Map()
    this.length = 0
  }

  /** Whether the latest change of any of these topics is within these bounds. */
  isAnyWithin(topics: Topics, from: number, to: number): boolean {
    for (const generation of [this.older, this.newer]) {
      for (const [topic, index] of generation) if (index >= from && index < to && include(topics, topic)) return true
    }
    return false
  }

  /** The newer generation becomes the older one. */
  private rotate(next: number): void {
    this.older = this.newer
    this.since = this.newerSince
    this.newer = new Map()
    this.newerSince = next
    this.length = 0
  }
}

/** The topics of each change of a call. The list is empty if they are unknown. */
type TopicsOfChanges = ReadonlyArray<ReadonlyArray<string>>

/** Finds the topics of changes, given as the service's own values or as JSON. */
export interface TopicFinder {
  readonly of: (changes: ReadonlyArray<unknown>) => TopicsOfChanges
  readonly ofJson: (changes: ReadonlyArray<Schema.Json>) => TopicsOfChanges
}

/** For a service without topics, or one that this node lacks. */
export const noTopics: TopicFinder = { of: () => [], ofJson: () => [] }

/**
 * Finds topics with the service's own function. If that function throws, the change concerns every watch. Replicas need
 * not agree on topics, so the bug does no further harm.
 */
export const makeTopicFinder = ({ change: codec, name, topics }: Compiled, onDefect: OnDefect): TopicFinder => {
  if (topics === undefined) return noTopics
  const of: TopicFinder["of"] = (changes) => {
    try {
      // Untyped code can return anything, and every follower would refuse the write set.
      return changes.map((change) => {
        const found = topics(change)
        return Array.isArray(found) && found.every(Predicate.isString) ? found : Array.from(found, String)
      })
    } catch (defect) {
      onDefect(`${name}, the topics of a change`, defect)
      return []
    }
  }
  return {
    of,
    ofJson: (changes) => {
      const decoded = changes.map((change) => codec.decode(change))
      return decoded.every(Exit.isSuccess) ? of(decoded.map(({ value }) => value)) : []
    },
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The history itself.

/** The changes of one call. */
export type Changes = ReadonlyArray<Schema.Json>

/** The indexes that a restore has skipped: from the first number on, and below the second. */
const Gap = Schema.Tuple([Schema.Natural, Schema.Natural])
type Gap = typeof Gap.Type

/**
 * The part of a snapshot for the changes of a service: the index of the first call kept, the changes of each call from there
 * on, and their epochs. Nodes that know only rules 0 neither write nor read the epochs.
 */
export const ChangesImage = Schema.Struct({
  first: Schema.Natural,
  kept: Schema.Array(Schema.Array(Schema.Json)),
  epochs: Schema.optional(EpochsImage),
  gaps: Schema.optionalKey(Schema.Array(Gap)),
})
export type ChangesImage = typeof ChangesImage.Type

/** The changes of one call that concern a watch, and the position of the watch after them. */
export interface Indexed extends Position {
  readonly changes: Changes
}

/** A topic of a change, linked to its previous change. */
export interface TopicLink {
  readonly topic: string
  /** The position of the change among those of its call. */
  readonly place: number
  /** The index of the topic's previous change, or an upper bound if that is unknown. */
  readonly before: number
}

interface Retained {
  readonly changes: Changes
  /** The topics of all changes; `undefined` if some are unknown. In that case the changes concern every watch. */
  readonly links: ReadonlyArray<TopicLink> | undefined
  /** As counted by `JsonLength`. */
  readonly length: number
}

/** The usual call, with one change about one topic. Each outlives many collections, so it is one object and not six. */
class Single implements Retained, TopicLink {
  readonly length: number
  readonly topic: string
  readonly place = 0
  readonly before: number
  private readonly change: Schema.Json

  constructor(change: Schema.Json, length: number, topic: string, before: number) {
    this.change = change
    this.length = length
    this.topic = topic
    this.before = before
  }

  get changes(): Changes {
    return [this.change]
  }

  get links(): ReadonlyArray<TopicLink> {
    return [this]
  }
}

const onlyOf = <A>(all: ReadonlyArray<A> | undefined): A | undefined => all?.length === 1 ? all[0] : undefined

/** A call that is not measured and linked yet. */
class Appended {
  readonly changes: Changes
  readonly limits: Limits
  readonly topics: TopicsOfChanges

  constructor(changes: Changes, limits: Limits, topics: TopicsOfChanges) {
    this.changes = changes
    this.limits = limits
    this.topics = topics
  }
}

/** The changes of a service, from index 1 on. The oldest are dropped when there are too many. */
export class ChangeHistory {
  private start: number
  /** In order. No two touch each other, and `start` is in none. */
  private gaps: ReadonlyArray<Gap>
  /** The calls after the kept ones. Measuring and linking them can wait until their answers have left. */
  private readonly appended: Array<Appended> = []
  /** The changes of the index `start` are at `head`. Everything before that has been dropped. */
  private retained: Array<Retained> = []
  private head = 0
  private length = 0
  private readonly latest: LatestByTopic
  private readonly epochs: Epochs

  constructor(topicFinder: TopicFinder, { epochs, first, gaps = [], kept }: ChangesImage = { first: 1, kept: [] }) {
    this.start = first
    this.gaps = gaps
    this.latest = new LatestByTopic(first)
    this.epochs = new Epochs(epochs)
    for (const changes of kept) this.retain(changes, topicFinder.ofJson(changes), Infinity)
  }

  /** The index of the first changes that are kept; the next index if none are kept. */
  get first(): number {
    this.catchUp()
    return this.start
  }

  /** The index of the next changes. */
  get next(): number {
    return this.advance(this.start, this.retained.length - this.head + this.appended.length)
  }

  /** Whether there has never been a change. */
  get isUnused(): boolean {
    return this.next === this.advance(0, 1)
  }

  /** The position of a watch that has received all changes. */
  get end(): Position {
    return this.at(this.next - 1)
  }

  /** The position of a watch that has received all changes up to an index. */
  at(index: number): Position {
    return { index, epoch: this.epochs.at(index) }
  }

  /** The topics of the changes at an index; `undefined` if unknown. */
  topicsAt(index: number): ReadonlyArray<TopicLink> | undefined {
    this.catchUp()
    return this.retained[this.placeOf(index)]?.links
  }

  /** Starts the epoch of a replica's run. */
  enter(origin: string): void {
    this.epochs.enter(origin, this.next)
  }

  /** Gives the next changes this index, unless theirs is higher. */
  skipTo(index: number): void {
    this.catchUp()
    const { gaps, next } = this
    if (index <= next) return
    const last = gaps.at(-1)
    this.gaps = last?.[1] === next ? gaps.with(-1, [last[0], index]) : [...gaps, [next, index]]
    this.epochs.skip([next, index])
    if (this.start === next) this.start = index
  }

  /** Adds the changes of a call. */
  append(changes: Changes, limits: Limits, topics: TopicsOfChanges): void {
    if (this.appended.push(new Appended(changes, limits, topics)) === knobs.maxAppended) this.catchUp()
  }

  /** Links the appended calls, and drops the oldest ones. Whatever depends on that does it first. */
  catchUp(): void {
    if (this.appended.length === 0) return
    for (const { changes, limits: { historyCalls, historyLength }, topics } of this.appended.splice(0)) {
      this.retain(changes, topics, historyLength)
      while (this.retained.length - this.head > historyCalls || this.length > historyLength) this.dropFirst()
    }
  }

  /** Whether this history contains a position. A position without an epoch is trusted. */
  has({ epoch, index }: Position): boolean {
    // The last index of a gap is the position of a watch that began right after the restore.
    if (this.gaps.some(([from, to]) => index >= from && index < to - 1)) return false
    const known = this.epochs.at(index)
    return index < this.next && (epoch === undefined || known === undefined || epoch === known)
  }

  /**
   * The changes about these topics from an index on, or all changes (`undefined`). Returns `undefined` if some of them may have
   * been dropped.
   */
  since(topics: Topics | undefined, index: number): ReadonlyArray<Indexed> | undefined {
    this.catchUp()
    const from = this.gaps.find(([first, end]) => index >= first && index < end)?.[1] ?? index
    const indexes = typeof topics === "string" && from >= this.latest.since
      ? this.indexesOf(topics, from)
      : this.indexesWithin(topics, from)
    return indexes?.map((index) => ({ ...this.at(index), changes: this.concerning(topics, index) }))
  }

  get image(): ChangesImage {
    this.catchUp()
    const epochs = this.epochs.image
    const kept = this.retained.slice(this.head).map(({ changes }) => changes)
    const { first, gaps } = this
    return { first, kept, ...epochs.length > 0 && { epochs }, ...gaps.length > 0 && { gaps } }
  }

  /** The index that comes so many calls after another. */
  private advance(index: number, calls: number): number {
    let later = index + calls
    for (const [from, to] of this.gaps) if (from > index && from <= later) later += to - from
    return later
  }

  /** Where the changes of an index are in `retained`. */
  private placeOf(index: number): number {
    let place = this.head + index - this.start
    for (const [from, to] of this.gaps) if (from > this.start && to <= index) place -= to - from
    return place
  }

  private retain(changes: Changes, topics: TopicsOfChanges, topicsLength: number): void {
    const length = JsonLength.of(changes)
    const areKnown = topics.length === changes.length
    if (!areKnown) this.latest.forget(this.next)
    const change = onlyOf(changes)
    const topic = onlyOf(onlyOf(topics))
    this.retained.push(
      change === undefined || topic === undefined
        ? { changes, links: areKnown ? this.link(topics, topicsLength) : undefined, length }
        : new Single(change, length, topic, this.latest.replace(topic, this.next, topicsLength)),
    )
    this.length += length
  }

  /** Links each topic of the next changes to its previous change. */
  private link(topics: TopicsOfChanges, topicsLength: number): ReadonlyArray<TopicLink> {
    const { latest, next } = this
    const links: Array<TopicLink> = []
    topics.forEach((about, place) => {
      for (const topic of about) links.push({ topic, place, before: latest.replace(topic, next, topicsLength) })
    })
    // An array that has grown has room for 17 elements, and thousands of them are kept.
    return links.slice()
  }

  /** Finds the indexes of one topic by following its links. The topics of all changes since `from` must be known. */
  private indexesOf(topic: string, from: number): ReadonlyArray<number> | undefined {
    const indexes: Array<number> = []
    let index = this.latest.of(topic)
    while (index >= from) {
      if (index < this.first) return undefined
      indexes.push(index)
      index = this.topicsAt(index)?.find((link) => link.topic === topic)?.before ??
        violated(`the changes at index ${index} lack the topic that leads to them`)
    }
    return indexes.reverse()
  }

  /** Finds the indexes of topics by looking at every call that is kept. */
  private indexesWithin(topics: Topics | undefined, from: number): ReadonlyArray<number> | undefined {
    const { first, latest, next } = this
    const isDropped = (index: number) => index >= from && index < first
    if (from < first && (topics === undefined || from < latest.since || latest.isAnyWithin(topics, from, first))) return
    const indexes: Array<number> = []
    for (let index = Math.max(from, first); index < next; index = this.advance(index, 1)) {
      const links = topics === undefined ? undefined : this.topicsAt(index)
      const own = links?.filter(({ topic }) => topics !== undefined && include(topics, topic))
      if (own?.length === 0) continue
      if (own?.some(({ before }) => isDropped(before)) === true) return
      indexes.push(index)
    }
    return indexes
  }

  private concerning(topics: Topics | undefined, index: number): Changes {
    const { changes, links } = this.retainedAt(index)
    if (topics === undefined || links === undefined || changes.length === 1) return changes
    return changes.filter((_, at) => links.some(({ place, topic }) => place === at && include(topics, topic)))
  }

  private retainedAt(index: number): Retained {
    return this.retained[this.placeOf(index)] ?? violated(`the changes at index ${index} are not retained`)
  }

  private dropFirst(): void {
    this.length -= this.retainedAt(this.start).length
    this.head++
    this.start = this.advance(this.start, 1)
    if (2 * this.head < this.retained.length) return
    this.retained = this.retained.slice(this.head)
    this.head = 0
  }
}
