/**
 * Shares out a node's work and memory, so that one client that asks for much slows the others little.
 *
 * Every connection has a `Flow`, whether it speaks WebSocket or HTTP, and submits what it asks for as jobs. Small jobs
 * start at once. Large ones keep the node busy for milliseconds each, so only a few run at a time. Addresses take turns.
 * So do the connections of an address, and the actors that a connection calls. While other connections are active, the node rests after a large job for as
 * long as the job took, which leaves the others at least half of its time.
 *
 * The scheduler adds up *lengths*. Each is taken in the unit that needs no further pass over the text:
 *
 * | length of       | WebSocket                           | HTTP                                                       |
 * | --------------- | ----------------------------------- | ---------------------------------------------------------- |
 * | a request       | `JsonLength` of payload and headers | bytes of `Content-Length`; 0 for a body in chunks          |
 * | a response      | UTF-16 units of its JSON            | bytes; 0 for a stream. UTF-16 units on a direct route      |
 * | its unread part | bytes                               | bytes. UTF-16 units for a direct response of at most 64 Ki |
 *
 * For ASCII text they about agree. A UTF-16 unit takes at most three bytes to send, and a unit of `JsonLength` six.
 *
 * @module
 */
import { violated } from "../../internal/invariant.ts"
import { type Path, RoundRobin } from "../../internal/RoundRobin.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import { maxKeptLength } from "./limits.ts"

/** A request of a connection. */
export interface Job {
  /** Jobs of one kind probably have responses of about the same length. */
  readonly kind: string
  /** The likely length of the response, used until a job of this kind is finished. Default: long. */
  readonly likelyLength?: number
  /** The length of the request. */
  readonly length: number
  /** The actor or service that it is for. Large jobs with the same owner keep their order. */
  readonly owner: () => string
  /** Starts the job. Call `Scheduler.finish` when it is finished. */
  readonly start: () => void
}

/** What the connections from one address use together. */
interface AddressUsage {
  readonly address: string
  connections: number
  /** The length of their requests and unread responses. */
  kept: number
}

/** The jobs of one connection. Only schedulers use the fields. */
export class Flow {
  readonly source: AddressUsage
  /** The small jobs that wait, in the order of their submission. */
  readonly small: Array<Job> = []
  /** How many small jobs have started, and are neither finished nor parked. Invariant: `smallRunning >= 0`. */
  smallRunning = 0
  /** The small jobs that have started, but wait for locks. */
  readonly parked: Set<Job> = new Set()
  /** Whether small jobs are being started. */
  isStarting = false
  /** The large jobs that wait, by their owners. */
  readonly large: RoundRobin<Job> = new RoundRobin()
  /** Where it waits for its turn, while one of those may start. */
  place: Path | undefined
  /** Whether it has only one job at a time. A client then opens many connections, so those for one owner share a turn. */
  readonly isSerial: boolean
  readonly largeRunning: Set<Job> = new Set()
  /** The length of the responses that the client has not read yet. */
  unread = 0
  /** Invariant: while it is open, `kept = unread + the lengths of its unfinished jobs`. */
  kept = 0
  isOpen = true

  constructor(source: AddressUsage, isSerial: boolean) {
    this.source = source
    this.isSerial = isSerial
  }
}

/** A job is large if its request and the expected response have at least this total length. */
const largeLength = 16_384

/** The total length of the jobs that may run at a time. One job may always run, whatever its length. */
const maxBusyLength = 524_288

/** The expected length of a response before the first job of its kind is finished. */
const unknownLength = maxBusyLength / 2

/** How many small jobs of a connection may run while other connections are active. */
const maxSmall = 64

/** A connection is active if it has submitted a job within this time. */
const activeMs = 1000

/** The most kinds of jobs to remember. Clients choose their names, so there could be any number. */
const maxKinds = 1024

/** The jobs of all connections of a node. */
export class Scheduler {
  private readonly nowMs: () => number
  private readonly large: LargeJobs
  private readonly sources = new Map<string, AddressUsage>()
  private kept = 0
  private readonly responseLengths = new Map<string, number>()
  /**
   * The kinds whose first job is under way as a small one, on the strength of its `likelyLength`. Until its response
   * shows the real length, further jobs of that kind count as large.
   */
  private readonly probing = new Set<string>()
  /** The connection that has submitted all jobs since `latestMs`. The one before it had done so since `othersMs`. */
  private latest: Flow | undefined
  private latestMs = -Infinity
  private othersMs = -Infinity

