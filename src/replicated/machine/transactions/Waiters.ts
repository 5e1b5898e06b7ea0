/**
 * The work that waits for locks, the oldest first. It is part of the replicated state, so it runs in the very entry that
 * frees its locks, and nothing younger can slip in between.
 *
 * @module
 */
import { Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { Call } from "../Batch.ts"
import { maxWaiters, maxWaitersLength } from "../limits.ts"
import { byAge, type Claim, Lock, LockSet, Rank } from "./locks.ts"
import { ownersOfSession, Room } from "./Room.ts"

/** A call; a read that a replica holds back; or the due work of a service. */
export type Job = Call | { readonly _tag: "Read" | "Due"; readonly name: string }

/** The part of a snapshot for a waiter. */
export const WaiterImage = Schema.Struct({
  job: Schema.Union([Call.schema, Schema.Struct({ _tag: Schema.Literals(["Read", "Due"]), name: Schema.String })]),
  rank: Rank,
  locks: Schema.Array(Lock),
  expiryMs: Schema.NullOr(Schema.Natural),
})
export type WaiterImage = typeof WaiterImage.Type

/** A name that all entries of one job share. */
export const nameOfJob = (job: Job): string =>
  job._tag === "Call" ? `Call ${job.session} ${job.request}` : `${job._tag} ${job.name}`

/** A job, and the locks that it needed when it last ran. */
export class Waiter implements Claim {
  readonly job: Job
  readonly name: string
  readonly rank: Rank
  readonly lockSet: LockSet
  readonly expiryMs: number
  readonly length: number
  /** A claim that it waits for. While that exists, there is no need to look at the lock table. */
  behind: Claim | undefined

  constructor(job: Job, rank: Rank, lockSet: LockSet, expiryMs: number) {
    this.job = job
    this.name = nameOfJob(job)
    this.rank = rank
    this.lockSet = lockSet
    this.expiryMs = expiryMs
    this.length = lockSet.length + (job._tag === "Call" ? JsonLength.of(job.payload) : 0)
  }

  static restore({ expiryMs, job, locks, rank }: WaiterImage): Waiter {
    return new Waiter(job, rank, new LockSet(locks), expiryMs ?? Infinity)
  }

  get image(): WaiterImage {
    const { expiryMs, lockSet: { locks }, job, rank } = this
    return { job, rank, locks, expiryMs: expiryMs === Infinity ? null : expiryMs }
  }
}

export const ownersOfJob = (job: Job): ReadonlyArray<string> => job._tag === "Call" ? ownersOfSession(job.session) : []

export class Waiters {
  private readonly queue: Array<Waiter> = []
  private readonly byName = new Map<string, Waiter>()
  private readonly places = new Room(maxWaiters)
  private readonly lengths = new Room(maxWaitersLength)

  /** A copy, the oldest first. */
  get all(): ReadonlyArray<Waiter> {
    return [...this.queue]
  }

  get isEmpty(): boolean {
    return this.queue.length === 0
  }

  admits(owners: ReadonlyArray<string>): boolean {
    return this.places.admits(owners) && this.lengths.admits(owners)
  }

  find(job: Job): Waiter | undefined {
    return this.isEmpty ? undefined : this.byName.get(nameOfJob(job))
  }

  has(waiter: Waiter): boolean {
    return this.byName.get(waiter.name) === waiter
  }

  /** The calls of one transaction. */
  of({ name }: Rank): ReadonlyArray<Waiter> {
    return this.queue.filter(({ rank }) => rank.name === name)
  }

  add(waiter: Waiter): void {
    this.queue.splice(this.queue.findLastIndex(({ rank }) => byAge(rank, waiter.rank) <= 0) + 1, 0, waiter)
    this.byName.set(waiter.name, waiter)
    this.count(waiter, 1)
  }

  /** Takes a job out of the queue. */
  take(name: string): Waiter {
    const waiter = this.byName.get(name) ?? violated(`the job "${name}" does not wait`)
    this.queue.splice(this.queue.indexOf(waiter), 1)
    this.byName.delete(waiter.name)
    this.count(waiter, -1)
    return waiter
  }

  private count({ job, length }: Waiter, sign: 1 | -1): void {
    this.places.take(ownersOfJob(job), sign)
    this.lengths.take(ownersOfJob(job), sign * length)
  }
}
