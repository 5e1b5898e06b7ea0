/**
 * Limits the connections whose handshake is not finished: how many there are, and how long each may take.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import { Closed } from "./Closed.ts"

/** Closes a connection for a reason. */
export type Close = (closed: Closed) => void

interface Pending {
  close: Close
  readonly stopTimer: () => void
}

/**
 * Pending handshakes, each under a name. If there are too many, the oldest is closed: an honest node finishes within
 * moments.
 */
export class PendingHandshakes {
  private readonly all = new Map<string, Pending>()
  private readonly timers: Timers
  private readonly most: number
  private readonly timeoutMs: number

  constructor(timers: Timers, most: number, timeoutMs: number) {
    this.timers = timers
    this.most = most
    this.timeoutMs = timeoutMs
  }

  add(name: string, close: Close): void {
    const stopTimer = this.timers.after(
      this.timeoutMs,
      () => this.close(name, new Closed({ end: "TooSlow", problem: `no handshake within ${this.timeoutMs} ms` })),
    )
    this.all.set(name, { close, stopTimer })
    if (this.all.size <= this.most) return
    for (const oldest of this.all.keys()) {
      return this.close(oldest, new Closed({ end: "Crowded", problem: "too many handshakes are pending" }))
    }
  }

  /** Changes how to close the connection. */
  setClose(name: string, close: Close): void {
    const pending = this.all.get(name)
    if (pending !== undefined) pending.close = close
  }

  /** Forgets a connection whose handshake is finished, or that has closed. */
  delete(name: string): void {
    this.all.get(name)?.stopTimer()
    this.all.delete(name)
  }

  /** Closes every connection that is pending now. */
  closeAll(closed: Closed): void {
    for (const name of this.all.keys()) this.close(name, closed)
  }

  private close(name: string, closed: Closed): void {
    const pending = this.all.get(name)
    this.delete(name)
    pending?.close(closed)
  }
}
