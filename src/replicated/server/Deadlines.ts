/**
 * Limits how long connections may keep a node waiting.
 *
 * A node that was stopped or busy for a while must not blame its clients, because it has not read yet what they sent.
 * So it counts time in beats, and ignores a beat that comes late.
 *
 * @module
 */
import { InFlight } from "../../internal/InFlight.ts"
import type { Timers } from "../../internal/time/Timers.ts"

/** The longest time between beats. It is shorter for short deadlines, so that each takes several beats. */
const mostBeatMs = 1000

/** The least number of beats until a deadline. */
const leastBeats = 5

/** A beat that comes later than this is ignored. */
const mostLateMs = 50

/** The last chance of a connection after its final beat. During this time the node reads what has already arrived. */
const lastChanceMs = 20

interface Deadline {
  beatsLeft: number
  readonly miss: () => void
}

/** At most one deadline for each key. */
export class Deadlines<Whom extends object> {
  private readonly all = new InFlight<Whom, Deadline>()
  private readonly nowMs: () => number
  private readonly after: Timers["after"]
  private readonly beatMs: number
  private isBeating = false

  constructor(nowMs: () => number, after: Timers["after"], shortestMs: number) {
    this.nowMs = nowMs
    this.after = after
    this.beatMs = Math.min(mostBeatMs, shortestMs / leastBeats)
  }

  /** Calls `miss` in `ms` from now, unless `set` or `clear` is called before then. */
  set(whom: Whom, ms: number, miss: () => void): void {
    this.all.set(whom, { beatsLeft: Math.ceil(ms / this.beatMs) + 1, miss })
    if (!this.isBeating) this.wait()
  }

  clear(whom: Whom): void {
    this.all.delete(whom)
  }

  private wait(): void {
    this.isBeating = true
    const dueMs = this.nowMs() + this.beatMs
    this.after(this.beatMs, () => {
      this.isBeating = false
      if (this.nowMs() - dueMs <= mostLateMs) this.beat()
      if (this.all.size > 0) this.wait()
    })
  }

  private beat(): void {
    const missed: Array<readonly [Whom, Deadline]> = []
    for (const [whom, deadline] of this.all) if (--deadline.beatsLeft === 0) missed.push([whom, deadline])
    if (missed.length === 0) return
    this.after(lastChanceMs, () => {
      for (const [whom, deadline] of missed) {
        if (this.all.get(whom) !== deadline) continue
        this.all.delete(whom)
        deadline.miss()
      }
    })
  }
}
