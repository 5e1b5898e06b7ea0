/**
 * The nodes that copy this node's snapshot, and then the slots after it.
 *
 * A new snapshot drops both, so their transfers would start over. It waits for them, but not for a node that has stopped making
 * progress, and not once the log has grown by the length of the snapshot: that link is slower than the writes.
 *
 * @module
 */
import { Effect, Stream } from "effect"
import * as JsonLength from "../../../model/JsonLength.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Slot } from "../../../model/Slot.ts"
import type { Feed } from "./Feed.ts"
import { maxPartLength } from "./Snapshot.ts"

/** An answer of the replica, as its event `Served` reports it. */
export interface Served {
  readonly node: NodeId
  readonly first: Slot
  readonly received: { readonly image: { readonly end: Slot; readonly length: number }; readonly length: number } | null
  readonly isLast: boolean
}

/** The clock and the limits of the wait. */
export interface Options {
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
  /** Its latest request, and when it first made it. */
  readonly served: Served
  readonly sinceMs: number
}

/** Follows the transfers that a replica serves. */
export class Receivers<in out E> {
  private readonly receivers = new Map<NodeId, Receiver>()
  /** The number of parts in the snapshot that was sent last. */
  private parts = 0
  private readonly feed: Feed<E>
  private readonly options: Options

  constructor(feed: Feed<E>, options: Options) {
    this.feed = feed
    this.options = options
  }

  /** Notes what the replica has sent. A node counts from its first part until it has been sent all slots. */
  note(served: Served): void {
    const { first, isLast, node, received } = served
    const last = this.receivers.get(node)?.served
    if (isLast) return void this.receivers.delete(node)
    if (received !== null) this.parts = received.image.length
    const isProgress = last === undefined ? received !== null : last.first !== first ||
      last.received?.length !== received?.length || last.received?.image.end !== received?.image.end
    if (isProgress) this.receivers.set(node, { served, sinceMs: this.options.nowMs() })
  }

  /** Waits until a snapshot may replace the slots below `end`. */
  letFinish(end: Slot): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (!this.need(end)) return Effect.void
      const finished = Effect.repeat(Effect.sleep(this.options.checkMs), { while: () => this.need(end) })
      return Effect.raceFirst(finished, this.outgrown(end))
    })
  }

  /** Whether a node that makes progress lacks slots below `end`. */
  private need(end: Slot): boolean {
    const oldestMs = this.options.nowMs() - this.options.maxWaitMs
    return this.receivers.values().some(({ served, sinceMs }) => served.first < end && sinceMs > oldestMs)
  }

  /** Waits until the slots from `end` on are longer than the snapshot and one message, or can no longer be read. */
  private outgrown(end: Slot): Effect.Effect<void> {
    const maxLength = this.parts * maxPartLength + this.options.maxMessageLength
    return this.feed.decidedSlots(end).pipe(
      Stream.scan(() => 0, (length, { commands }) => length + slotLength + JsonLength.ofAll(commands)),
      Stream.takeWhile((length) => length <= maxLength),
      Stream.runDrain,
      Effect.ignore,
    )
  }
}
