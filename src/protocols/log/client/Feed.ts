/**
 * The state of the log at one node, collected from its events: the decided slots that it still holds, the snapshot that
 * covers the slots before, the leader, and the nodes that copy from it.
 *
 * @module
 */
import { Clock, Effect, Option, type Schema, Stream } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import { rest } from "../../../internal/time/rest.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import * as JsonText from "../../../model/JsonText.ts"
import * as Log from "../../../model/Log.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Slot from "../../../model/Slot.ts"
import { maxPartLength } from "../../limits.ts"
import {
  Compacted,
  type Decided,
  type DecidedSlot,
  type LogStatus,
  type Snapshot,
  type Take,
} from "../../ReplicatedLogService.ts"
import { Signal } from "../../Signal.ts"

type Commands = ReadonlyArray<Schema.Json>

/** How long a reader with a backlog may keep the node busy before it must rest. */
const busyMs = 10

/** Keeps what a node has reported, and streams it to readers of any speed. */
export class Feed<in out E> {
  private slots: Log.Log<Commands> = Log.empty()
  private latest: Option.Option<Snapshot> = Option.none()
  private isBegun = false
  private readonly more = new Signal<E>()
  private readonly changed = new Signal<E>()
  private current: Option.Option<NodeId> = Option.none()
  private leadership = ""
  private isVoter = true

  get leader(): Option.Option<NodeId> {
    return this.current
  }

  /** All slots below this one are known to be decided. */
  get decidedEnd(): Slot.Slot {
    return Slot.advance(zero, Log.endIndex(this.slots))
  }

  /** Notes the leader and its leadership, as the protocol names it. */
  lead(leader: Option.Option<NodeId>, leadership: string): void {
    this.leadership = leadership
    if (Option.getOrNull(leader) === Option.getOrNull(this.current)) return
    this.current = leader
    this.changed.notify()
  }

  /** Notes whether the node may vote. */
  vote(votes: boolean): void {
    this.isVoter = votes
  }

  /** The node has this snapshot, and reports slots from `first` on. Called first of all, and for every new snapshot. */
  begin(first: Slot.Slot, snapshot: Option.Option<Snapshot>): void {
    this.isBegun = true
    this.latest = snapshot
    this.slots = Log.dropBefore(this.slots, first)
    this.more.notify()
  }

  /** Adds the next decided slot. A replica that has restarted reports known slots again; these change nothing. */
  decide(slot: Slot.Slot, commands: Commands): void {
    // The replica has sent and stored these commands by now.
    for (const command of commands) JsonText.release(command)
    const end = Log.endIndex(this.slots)
    if (slot < end) return
    if (slot > end) violated(`slot ${slot} is reported as decided before slot ${end}`)
    this.slots = Log.append(this.slots, commands)
    this.more.notify()
  }

  /** Makes all streams fail after they have delivered everything known. */
  fail(error: E): void {
    this.more.fail(error)
    this.changed.fail(error)
  }

  /** The decided commands from a slot on, and those to come. */
  decided(from: Slot.Slot): Stream.Stream<Decided<Schema.Json>, E | Compacted> {
    return this.pages(from, placed)
  }

  /** The decided slots from one on, and those to come. */
  decidedSlots(from: Slot.Slot): Stream.Stream<DecidedSlot<Schema.Json>, E | Compacted> {
    return this.pages(from, numbered)
  }

  /** Gives `take` the decided slots from one on, and those to come. */
  follow(from: Slot.Slot, take: Take): Effect.Effect<never, E | Compacted> {
    const deliver = Clock.clockWith((clock) => this.deliver(from, take, clock))
    return Effect.flatMap(deliver, (next) => Effect.andThen(rest, this.follow(next, take)))
  }

  /** Gives `take` slots until a backlog has kept it busy for too long. Returns the next slot. */
  private deliver(from: Slot.Slot, take: Take, clock: Clock.Clock): Effect.Effect<Slot.Slot, E | Compacted> {
    return Effect.withFiber(({ currentDispatcher }) =>
      Effect.callback((resume) => {
        let next = from
        let isOver = false
        let stopWaiting = () => {}
        let restAtMs: number | undefined
        /** Later in the same turn, so that the replica can first send its messages to nodes that wait for them. */
        const readSoon = () => currentDispatcher.scheduleTask(read, 0)
        const pause = () => {
          const nowMs = monotonicMs(clock)
          restAtMs ??= nowMs + busyMs
          return nowMs < restAtMs ? readSoon() : resume(Effect.succeed(next))
        }
        const read = () => {
          try {
            while (!isOver && next < Log.endIndex(this.slots)) {
              const slot = next
              const commands = Log.get(this.slots, slot)
              if (commands === undefined) return resume(Effect.fail(this.compacted))
              next = Slot.advance(slot)
              if (!take({ slot, commands })) return pause()
            }
          } catch (defect) {
            return resume(Effect.die(defect))
          }
          restAtMs = undefined
          if (!isOver) stopWaiting = this.more.once((failure) => failure === undefined ? readSoon() : resume(failure))
        }
        read()
        return Effect.sync(() => {
          isOver = true
          stopWaiting()
        })
      })
    )
  }