  constructor(nowMs: () => number, after: Timers["after"]) {
    this.nowMs = nowMs
    this.large = new LargeJobs(nowMs, after, {
      lengthOf: (job) => this.expectedLength(job),
      onWaiting: (job) => this.expectLess(job),
    })
  }

  /** Adds a connection from an address. */
  connect(address: string, protocol: "WebSocket" | "HTTP" = "WebSocket"): Flow {
    const source = this.sources.get(address) ?? { address, connections: 0, kept: 0 }
    this.sources.set(address, source)
    source.connections++
    return new Flow(source, protocol === "HTTP")
  }

  /** Starts a job, now or when it has its turn. Returns false, and drops the job, if there is no memory for it. */
  submit(flow: Flow, job: Job): boolean {
    this.noteActive(flow)
    const { kept, source } = flow
    if (kept > 0 && Math.max(kept, source.kept) + job.length > maxKeptLength - this.kept) return false
    this.keep(flow, job.length)
    if (this.expectedLength(job) < largeLength) {
      if (!this.responseLengths.has(job.kind)) this.probe(job.kind)
      flow.small.push(job)
      this.startSmall(flow)
    } else {
      flow.large.add([job.owner()], job)
      this.large.update(flow)
    }
    return true
  }

  /** Ends a job, and notes the length of its response. */
  finish(flow: Flow, job: Job, responseLength: number): void {
    if (!flow.isOpen) return
    this.keep(flow, -job.length)
    this.learn(job.kind, responseLength)
    if (flow.largeRunning.delete(job)) {
      const wasLarge = job.length + responseLength >= largeLength
      return this.large.finish(job, wasLarge && this.hasOthers(flow))
    }
    if (flow.parked.size > 0 && flow.parked.delete(job)) return
    flow.smallRunning--
    this.startSmall(flow)
  }

  /** Lets later jobs pass one that waits for locks, because only they may free those. A large job makes room by itself. */
  park(flow: Flow, job: Job): void {
    if (!flow.isOpen || flow.largeRunning.has(job) || flow.parked.has(job)) return
    flow.parked.add(job)
    flow.smallRunning--
    this.startSmall(flow)
  }

  /** Notes how much of its responses a client has not read yet. */
  setUnread(flow: Flow, length: number): void {
    if (!flow.isOpen) return
    this.keep(flow, length - flow.unread)
    flow.unread = length
    if (!flow.large.isEmpty) this.large.update(flow)
  }

  /** Removes a connection. Its waiting jobs never start. */
  disconnect(flow: Flow): void {
    if (!flow.isOpen) return
    flow.isOpen = false
    this.keep(flow, -flow.kept)
    if (--flow.source.connections === 0) this.sources.delete(flow.source.address)
    this.large.update(flow)
    for (const job of flow.largeRunning) this.large.finish(job, this.hasOthers(flow))
  }

  private keep(flow: Flow, length: number): void {
    flow.kept += length
    flow.source.kept += length
    this.kept += length
  }

  private startSmall(flow: Flow): void {
    // A job that finishes as soon as it starts calls this method again.
    if (flow.isStarting) return
    flow.isStarting = true
    while (flow.small.length > 0 && (flow.smallRunning < maxSmall || !this.hasOthers(flow))) {
      flow.smallRunning++
      flow.small.shift()?.start()
    }
    flow.isStarting = false
  }

  private noteActive(flow: Flow): void {
    if (flow === this.latest) return
    this.latest = flow
    this.othersMs = this.latestMs
    this.latestMs = this.nowMs()
  }

  /** Whether other connections are active. */
  private hasOthers(flow: Flow): boolean {
    if (flow !== this.latest) return true
    if (this.othersMs === -Infinity) return false
    if (this.nowMs() - this.othersMs < activeMs) return true
    this.othersMs = -Infinity
    return false
  }

  private expectedLength({ kind, length, likelyLength = unknownLength }: Job): number {
    return length + (this.responseLengths.get(kind) ?? (this.probing.has(kind) ? unknownLength : likelyLength))
  }

