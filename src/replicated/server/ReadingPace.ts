/**
 * Tells a client that reads slowly from one that has only just got a long answer.
 *
 * @module
 */

/** Without a bound, a stalled client would be closed for a few bytes, which makes no room. */
const maxSeconds = 60

export class ReadingPace {
  /** When the client last had nothing to read, or had read half of what waited. */
  private sinceMs = 0
  /** The most that has waited since then. */
  private mostBytes = 0
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  /** For how long it has not caught up, but at least 1. */
  get lagSeconds(): number {
    return this.mostBytes === 0 ? 1 : Math.min(1 + (this.nowMs() - this.sinceMs) / 1000, maxSeconds)
  }

  note(unreadBytes: number): void {
    const hasCaughtUp = this.mostBytes === 0 || unreadBytes <= this.mostBytes / 2
    if (hasCaughtUp && unreadBytes > 0) this.sinceMs = this.nowMs()
    this.mostBytes = hasCaughtUp ? unreadBytes : Math.max(this.mostBytes, unreadBytes)
  }
}
