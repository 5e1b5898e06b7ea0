/**
 * Decides whether a slow run may go on at once when the locks that it has waited for are free.
 *
 * Usually it gives way, and waits for a turn like any slow run. Otherwise many commits in a row would each bring such a run, with no
 * other work between them. But it gives up its place in the queue for locks, so a stream of transactions could starve it. Therefore
 * a run that has given way before may go on out of turn.
 *
 * A pause follows each slow run that has gone on at once, whether or not it was known to be slow. Meanwhile all give way, even quick ones.
 *
 * A call also leaves the queue when it has waited for a few seconds. Either way it keeps its age, so later transactions stay behind it.
 *
 * @module
 */
import { Recent } from "../../../internal/Recent.ts"
import { maxWaiters } from "../../machine/limits.ts"

export class WokenRuns {
  /** By the names of the runs. */
  private readonly gaveWay = new Recent<true>(maxWaiters)
  /** By the names of their jobs in the queue. */
  private readonly beganMs = new Recent<number>(maxWaiters)
  private pauseEndsMs = -Infinity
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  hasGivenWay(name: string): boolean {
    return this.gaveWay.get(name) === true
  }

  isPausingAt(atMs: number): boolean {
    return atMs < this.pauseEndsMs
  }

  beganMsOf(job: string): number | undefined {
    return this.beganMs.get(job)
  }

  // Call these once their batch is evaluated. If that is stopped, its next try must decide in the same way.

  keepAge(job: string, beganMs: number): void {
    this.beganMs.set(job, beganMs)
  }

  noteGivingWay(name: string): void {
    this.gaveWay.set(name, true)
  }

  pause(ms: number): void {
    this.pauseEndsMs = this.nowMs() + ms
  }
}