  private pages<A>(
    from: Slot.Slot,
    told: (first: Slot.Slot, page: ReadonlyArray<Commands>) => ReadonlyArray<A>,
  ): Stream.Stream<A, E | Compacted> {
    return Stream.paginate(
      from,
      (slot) =>
        Effect.flatMap(this.more.until(() => slot < Log.endIndex(this.slots)), () => {
          if (slot < Log.firstIndex(this.slots)) return Effect.fail(this.compacted)
          const page = Log.slice(this.slots, slot, slot + knobs.pageSlots)
          return Effect.succeed([told(slot, page), Option.some(Slot.advance(slot, page.length))])
        }),
    )
  }

  /** The current leader, and then each change. A slow reader gets only the latest. */
  get leaderChanges(): Stream.Stream<Option.Option<NodeId>, E> {
    return this.changed.changesOf(() => this.current)
  }

  /** The latest snapshot. Waits until the node has reported for the first time. */
  get snapshot(): Effect.Effect<Option.Option<Snapshot>, E> {
    return Effect.map(this.more.until(() => this.isBegun), () => this.latest)
  }

  /** Waits for a snapshot of all slots below `end`. */
  kept(end: Slot.Slot): Effect.Effect<void, E> {
    return this.more.until(() => this.snapshotEnd >= end)
  }

  /** The state of the log at this node, for its operator. */
  get status(): LogStatus {
    return {
      leader: this.current,
      reign: this.leadership,
      first: Slot.advance(zero, Log.firstIndex(this.slots)),
      decided: this.decidedEnd,
      snapshotEnd: this.snapshotEnd,
      votes: this.isVoter,
    }
  }

  private get compacted(): Compacted {
    return new Compacted({ first: Slot.advance(zero, Log.firstIndex(this.slots)) })
  }

  private get snapshotEnd(): Slot.Slot {
    return Option.isSome(this.latest) ? this.latest.value.end : zero
  }
}

const zero = Slot.Slot.make(0)

const numbered = (from: Slot.Slot, page: ReadonlyArray<Commands>): ReadonlyArray<DecidedSlot<Schema.Json>> =>
  page.map((commands, offset) => ({ slot: Slot.advance(from, offset), commands }))

const placed = (from: Slot.Slot, page: ReadonlyArray<Commands>): ReadonlyArray<Decided<Schema.Json>> =>
  page.flatMap((commands, offset) => {
    const slot = Slot.advance(from, offset)
    return commands.map((command, index) => ({ slot, index, command }))
  })

// ---------------------------------------------------------------------------------------------------------------------
// The nodes that copy this node's snapshot, and then the slots after it.
//
// A new snapshot drops both, so their transfers would start over. It waits for them, but not for a node that has stopped making
// progress, and not once the log has grown by the length of the snapshot: that link is slower than the writes.

/** An answer of the replica, as its event `Served` reports it. */
export interface ServedEvent {
  readonly node: NodeId
  readonly first: Slot.Slot
  readonly received:
    | { readonly image: { readonly end: Slot.Slot; readonly length: number }; readonly length: number }
    | null
  readonly isLast: boolean
}

/** The clock and the limits of the wait. */
interface ReceiversOptions {
  readonly nowMs: () => number
  /** How often to check whether the transfers have ended. */
  readonly checkMs: number
  /** How long a node may make no progress. */
  readonly maxWaitMs: number
  readonly maxMessageLength: number
}

/** The length of a slot without its commands, roughly. */
const slotLength = 32

interface Receiver {
  /** The node's latest request, and the time at which it first made that request. */
  readonly served: ServedEvent
  readonly sinceMs: number
}

/** Follows the transfers that a replica serves. */
export class Receivers<in out E> {
  private readonly receivers = new Map<NodeId, Receiver>()
  /** The number of parts in the snapshot that was sent last. */
  private parts = 0
  private readonly feed: Feed<E>
  private readonly options: ReceiversOptions

  constructor(feed: Feed<E>, options: ReceiversOptions) {
    this.feed = feed
    this.options = options
  }

  /** Notes what the replica has sent. A node counts from its first part until it has been sent all slots. */
  note(served: ServedEvent): void {
    const { first, isLast, node, received } = served
    const last = this.receivers.get(node)?.served
    if (isLast) return void this.receivers.delete(node)
    if (received !== null) this.parts = received.image.length
    const isProgress = last === undefined ? received !== null : last.first !== first ||
      last.received?.length !== received?.length || last.received?.image.end !== received?.image.end
    if (isProgress) this.receivers.set(node, { served, sinceMs: this.options.nowMs() })
  }

  /** Waits until a snapshot may replace the slots below `end`. */
  letFinish(end: Slot.Slot): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (!this.need(end)) return Effect.void
      const finished = Effect.repeat(Effect.sleep(this.options.checkMs), { while: () => this.need(end) })
      return Effect.raceFirst(finished, this.outgrown(end))
    })
  }

  /** Whether a node that makes progress lacks slots below `end`. */
  private need(end: Slot.Slot): boolean {
    const oldestMs = this.options.nowMs() - this.options.maxWaitMs
    return this.receivers.values().some(({ served, sinceMs }) => served.first < end && sinceMs > oldestMs)
  }

  /** Waits until the slots from `end` on are longer than the snapshot and one message, or can no longer be read. */
  private outgrown(end: Slot.Slot): Effect.Effect<void> {
    const maxLength = this.parts * maxPartLength + this.options.maxMessageLength
    return this.feed.decidedSlots(end).pipe(
      Stream.scan(() => 0, (length, { commands }) => length + slotLength + JsonLength.ofAll(commands)),
      Stream.takeWhile((length) => length <= maxLength),
      Stream.runDrain,
      Effect.ignore,
    )
  }
}
