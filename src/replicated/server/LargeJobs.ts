/**
 * Starts large jobs, a few at a time.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import type { Flow, Job } from "./Flow.ts"
import { RoundRobin } from "./RoundRobin.ts"

/** The total length of the jobs that may run at a time. One job may always run, whatever its length. */
export const mostBusy = 524_288

/**
 * A job that takes longer is waiting for something else than this node. It makes room for the next job, and the rest
 * after it is no longer than this.
 */
const longestMs = 50

/** How long the node may start jobs in a row that finish at once, before it does other work. */
const mostAtOnceMs = 5

/** A connection with this much unread response has to wait. */
const mostUnread = 262_144

interface Busy {
  readonly length: number
  readonly startedMs: number
}

/** The large jobs of a node. Addresses take turns, and so do the connections of each address. */
export class LargeJobs {
  private readonly nowMs: () => number
  private readonly after: Timers["after"]
  private readonly lengthOf: (job: Job) => number
  /** The connections with a job that may start. */
  private readonly ready = new RoundRobin<Flow["origin"], Flow>()
  /** The jobs that keep the node busy, the oldest first, and their total length. */
  private readonly busy = new Map<Job, Busy>()
  private busyLength = 0
  private restsUntilMs = -Infinity
  private isStarting = false
  private cancelWake: () => void = () => {}

  /** `lengthOf` estimates the length of a request and its response together. */
  constructor(nowMs: () => number, after: Timers["after"], lengthOf: (job: Job) => number) {
    this.nowMs = nowMs
    this.after = after
    this.lengthOf = lengthOf
  }

  /** Starts all jobs that may start after a change of a connection. */
  update(flow: Flow): void {
    if (flow.isOpen && flow.large.length > 0 && flow.unread < mostUnread) this.ready.add(flow.origin, flow)
    else this.ready.remove(flow.origin, flow)
    this.start()
  }

  /** Ends a job. With `rests`, the next one waits as long as this one took. */
  finish(job: Job, rests: boolean): void {
    const startedMs = this.makeRoom(job)
    if (rests && startedMs !== undefined) {
      const nowMs = this.nowMs()
      this.restsUntilMs = Math.max(this.restsUntilMs, nowMs + Math.min(nowMs - startedMs, longestMs))
    }
    this.start()
  }

  private start(): void {
    // A job that finishes as soon as it starts calls this method again.
    if (this.isStarting) return
    this.isStarting = true
    this.cancelWake()
    const beganMs = this.nowMs()
    for (let flow = this.ready.next; flow !== undefined; flow = this.ready.next) {
      const waitMs = this.startNext(flow, beganMs)
      if (waitMs === undefined) continue
      this.cancelWake = this.after(waitMs, () => this.start())
      break
    }
    this.isStarting = false
  }

  /** Starts the next job of a connection. If it must wait, returns for how long at most. */
  private startNext(flow: Flow, beganMs: number): number | undefined {
    const nowMs = this.nowMs()
    const [job] = flow.large
    const length = job === undefined ? 0 : this.lengthOf(job)
    const waitMs = Math.max(this.freeAtMs(length, nowMs), this.restsUntilMs) - nowMs
    if (waitMs > 0) return waitMs
    if (nowMs - beganMs > mostAtOnceMs) return 0
    flow.large.shift()
    this.ready.remove(flow.origin, flow)
    if (job === undefined) return undefined
    if (flow.large.length > 0) this.ready.add(flow.origin, flow)
    flow.largeRunning.add(job)
    this.busy.set(job, { length, startedMs: nowMs })
    this.busyLength += length
    job.start()
    return undefined
  }

  /** The latest time at which there will be room for a job. */
  private freeAtMs(length: number, nowMs: number): number {
    for (const [job, { startedMs }] of this.busy) {
      if (this.busyLength + length <= mostBusy) break
      if (startedMs + longestMs > nowMs) return startedMs + longestMs
      this.makeRoom(job)
    }
    return nowMs
  }

  /** Removes a job from those that keep the node busy. Returns when it started, unless it was removed before. */
  private makeRoom(job: Job): number | undefined {
    const busy = this.busy.get(job)
    if (busy === undefined) return undefined
    this.busy.delete(job)
    this.busyLength -= busy.length
    return busy.startedMs
  }
}
