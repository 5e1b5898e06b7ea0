/**
 * Visits many members repeatedly, a few at a time, so that the node never blocks for long.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"

/** The most visits in one turn of the event loop. */
const atOnce = 500

/** Visits its members in rounds, with a pause between one round and the next. */
export class Rounds<A> {
  private readonly members = new Set<A>()
  private readonly after: Timers["after"]
  private readonly pauseMs: number
  private readonly visit: (member: A) => void
  private cancel: (() => void) | undefined

  constructor(after: Timers["after"], pauseMs: number, visit: (member: A) => void) {
    this.after = after
    this.pauseMs = pauseMs
    this.visit = visit
  }

  add(member: A): void {
    this.members.add(member)
    this.cancel ??= this.pause()
  }

  delete(member: A): void {
    this.members.delete(member)
  }

  stop(): void {
    this.members.clear()
    this.cancel?.()
  }

  private pause(): () => void {
    return this.after(this.pauseMs, () => this.go(this.members.values()))
  }

  private go(left: Iterator<A>): void {
    for (let visited = 0; visited < atOnce; visited++) {
      const { done, value } = left.next()
      if (done === true) {
        this.cancel = this.members.size === 0 ? undefined : this.pause()
        return
      }
      this.visit(value)
    }
    this.cancel = this.after(0, () => this.go(left))
  }
}
