/**
 * The transactions of one cluster: two-phase locking with wound-wait (Rosenkrantz, Stearns and Lewis, 1978), and its side
 * of two-phase commit.
 *
 * Whoever needs a lock waits for older claims, and has younger holders aborted. So all lasting waits lead from the young
 * to the old: there is no deadlock, and the oldest never loses.
 *
 * @module
 */
import { Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { maxDeadlineMs } from "../../wire/limits.ts"
import {
  type Ask,
  Attempt,
  causeOfAbort,
  Cluster,
  type Fate,
  nameOf,
  type Order,
  Ticket,
} from "../../wire/transactions.ts"
import { Call } from "../Batch.ts"
import {
  expiryGridMs,
  maxAbandonedCommits,
  maxAbortedTransactions,
  maxOpenLength,
  maxOpenTransactions,
  maxTransactionCalls,
  maxTransactionLength,
  maxTransactionLocks,
  maxWaiters,
  maxWaitersLength,
} from "../limits.ts"
import { bounded, byAge, type Claim, Lock, LockSet, LockTable, Rank } from "./locks.ts"
import { ownersOfSession, Room } from "./Room.ts"
import { UncommittedImage, UncommittedWrites } from "./UncommittedWrites.ts"

/** Rounds a time up, so that many things expire together. */
export const onGrid = (ms: number): number => Math.ceil(ms / expiryGridMs) * expiryGridMs

/** The session that has caused a record. Records from a log of commands name none, and count for nobody's share. */
const session = Schema.optionalKey(Schema.String)

/** Whose shares the record of an attempt counts for. A client may have several connections, but its ids have one prefix. */
export const ownersOf = (name: string, session: string | undefined): ReadonlyArray<string> =>
  session === undefined ? [] : [...ownersOfSession(session), name.replace(/_[^_]*$/, "")]

// ---------------------------------------------------------------------------------------------------------------------
// What a cluster keeps of an attempt until it ends: its locks, and its changes.

/** The part of a snapshot for an open transaction. */
const OpenImage = Schema.Struct({
  ticket: Ticket,
  session,
  sinceMs: Schema.Natural,
  calls: Schema.Natural,
  isWounded: Schema.Boolean,
  locks: Schema.Array(Lock),
  /** Its uncommitted writes. */
  shadows: Schema.Array(UncommittedImage),
})
type OpenImage = typeof OpenImage.Type

/** The locks that a call needs, and its changes. */
export interface Grant {
  readonly lockSet: LockSet
  readonly uncommitted: ReadonlyArray<UncommittedWrites>
}

/** A later attempt counts as older than an earlier one, and so never waits for what that has left behind. */
const rankOf = ({ beganMs, id, number }: Ticket): Rank => ({
  beganMs,
  name: `${id} ${String(Number.MAX_SAFE_INTEGER - number).padStart(16, "0")}`,
})

const lengthOf = (lockSet: LockSet, uncommitted: Iterable<UncommittedWrites>): number => {
  let sum = lockSet.length
  for (const { length } of uncommitted) sum += length
  return sum
}

/** An attempt that has called this cluster. It is prepared at all times: whatever it has been answered, it can commit. */
export class OpenTransaction implements Claim {
  readonly ticket: Ticket
  readonly session: string | undefined
  readonly owners: ReadonlyArray<string>
  readonly name: string
  readonly rank: Rank
  /** The service's time of its first call. */
  readonly sinceMs: number
  lockSet: LockSet = new LockSet()
  readonly uncommitted: Map<string, UncommittedWrites> = new Map()
  /** Whether an older transaction waits for it, so that its home is asked to abort it. */
  isWounded = false
  private calls = 0

  constructor(ticket: Ticket, sinceMs: number, session?: string) {
    this.ticket = ticket
    this.name = nameOf(ticket)
    this.session = session
    this.owners = ownersOf(this.name, session)
    this.rank = rankOf(ticket)
    this.sinceMs = sinceMs
  }

  static restore(image: OpenImage): OpenTransaction {
    const open = new OpenTransaction(image.ticket, image.sinceMs, image.session)
    open.calls = image.calls
    open.isWounded = image.isWounded
    for (const lock of image.locks) open.lockSet.add(lock)
    for (const writes of image.shadows) open.uncommitted.set(writes.service, UncommittedWrites.restore(writes))
    return open
  }

  get image(): OpenImage {
    const { calls, lockSet: { locks }, isWounded, uncommitted, session, sinceMs, ticket } = this
    const shadows = Array.from(uncommitted.values(), ({ image }) => image)
    return { ticket, sinceMs, calls, isWounded, locks, shadows, ...session && { session } }
  }

  /** Whether this cluster decides. */
  get isAtHome(): boolean {
    return this.ticket.home === null
  }

  /** When this cluster aborts it. Only its home ever does. */
  get expiryMs(): number {
    const { deadlineMs, timeoutMs } = this.ticket
    return this.isAtHome ? onGrid(Math.min(deadlineMs, this.sinceMs + timeoutMs)) : Infinity
  }

  get length(): number {
    return lengthOf(this.lockSet, this.uncommitted.values())
  }

  /** The limit that one more call with this result would break, if all its locks and rows are new. */
  excessOf({ lockSet, uncommitted }: Grant, replacedLength = 0): string | undefined {
    if (this.calls >= maxTransactionCalls) return `makes more than ${maxTransactionCalls} calls`
    if (this.lockSet.size + lockSet.size > maxTransactionLocks) return `needs more than ${maxTransactionLocks} locks`
    if (this.length + lengthOf(lockSet, uncommitted) - replacedLength > maxTransactionLength) {
      return `changes more than ${maxTransactionLength} characters of JSON`
    }
    return undefined
  }

  /** The limit that one more call would break, not counting the locks that it holds already and the rows that it replaces. */
  exactExcessOf({ lockSet, uncommitted }: Grant): string | undefined {
    let replacedLength = 0
    for (const writes of uncommitted) {
      replacedLength += this.uncommitted.get(writes.service)?.lengthReplacedBy(writes) ?? 0
    }
    return this.excessOf({ lockSet: lockSet.difference(this.lockSet), uncommitted }, replacedLength)
  }

  /** Takes over the locks and the changes of a call. */
  add({ lockSet, uncommitted }: Grant): void {
    this.calls++
    if (this.lockSet.size === 0) this.lockSet = lockSet
    else this.lockSet.merge(lockSet)
    for (const writes of uncommitted) {
      const earlier = this.uncommitted.get(writes.service)
      if (earlier === undefined) this.uncommitted.set(writes.service, writes)
      else earlier.merge(writes)
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// What a home remembers of attempts that have ended, and for how long.
//
// An abort is remembered until the attempt's deadline, and no attempt begins or commits after that. A commit is remembered
// until all other clusters have finished it, so none of them asks again. An attempt without a record has therefore not
// begun if its deadline is still ahead, and is aborted otherwise.

const UnfinishedCommit = Schema.Struct({ sinceMs: Schema.Natural, clusters: Schema.Array(Cluster) })
/** A commit that other clusters have yet to finish. */
type UnfinishedCommit = typeof UnfinishedCommit.Type

/** The part of a snapshot for the decisions. */
const DecisionsImage = Schema.Struct({
  aborted: Schema.Array(Schema.Tuple([Schema.String, Schema.Natural, session])),
  committed: Schema.Array(Schema.Tuple([Schema.String, UnfinishedCommit])),
  abandoned: Schema.optionalKey(Schema.Array(Schema.String)),
})
type DecisionsImage = typeof DecisionsImage.Type

/** The decisions of one cluster. */
class Decisions {
  readonly aborted: Map<string, DecisionsImage["aborted"][number]> = new Map()
  readonly roomForAborts: Room = new Room(maxAbortedTransactions)
  readonly committed: Map<string, UnfinishedCommit>
  /** The commits of which some cluster is no longer told. If that returns after all, it asks for them. */
  private readonly abandoned: Set<string>

  constructor(image?: DecisionsImage) {
    image?.aborted.forEach((record) => this.remember(record))
    this.committed = new Map(image?.committed)
    this.abandoned = new Set(image?.abandoned)
  }

  get image(): DecisionsImage {
    const { abandoned, aborted, committed } = this
    return {
      aborted: [...aborted.values()],
      committed: [...committed],
      ...abandoned.size > 0 && { abandoned: [...abandoned] },
    }
  }

  get isEmpty(): boolean {
    return this.aborted.size === 0 && this.committed.size === 0 && this.abandoned.size === 0
  }

  fateOf(attempt: Attempt, nowMs: number): Fate {
    const name = nameOf(attempt)
    if (this.committed.has(name) || this.abandoned.has(name)) return "committed"
    return this.aborted.has(name) || nowMs >= attempt.deadlineMs ? "aborted" : "open"
  }

  commit(attempt: Attempt, clusters: ReadonlyArray<Cluster>, nowMs: number): void {
    if (clusters.length > 0) this.committed.set(nameOf(attempt), { sinceMs: nowMs, clusters })
  }

  /** Returns when the record expires. */
  abort(attempt: Attempt, nowMs: number, session: string | undefined): number {
    if (nowMs >= attempt.deadlineMs) return Infinity
    const [name, untilMs] = [nameOf(attempt), onGrid(attempt.deadlineMs)]
    this.remember(session === undefined ? [name, untilMs] : [name, untilMs, session])
    return untilMs
  }

  abandon(name: string): void {
    if (this.committed.has(name)) this.abandoned.add(name)
    const [oldest] = this.abandoned
    if (oldest !== undefined && this.abandoned.size > maxAbandonedCommits) this.abandoned.delete(oldest)
  }

  /** Notes that the cluster with this id has finished a commit. */
  noteFinished(name: string, id: string): void {
    const commit = this.committed.get(name)
    if (commit === undefined) return
    const clusters = commit.clusters.filter((cluster) => cluster.id !== id)
    if (clusters.length === 0) this.committed.delete(name)
    else this.committed.set(name, { ...commit, clusters })
  }

  /** Forgets old aborts. Returns when the next one expires. */
  expire(nowMs: number): number {
    let nextMs = Infinity
    for (const [name, untilMs] of this.aborted.values()) {
      if (untilMs > nowMs) nextMs = Math.min(nextMs, untilMs)
      else {
        this.count(name, -1)
        this.aborted.delete(name)
      }
    }
    return nextMs
  }

  private remember(record: DecisionsImage["aborted"][number]): void {
    const [name] = record
    this.count(name, -1)
    this.aborted.set(name, record)
    this.count(name, 1)
  }

  private count(name: string, amount: number): void {
    const record = this.aborted.get(name)
    if (record !== undefined) this.roomForAborts.take(ownersOf(name, record[2]), amount)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The work that waits for locks, the oldest first. It is part of the replicated state, so it runs in the very entry that
// frees its locks, and nothing younger can slip in between.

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

const ownersOfJob = (job: Job): ReadonlyArray<string> => job._tag === "Call" ? ownersOfSession(job.session) : []

class Waiters {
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

// ---------------------------------------------------------------------------------------------------------------------
// What replicas hold of transactions: the open ones, their locks, the queue for those locks, and the decisions.

/** The part of a snapshot for transactions. */
export const TransactionsImage = Schema.Struct({
  open: Schema.Array(OpenImage),
  waiters: Schema.Array(WaiterImage),
  decisions: DecisionsImage,
})
export type TransactionsImage = typeof TransactionsImage.Type

const name = Schema.String

/** A change to the records. */
export const TransactionWrite = Schema.Union([
  Schema.TaggedStruct("Joined", { ticket: Ticket, session }),
  Schema.TaggedStruct("Granted", { name, locks: Schema.Array(Lock), shadows: Schema.Array(UncommittedImage) }),
  Schema.TaggedStruct("Wounded", { name }),
  Schema.TaggedStruct("Ended", { name }),
  Schema.TaggedStruct("Enqueued", { waiter: WaiterImage }),
  Schema.TaggedStruct("Dequeued", { name }),
  Schema.TaggedStruct("Committed", { attempt: Attempt, others: Schema.Array(Cluster) }),
  Schema.TaggedStruct("Aborted", { attempt: Attempt, session }),
  Schema.TaggedStruct("Abandoned", { name }),
  Schema.TaggedStruct("Told", { name, cluster: Schema.String }),
  Schema.TaggedStruct("Expired", {}),
])
export type TransactionWrite = typeof TransactionWrite.Type

/** The records of one cluster. */
export class TransactionRecords {
  readonly open: Map<string, OpenTransaction> = new Map()
  /** The open transactions whose home must be asked to abort them. */
  readonly wounded: Set<OpenTransaction> = new Set()
  readonly locks: LockTable<OpenTransaction | Waiter> = new LockTable()
  /** The locks of the open transactions alone. */
  readonly held: LockTable<OpenTransaction> = new LockTable()
  readonly waiters: Waiters = new Waiters()
  readonly decisions: Decisions
  /** Nothing expires before this time. */
  nextExpiryMs: number = Infinity
  protected readonly places: Room = new Room(maxOpenTransactions)
  protected readonly lengths: Room = new Room(maxOpenLength)

  constructor(image?: TransactionsImage) {
    this.decisions = new Decisions(image?.decisions)
    image?.open.forEach((open) => this.enter(OpenTransaction.restore(open)))
    image?.waiters.forEach((waiter) => this.addWaiter(Waiter.restore(waiter)))
    this.findExpiry(-Infinity)
  }

  /** `undefined` if there is nothing to keep. */
  get image(): TransactionsImage | undefined {
    const { decisions, open, waiters } = this
    return open.size === 0 && waiters.isEmpty && decisions.isEmpty ? undefined : {
      open: Array.from(open.values(), ({ image }) => image),
      waiters: waiters.all.map(({ image }) => image),
      decisions: decisions.image,
    }
  }

  /** The claims that stand in the way of these locks, the oldest first: all holders, and older waiters. */
  blockersOf({ lockSet, rank }: Claim): ReadonlyArray<OpenTransaction | Waiter> {
    return this.locks.conflictsOf(lockSet, rank.name).filter((other) =>
      other instanceof OpenTransaction || byAge(other.rank, rank) < 0
    )
  }

  /** One claim that stands in the way, at a cost that hardly grows with the queue. */
  blockerOf(claim: Claim): OpenTransaction | Waiter | undefined {
    return this.locks.olderConflictOf(claim) ?? this.held.conflictsOf(claim.lockSet, claim.rank.name).at(-1)
  }

  /**
   * The locks for which a read must wait; `undefined` if its answer is good. Another cluster may have committed a transaction
   * that is still open here. One that is decided here hides nothing. Neither does one that got its locks after the read had
   * its turn for them, since it cannot have committed before the read began.
   */
  locksToAwait(lockSet: LockSet, awaited: ReadonlyArray<Lock> = []): ReadonlyArray<Lock> | undefined {
    const mayBeCommitted = (other: OpenTransaction) => !other.isAtHome
    return this.held.conflictsOf(lockSet.without(awaited)).some(mayBeCommitted) ? bounded(lockSet).locks : undefined
  }

  write(write: TransactionWrite, nowMs: number): void {
    switch (write._tag) {
      case "Joined":
        return this.enter(new OpenTransaction(write.ticket, nowMs, write.session))
      case "Granted": {
        const grant = { lockSet: new LockSet(write.locks), uncommitted: write.shadows.map(UncommittedWrites.restore) }
        return this.addGrant(this.named(write.name), grant)
      }
      case "Wounded":
        this.named(write.name).isWounded = true
        return void this.wounded.add(this.named(write.name))
      case "Ended":
        return this.remove(this.named(write.name))
      case "Enqueued":
        return this.addWaiter(Waiter.restore(write.waiter))
      case "Dequeued":
        return this.locks.delete(this.waiters.take(write.name))
      case "Committed":
        return this.decisions.commit(write.attempt, write.others, nowMs)
      case "Aborted":
        return this.expireAt(this.decisions.abort(write.attempt, nowMs, write.session))
      case "Abandoned":
        return this.decisions.abandon(write.name)
      case "Told":
        return this.decisions.noteFinished(write.name, write.cluster)
      case "Expired":
        return this.findExpiry(nowMs)
    }
  }

  protected named(name: string): OpenTransaction {
    return this.open.get(name) ?? violated(`the transaction ${name} is not open`)
  }

  protected addGrant(open: OpenTransaction, grant: Grant): void {
    const before = open.length
    open.add(grant)
    this.lengths.take(open.owners, open.length - before)
    this.locks.add(open, grant.lockSet)
    this.held.add(open, grant.lockSet)
  }

  protected addWaiter(waiter: Waiter): void {
    this.waiters.add(waiter)
    this.locks.add(waiter)
    this.expireAt(waiter.expiryMs)
  }

  private enter(open: OpenTransaction): void {
    this.open.set(open.name, open)
    this.locks.add(open)
    this.held.add(open)
    this.places.take(open.owners, 1)
    this.lengths.take(open.owners, open.length)
    if (open.isWounded) this.wounded.add(open)
    this.expireAt(open.expiryMs)
  }

  private remove(open: OpenTransaction): void {
    this.open.delete(open.name)
    this.wounded.delete(open)
    this.locks.delete(open)
    this.held.delete(open)
    this.places.take(open.owners, -1)
    this.lengths.take(open.owners, -open.length)
  }

  /** Forgets old aborts too. */
  private findExpiry(nowMs: number): void {
    this.nextExpiryMs = this.decisions.expire(nowMs)
    for (const { expiryMs } of [...this.open.values(), ...this.waiters.all]) this.expireAt(expiryMs)
  }

  private expireAt(ms: number): void {
    this.nextExpiryMs = Math.min(this.nextExpiryMs, onGrid(ms))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The evaluator's part: it grants locks, and wounds or commits transactions.

/** What transactions do to the rest of the state machine. */
export interface Effects {
  readonly nowMs: () => number
  readonly commit: (uncommitted: Iterable<UncommittedWrites>) => void
  /** A waiter has left the queue without its turn: its transaction has ended, or its time is over. */
  readonly dismiss: (waiter: Waiter) => void
}

/** Why an attempt may not begin. */
export const tooManyAborts = "its client had too many aborted attempts lately; each counts until its timeout is over"

/** The records of an evaluator. It notes each change to them for the write set. */
export class Transactions extends TransactionRecords {
  /**
   * Whether the batch is from a log of commands. Those keep their outcome, so they know no shares, no longest deadline,
   * no update locks and no abandoned commits, and their limits count a lock or a row for each call.
   */
  followsOldRules = true
  /** Whether a claim has gone since the waiters were last looked at. */
  hasFreed = false
  private writes: Array<TransactionWrite> = []
  private readonly effects: Effects

  constructor(effects: Effects, installed: TransactionRecords) {
    super(installed.image)
    this.nextExpiryMs = installed.nextExpiryMs
    this.effects = effects
  }

  /** The changes since the last call. */
  takeWrites(): ReadonlyArray<TransactionWrite> {
    const { writes } = this
    this.writes = []
    return writes
  }

  override write(write: TransactionWrite): void {
    this.writes.push(write)
    super.write(write, this.effects.nowMs())
  }

  /** The record of an attempt, which its first call makes. If it can make no further call, returns the reason. */
  join(ticket: Ticket, session: string): OpenTransaction | string {
    const nowMs = this.effects.nowMs()
    const known = this.open.get(nameOf(ticket))
    if (known?.isWounded === true) return "an older transaction needs its locks"
    if (ticket.home === null && this.decisions.fateOf(ticket, nowMs) !== "open") return causeOfAbort(ticket, nowMs)
    const owner = this.followsOldRules ? {} : { session }
    const owners = known?.owners ?? ownersOf(nameOf(ticket), owner.session)
    if (!this.lengths.admits(owners)) return "its client's open transactions filled their room; run fewer at once"
    if (known !== undefined) return known
    if (ticket.home === null && ticket.deadlineMs > this.latestDeadlineMs) {
      return `its deadline lay more than ${maxDeadlineMs} ms ahead of its home's time`
    }
    if (!this.places.admits(owners)) return "its client had too many open transactions; run fewer at once"
    if (!this.decisions.roomForAborts.admits(owners)) return tooManyAborts
    this.write({ _tag: "Joined", ticket, ...owner })
    return this.named(nameOf(ticket))
  }

  /** The limit that a transaction would break with one more call, if any. */
  excessOf(open: OpenTransaction, grant: Grant): string | undefined {
    const excess = open.excessOf(grant)
    return excess === undefined || this.followsOldRules ? excess : open.exactExcessOf(grant)
  }

  /** Gives a transaction the locks and the changes of a call. Nothing may stand in its way. */
  grant(open: OpenTransaction, grant: Grant): void {
    const { lockSet: { locks }, uncommitted } = grant
    this.writes.push({ _tag: "Granted", name: open.name, locks, shadows: uncommitted.map(({ image }) => image) })
    this.addGrant(open, grant)
  }

  /** Aborts the younger holders of these locks. One with another home keeps them until that has agreed. */
  wound(lockSet: LockSet, rank: Rank): void {
    for (const other of this.held.conflictsOf(lockSet, rank.name)) {
      if (byAge(other.rank, rank) < 0) continue
      if (other.isAtHome) this.abort(other.ticket, other.session)
      else if (!other.isWounded) {
        this.write({ _tag: "Wounded", name: other.name })
        this.dismissCallsOf(other)
      }
    }
  }

  mayWait(job: Job): boolean {
    return job._tag === "Due" || this.waiters.admits(this.followsOldRules ? [] : ownersOfJob(job))
  }

  enqueue(waiter: Waiter): void {
    this.writes.push({ _tag: "Enqueued", waiter: waiter.image })
    this.addWaiter(waiter)
  }

  dequeue(waiter: Waiter): void {
    this.write({ _tag: "Dequeued", name: waiter.name })
    this.hasFreed = true
  }

  /** Takes each waiter whose turn has come out of the queue, the oldest first, and lets it run. */
  wake(run: (waiter: Waiter) => void): void {
    while (this.hasFreed) {
      this.hasFreed = false
      for (const waiter of this.waiters.all) {
        if (!this.waiters.has(waiter) || this.exists(waiter.behind)) continue
        waiter.behind = this.blockerOf(waiter)
        if (waiter.behind !== undefined) continue
        this.dequeue(waiter)
        run(waiter)
      }
    }
  }

  /** Carries out an order. Returns how it found the attempts that this cluster decides, or why it is refused. */
  carryOut(order: Order, session: string): ReadonlyArray<Fate> | string {
    const nowMs = this.effects.nowMs()
    switch (order._tag) {
      case "Commit": {
        const found = this.decisions.fateOf(order.attempt, nowMs)
        if (found === "open" && order.others.length > 0) {
          this.write({ _tag: "Committed", attempt: order.attempt, others: order.others })
        }
        this.end(nameOf(order.attempt), "here", found !== "aborted")
        return [found]
      }
      case "Ask":
        return this.followsOldRules ? this.answer(order) : this.refusalOf(order, session) ?? this.answer(order, session)
      case "Finish":
        for (const name of order.committed) this.end(name, "elsewhere", true)
        for (const name of order.aborted) this.end(name, "elsewhere", false)
        return []
      case "Forget":
        for (const name of order.names) {
          if (order.isAbandoned === true && !this.followsOldRules) this.write({ _tag: "Abandoned", name })
          this.write({ _tag: "Told", name, cluster: order.cluster })
        }
        return []
    }
  }

  /** Aborts the attempts whose time is over, and drops old waiters and decisions. */
  expire(nowMs: number): void {
    if (nowMs < this.nextExpiryMs) return
    for (const { expiryMs, session, ticket } of this.open.values()) if (expiryMs <= nowMs) this.abort(ticket, session)
    for (const waiter of this.waiters.all) if (waiter.expiryMs <= nowMs) this.dismiss(waiter)
    this.write({ _tag: "Expired" })
  }

  private exists(claim: Claim | undefined): boolean {
    if (claim instanceof Waiter) return this.waiters.has(claim)
    return claim instanceof OpenTransaction && this.open.get(claim.name) === claim
  }

  private get latestDeadlineMs(): number {
    return this.followsOldRules ? Infinity : this.effects.nowMs() + maxDeadlineMs
  }

  /** An attempt that has not called yet needs a record too if it is aborted, and that takes the sender's room. */
  private refusalOf({ attempts }: Ask, session: string): string | undefined {
    const { length } = attempts.filter(({ aborts, attempt }) =>
      aborts && !this.open.has(nameOf(attempt)) && this.decisions.fateOf(attempt, this.effects.nowMs()) === "open"
    )
    return length === 0 || this.decisions.roomForAborts.admits(ownersOfSession(session), length - 1)
      ? undefined
      : tooManyAborts
  }

  private answer({ attempts }: Ask, sender?: string): ReadonlyArray<Fate> {
    return attempts.map(({ aborts, attempt }) => {
      const [found, open] = [this.decisions.fateOf(attempt, this.effects.nowMs()), this.open.get(nameOf(attempt))]
      const ends = found === "aborted" ? open !== undefined || this.followsOldRules : found === "open" && aborts
      if (ends) this.abort(attempt, open?.session ?? sender)
      return found
    })
  }

  /** A record that ends before its deadline still outlasts the attempt at its client several times over. */
  private abort(attempt: Attempt, session: string | undefined): void {
    const deadlineMs = Math.min(attempt.deadlineMs, this.latestDeadlineMs)
    this.write({ _tag: "Aborted", attempt: { ...attempt, deadlineMs }, ...session && { session } })
    this.end(nameOf(attempt), "here", false)
  }

  /** Ends an attempt if it is open, and was decided where it should be. */
  private end(name: string, decided: "here" | "elsewhere", commits: boolean): void {
    const open = this.open.get(name)
    if (open === undefined || open.isAtHome !== (decided === "here")) return
    this.write({ _tag: "Ended", name })
    this.hasFreed = true
    this.dismissCallsOf(open)
    if (commits) this.effects.commit(open.uncommitted.values())
  }

  private dismissCallsOf({ rank }: OpenTransaction): void {
    for (const waiter of this.waiters.of(rank)) this.dismiss(waiter)
  }

  private dismiss(waiter: Waiter): void {
    this.dequeue(waiter)
    this.effects.dismiss(waiter)
  }
}
