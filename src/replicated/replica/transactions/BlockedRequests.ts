/**
 * Holds back the answers to calls and reads that wait for locks.
 *
 * @module
 */
import { AwaitLocks, type Call } from "../../machine/Batch.ts"
import type { Lock } from "../../machine/transactions/locks.ts"
import { isWaiting, type Late } from "../../machine/transactions/Scheduler.ts"
import { nameOfJob } from "../../machine/transactions/Waiters.ts"
import { type Outcome, type RequestQueue, type Resolve, unknown } from "../RequestQueue.ts"
import type { Queries, Query, Reading } from "../reads/Queries.ts"

/** A linearizable read, once the replica is up to date. */
export interface BlockableRead {
  readonly query: Query
  readonly onAnswer: (reading: Reading) => void
  /** The client must ask again, here or at another node. */
  readonly onRefused: Resolve
  /** It has to wait, perhaps not for the first time. */
  readonly onParked: () => void
}

/** A read with the locks that it waits for. */
type Parked = BlockableRead & { readonly locks: ReadonlyArray<Lock> }

/** The requests of one replica that have a place in the state machine's queue. */
export class BlockedRequests {
  private readonly calls = new Map<string, Resolve>()
  private readonly reads = new Map<string, Parked>()
  private lastRead = 0
  private readonly queries: Queries
  private readonly queue: RequestQueue
  private readonly origin: string

  /** `origin` identifies this run of the replica. */
  constructor(queries: Queries, queue: RequestQueue, origin: string) {
    this.queries = queries
    this.queue = queue
    this.origin = origin
  }

  /** Takes the outcome of a call. If the call waits, `resolve` gets its later answer; otherwise this one. */
  call(call: Call, outcome: Outcome, resolve: Resolve, onParked: () => void): void {
    if (!isWaiting(outcome)) return resolve(outcome)
    const job = nameOfJob(call)
    // The client has sent it again, and no longer listens for the first answer.
    this.calls.get(job)?.(outcome)
    this.calls.set(job, resolve)
    onParked()
  }

  /** Runs a read now, or when no transaction can have changed its rows unseen. */
  read(read: BlockableRead, awaited: ReadonlyArray<Lock> = []): void {
    this.queries.soon(
      read.query,
      awaited,
      (reading) => reading.locks ? this.park(read, reading.locks) : read.onAnswer(reading),
      read.onParked,
    )
  }

  private park(read: BlockableRead, locks: ReadonlyArray<Lock>): void {
    const name = `${this.origin} ${++this.lastRead}`
    const job = nameOfJob({ _tag: "Read", name })
    this.reads.set(job, { ...read, locks })
    this.queue.add(AwaitLocks({ name, locks }), JSON.stringify(locks).length, (outcome) => {
      if (!isWaiting(outcome)) this.takeRead(job)?.onRefused(outcome)
    })
    read.onParked()
  }

  /** Call it after the entries of a batch have been answered. If another node has evaluated it, its late answers are lost. */
  applied(late: ReadonlyArray<Late> | undefined): void {
    if (this.calls.size === 0 && this.reads.size === 0) return
    if (late === undefined) return this.dismiss()
    for (const [job, answer] of late) {
      const read = this.takeRead(job)
      const resolve = this.calls.get(job) ?? read?.onRefused
      this.calls.delete(job)
      if (read !== undefined && answer._tag === "Answered") this.read(read, read.locks)
      else resolve?.(answer)
    }
  }

  /** Sends all clients away, because their answers may never come here. */
  dismiss(): void {
    const waiting = [...this.calls.values(), ...Array.from(this.reads.values(), ({ onRefused }) => onRefused)]
    this.calls.clear()
    this.reads.clear()
    for (const resolve of waiting) resolve(unknown)
  }

  private takeRead(job: string): Parked | undefined {
    const read = this.reads.get(job)
    this.reads.delete(job)
    return read
  }
}
