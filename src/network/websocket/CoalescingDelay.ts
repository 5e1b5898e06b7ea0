/**
 * Delays low-priority messages so that they can share a frame. Nagle's algorithm does the same for the small segments
 * of a terminal session (RFC 896, 1984).
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import type { Queue } from "./Queue.ts"
import type { Settings } from "./settings.ts"

/** The longest delay: enough for several commits on a local network. */
const maxDelayMs = 25

/** A queue of this size need not wait: the cost of its frame is small beside that of its messages. */
const enoughBytes = 65_536

/** One delay at a time. `onEnd` runs when it is over. */
export class CoalescingDelay {
  private stopTimer: (() => void) | undefined
  private readonly enough: Pick<Queue, "bytes" | "length">
  private readonly timers: Timers
  private readonly onEnd: () => void

  constructor(
    { queuedBytes, queuedDatagrams }: Pick<Settings, "queuedBytes" | "queuedDatagrams">,
    timers: Timers,
    onEnd: () => void,
  ) {
    // At most half the queue, so that no message is dropped because it waited.
    this.enough = { bytes: Math.min(enoughBytes, queuedBytes / 2), length: queuedDatagrams / 2 }
    this.timers = timers
    this.onEnd = onEnd
  }

  /** Starts the delay unless it is running. Returns false if the queue is long enough to be sent at once. */
  start({ bytes, length }: Pick<Queue, "bytes" | "length">): boolean {
    if (bytes >= this.enough.bytes || length >= this.enough.length) return false
    this.stopTimer ??= this.timers.after(maxDelayMs, () => {
      this.stopTimer = undefined
      this.onEnd()
    })
    return true
  }

  /** Ends the delay without a call to `onEnd`. */
  cancel(): void {
    this.stopTimer?.()
    this.stopTimer = undefined
  }
}
