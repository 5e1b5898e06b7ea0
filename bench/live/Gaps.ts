/**
 * The longest time between two events.
 *
 * @module
 */

/** Follows events in the order of their times. The start counts as the first one. */
export class Gaps {
  longestMs = 0
  private lastMs: number

  constructor(startMs: number) {
    this.lastMs = startMs
  }

  /** Notes an event. */
  note(nowMs: number): void {
    this.longestMs = Math.max(this.longestMs, nowMs - this.lastMs)
    this.lastMs = nowMs
  }

  /** Forgets the gaps that have ended. The present one will count in full. */
  forget(): void {
    this.longestMs = 0
  }
}
