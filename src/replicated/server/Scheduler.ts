/**
 * Shares out a node's work and memory, so that one client that asks for much slows the others little.
 *
 * Every connection has a `Flow`, whether it speaks WebSocket or HTTP, and submits what it asks for as jobs. Small jobs
 * start at once. Large ones keep the node busy for milliseconds each, so only a few run at a time: addresses take turns,
 * and so do the connections of an address. While other connections are active, the node rests after a large job for as
 * long as the job took, which leaves the others at least half of its time.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import type { Flow, Job, Origin } from "./Flow.ts"
import { LargeJobs, mostBusy } from "./LargeJobs.ts"

/** A job is large if its request and the expected response have at least this total length. */
const largeLength = 16_384

/** The expected length of a response before the first job of its kind is finished. */
const unknownLength = mostBusy / 2

/** How many small jobs of a connection may run while other connections are active. */
const mostSmall = 64

/** A connection is active if it has submitted a job within this time. */
const activeMs = 1000

/**
 * The total length of all requests and unread responses. Each connection, and each address, may use as much as is free.
 */
const mostKept = 67_108_864

/** The most kinds of jobs to remember. Clients choose their names, so there could be any number. */
const mostKinds = 1024

/** The jobs of all connections of a node. */
export class Scheduler {
  private readonly nowMs: () => number
  private readonly large: LargeJobs
  private readonly origins = new Map<string, Origin>()
  private kept = 0
  private readonly responseLengths = new Map<string, number>()
  /** Kinds with one unfinished job that claimed a short response. Further jobs of the kind wait for its result. */
  private readonly tried = new Set<string>()
  /** The connection with the latest job. It became that at `latestMs`, and the connection before it at `othersMs`. */
  private latest: Flow | undefined
  private latestMs = -Infinity
  private othersMs = -Infinity

  constructor(nowMs: () => number, after: Timers["after"]) {
    this.nowMs = nowMs
    this.large = new LargeJobs(nowMs, after, (job) => this.expectedLength(job))
  }

  /** Adds a connection from an address. */
  connect(address: string): Flow {
    const origin = this.origins.get(address) ?? { address, connections: 0, kept: 0 }
    this.origins.set(address, origin)
    origin.connections++
    return {
      origin,
      small: [],
      smallRunning: 0,
      parked: new Set(),
      isStarting: false,
      large: [],
      largeRunning: new Set(),
      unread: 0,
      kept: 0,
      isOpen: true,
    }
  }

  /** Starts a job, now or when it has its turn. Returns false, and drops the job, if there is no memory for it. */
  submit(flow: Flow, job: Job): boolean {
    this.noteActive(flow)
    const { kept, origin } = flow
    if (kept > 0 && Math.max(kept, origin.kept) + job.length > mostKept - this.kept) return false
    this.keep(flow, job.length)
    if (this.expectedLength(job) < largeLength) {
      if (!this.responseLengths.has(job.kind)) this.tryOut(job.kind)
      flow.small.push(job)
      this.startSmall(flow)
    } else {
      flow.large.push(job)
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
    if (flow.large.length > 0) this.large.update(flow)
  }

  /** Removes a connection. Its waiting jobs never start. */
  disconnect(flow: Flow): void {
    if (!flow.isOpen) return
    flow.isOpen = false
    this.keep(flow, -flow.kept)
    if (--flow.origin.connections === 0) this.origins.delete(flow.origin.address)
    this.large.update(flow)
    for (const job of flow.largeRunning) this.large.finish(job, this.hasOthers(flow))
  }

  private keep(flow: Flow, length: number): void {
    flow.kept += length
    flow.origin.kept += length
    this.kept += length
  }

  private startSmall(flow: Flow): void {
    // A job that finishes as soon as it starts calls this method again.
    if (flow.isStarting) return
    flow.isStarting = true
    while (flow.small.length > 0 && (flow.smallRunning < mostSmall || !this.hasOthers(flow))) {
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
    return length + (this.responseLengths.get(kind) ?? (this.tried.has(kind) ? unknownLength : likelyLength))
  }

  private tryOut(kind: string): void {
    // A client that disconnects early leaves its kinds here for good.
    if (this.tried.size >= mostKinds) this.tried.clear()
    this.tried.add(kind)
  }

  private learn(kind: string, length: number): void {
    const known = this.responseLengths.get(kind) ?? length
    if (this.tried.size > 0) this.tried.delete(kind)
    if (this.responseLengths.size >= mostKinds) this.responseLengths.clear()
    this.responseLengths.set(kind, Math.max(length, (7 * known + length) / 8))
  }
}