  private probe(kind: string): void {
    // A client that disconnects early leaves its kinds here for good.
    if (this.probing.size >= maxKinds) this.probing.clear()
    this.probing.add(kind)
  }

  private learn(kind: string, length: number): void {
    const known = this.responseLengths.get(kind) ?? length
    this.expect(kind, Math.max(length, (7 * known + length) / 8))
  }

  private expectLess(job: Job): void {
    const length = this.expectedLength(job) - job.length
    if (length >= largeLength) this.expect(job.kind, length / 2)
  }

  private expect(kind: string, length: number): void {
    if (this.probing.size > 0) this.probing.delete(kind)
    if (this.responseLengths.size >= maxKinds) this.responseLengths.clear()
    this.responseLengths.set(kind, length)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Starts large jobs, a few at a time.

/**
 * A job that takes longer is waiting for something else than this node. It makes room for the next job, and the rest
 * after it is no longer than this.
 */
const maxBusyMs = 50

/** How long the node may start jobs in a row that finish at once, before it does other work. */
const maxAtOnceMs = 5

/** A connection with this much unread response has to wait. */
const maxUnreadLength = 262_144

interface Busy {
  readonly length: number
  readonly startedMs: number
}

interface Estimates {
  /** The likely length of a request and its response together. */
  readonly lengthOf: (job: Job) => number
  /** Hears of a job that waits for something else. Others of its kind may too, so more of them should start together. */
  readonly onWaiting: (job: Job) => void
}

/** The large jobs of a node. */
class LargeJobs {
  private readonly nowMs: () => number
  private readonly after: Timers["after"]
  private readonly estimates: Estimates
  /** The connections with a job that may start. */
  private readonly ready = new RoundRobin<Flow>()
  /** The jobs that keep the node busy, the oldest first, and their total length. */
  private readonly busy = new Map<Job, Busy>()
  private busyLength = 0
  private restsUntilMs = -Infinity
  private isStarting = false
  private cancelWake: () => void = () => {}

  constructor(nowMs: () => number, after: Timers["after"], estimates: Estimates) {
    this.nowMs = nowMs
    this.after = after
    this.estimates = estimates
  }

  /** Starts all jobs that may start after a change of a connection. */
  update(flow: Flow): void {
    if (flow.isOpen && flow.unread < maxUnreadLength) this.enter(flow)
    else this.leave(flow)
    this.start()
  }

  /** Ends a job. With `rests`, the next one waits as long as this one took. */
  finish(job: Job, rests: boolean): void {
    const startedMs = this.makeRoom(job)
    if (rests && startedMs !== undefined) {
      const nowMs = this.nowMs()
      this.restsUntilMs = Math.max(this.restsUntilMs, nowMs + Math.min(nowMs - startedMs, maxBusyMs))
    }
    this.start()
  }

  /** Lets a connection wait for its turn, if it has a job. */
  private enter(flow: Flow): void {
    const job = flow.large.next
    if (job === undefined || flow.place !== undefined) return
    flow.place = [flow.source, flow.isSerial ? job.owner() : flow]
    this.ready.add(flow.place, flow)
  }

  private leave(flow: Flow): void {
    if (flow.place !== undefined) this.ready.remove(flow.place, flow)
    flow.place = undefined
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
    const job = flow.large.next ?? violated("a connection has its turn, but no large job")
    const length = this.estimates.lengthOf(job)
    const waitMs = Math.max(this.freeAtMs(length, nowMs), this.restsUntilMs) - nowMs
    if (waitMs > 0) return waitMs
    if (nowMs - beganMs > maxAtOnceMs) return 0
    flow.large.remove([job.owner()], job)
    this.leave(flow)
    this.enter(flow)
    flow.largeRunning.add(job)
    this.busy.set(job, { length, startedMs: nowMs })
    this.busyLength += length
    job.start()
    return undefined
  }

  /** The latest time at which there will be room for a job. */
  private freeAtMs(length: number, nowMs: number): number {
    for (const [job, { startedMs }] of this.busy) {
      if (this.busyLength + length <= maxBusyLength) break
      if (startedMs + maxBusyMs > nowMs) return startedMs + maxBusyMs
      this.makeRoom(job)
      this.estimates.onWaiting(job)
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
