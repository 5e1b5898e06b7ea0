/**
 * Holds back a message, and sends it only if no other goes the same way within a moment.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Envelope } from "../contract.ts"

/**
 * How long to wait: several round trips on a local network. When writes stop, followers learn this much later that the
 * last slot is decided, and so do the clients that watch there.
 */
const idleMs = 10

/**
 * The wait after a long datagram, beside which one more costs little. Followers would otherwise learn of a long entry's decision
 * just ahead of the next entry, and apply one before they store the other.
 */
const [longBytes, afterLongMs] = [65_536, 3]

/** Holds one datagram, and passes it to `send` when the time is over. */
export class IdleSend {
  private held: Envelope | undefined
  private waitMs = idleMs
  private stopTimer = () => {}
  private readonly timers: Timers
  private readonly send: (envelope: Envelope) => void

  constructor(timers: Timers, send: (envelope: Envelope) => void) {
    this.timers = timers
    this.send = send
  }

  /** Notes the size of a datagram that leaves. */
  sent(bytes: number): void {
    this.waitMs = bytes < longBytes ? idleMs : afterLongMs
  }

  /** Holds a datagram, and returns the one that it replaces. The timer of that one goes on for the new one. */
  hold(envelope: Envelope): Envelope | undefined {
    const { held } = this
    this.held = envelope
    if (held === undefined) this.stopTimer = this.timers.after(this.waitMs, this.end)
    return held
  }

  /** Returns the datagram, and holds it no longer. */
  take(): Envelope | undefined {
    const { held } = this
    if (held === undefined) return undefined
    this.held = undefined
    this.stopTimer()
    return held
  }

  private readonly end = () => {
    const { held } = this
    this.held = undefined
    if (held !== undefined) this.send(held)
  }
}

/** Whether two datagrams go from the same role to the same role. */
export const haveSameRoute = (a: Envelope, b: Envelope): boolean =>
  Address.equals(a.from, b.from) && Address.equals(a.to, b.to)
