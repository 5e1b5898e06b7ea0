/**
 * Decides when handlers run while there are locks. Each runs speculatively first. If nothing stands in the way of the
 * locks that it turns out to need, it takes effect; otherwise it waits, and runs again in its turn.
 *
 * @module
 */
import { violated } from "../../../internal/invariant.ts"
import type { Ticket } from "../../wire/transactions.ts"
import { type Answer, type Call, done } from "../Batch.ts"
import * as ClusterVersion from "../log/ClusterVersion.ts"
import type { DueRow } from "../due/DueRows.ts"
import { maxLockWaitMs, maxTransactionLocks, onGrid } from "../limits.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import type { KeptAnswer } from "../sessions/Sessions.ts"
import type { Timestamp } from "../run/Timestamp.ts"
import { bounded, type Claim, type Lock, LockSet, type Rank, untilEndOf } from "./locks.ts"
import { SpeculativeRun } from "./SpeculativeRun.ts"
import type { TransactionRecords } from "./TransactionRecords.ts"
import { type Effects, Transactions } from "./Transactions.ts"
import type { UncommittedWrites } from "./UncommittedWrites.ts"
import { type Job, nameOfJob, Waiter } from "./Waiters.ts"
import { findRow, maxWaitingRows, nameOfRow } from "./waitingRows.ts"

/** A leader's say in the queue for locks. */
export interface QueuePace {
  /** Whether a call whose locks are free again may run in this batch. If not, it goes back to its node's queue. */
  resumes(call: Call): boolean
  /** Called when a waiter leaves the queue for locks without its run. */
  left(waiter: Waiter): void
  /** When the job with this name began to wait, if it has left the queue in an earlier batch. */
  beganMsOf(job: string): number | undefined
  /** Whether the batch is the turn of a slow row. */
  isForSlowRow(): boolean
}

/** The state machine, as the scheduler sees it. */
export interface Runner {
  readonly timestamp: Timestamp
  /** `undefined` if this node lacks the service. */
  readonly instanceOf: (service: string) => ServiceInstance | undefined
  /** Lets the changes of a single call take effect, or those of a transaction. */
  readonly commit: (writes: UncommittedWrites, as: "asItIs" | "committed") => void
  /** Whether a transaction with these changes and locks may make further calls, and whether its home may commit it. */
  readonly mayGoOn: (writes: UncommittedWrites, held: LockSet) => boolean
  readonly mayCommit: (writes: UncommittedWrites, held: LockSet) => boolean
  /** Applies a call again, within its session. */
  readonly call: (call: Call) => Answer
  readonly pace: () => QueuePace | undefined
  readonly runDue: (service: ServiceInstance) => void
  /** Runs one due row, if the batch has time. */
  readonly runRow: (service: ServiceInstance, row: DueRow) => void
  /** Runs the due rows whose locks are free again, if a leader has kept track of them. */
  readonly runFreedRows: () => void
}

/** The later answer to a job that had to wait. For a read, `done` says that it has had its turn. */
export type Late = readonly [job: string, answer: Answer]

/** Whom a run has had to wait for, and the locks that it needed. */
export interface Blocker {
  readonly rank: Rank
  readonly lockSet: LockSet
}

const aborted = (problem: string): Answer => ({ _tag: "Invalid", problem, reason: "Aborted" })

const abortedInQueue = "it waited for a lock until its timeout, or until it had to give way; see synod transactions"

const queueIsFull: Answer = {
  _tag: "Unavailable",
  why: "too many calls wait for locks; try again later",
  isPause: true,
}

/** The job has a place in the queue, so it may take effect later. */
const waiting: Answer = { _tag: "Unknown", why: "it waits for the locks of a transaction (see synod transactions)" }

/** The later answer to a call whose locks are free, but whose batch has no time left. It has had no effect. */
export const deferred: Answer = { _tag: "Unknown", why: "it has waited for locks, and must be sent again" }

/** Whether this is the first answer to a job that waits. */
export const isWaiting = (answer: unknown): boolean => answer === waiting

/**
 * From this attempt on, reads take update locks. Transactions that read and then write one row would otherwise all share
 * it, and each winner would abort all the others. One lost attempt may be chance, and should not make readers queue.
 */
const firstUpdatingAttempt = 3

export class Scheduler {
  readonly transactions: Transactions
  /** The late answers of the latest batch. */
  late: Array<Late> = []
  /** The waiter that is running. If it must wait again, it keeps its age. */
  private woken: Waiter | undefined
  private readonly blockersOfDueWork = new Map<string, Blocker>()
  private readonly runner: Runner

  constructor(runner: Runner, installed: TransactionRecords) {
    this.runner = runner
    const effects: Effects = {
      nowMs: () => runner.timestamp.nowMs,
      commit: (uncommitted) => Iterator.from(uncommitted).forEach((writes) => runner.commit(writes, "committed")),
      mayCommit: ({ lockSet, uncommitted }) =>
        uncommitted.values().every((writes) => runner.mayCommit(writes, lockSet)),
      dismiss: (waiter) => {
        const { job, name } = waiter
        runner.pace()?.left(waiter)
        const isOfTransaction = job._tag === "Call" && job.transaction !== undefined
        this.late.push([name, isOfTransaction ? aborted(abortedInQueue) : waiting])
      },
    }
    this.transactions = new Transactions(effects, installed)
  }

  /** Begins a batch. */
  enter(rules: number = ClusterVersion.first): void {
    this.transactions.followsOldRules = rules < ClusterVersion.withWriteSets
    this.late = []
    this.transactions.expire(this.runner.timestamp.nowMs)
    this.transactions.carryOutEvictions()
  }

  /** Runs a call, within its transaction or by itself. Returns its exit, or an answer that must not be kept. */
  call(call: Call, run: (speculation: SpeculativeRun) => KeptAnswer | Answer): KeptAnswer | Answer {
    if (this.transactions.waiters.find(call) !== undefined) return waiting
    if (call.transaction !== undefined) return this.callWithin(call.transaction, call, run)
    const speculation = new SpeculativeRun()
    const kept = run(speculation)
    return "_tag" in kept ? kept : this.settle(call, speculation) ?? kept
  }

  /**
   * A speculative run of due work. A service has one place in the queue, and all its waiting work is due again in that turn.
   * A leader names the row, which then gets a place of its own too.
   */
  speculationOfDueWork({ service: { name } }: ServiceInstance, row?: DueRow): SpeculativeRun {
    return new SpeculativeRun(undefined, (speculation) => {
      if (this.settle({ _tag: "Due", name }, speculation) === undefined) return true
      if (row !== undefined) this.enqueueRow(name, row)
      return false
    })
  }

  /** Whom the due work of a service has last had to wait for, since the previous call. */
  takeBlocker(service: string): Blocker | undefined {
    const blocker = this.blockersOfDueWork.get(service)
    this.blockersOfDueWork.delete(service)
    return blocker
  }

  stillBlocks({ lockSet, rank }: Blocker): boolean {
    return this.transactions.held.conflictsOf(lockSet).some((other) => other.rank.name === rank.name)
  }

  hasPlace(service: string, row: DueRow): boolean {
    return this.transactions.waiters.find({ _tag: "Due", name: nameOfRow(service, row) }) !== undefined
  }

  /** Gives a read a place in the queue, or its turn at once. */
  awaitLocks(name: string, locks: ReadonlyArray<Lock>): Answer {
    const job: Job = { _tag: "Read", name }
    if (this.transactions.waiters.find(job) !== undefined) return waiting
    const answer = this.waitIfLocked(job, this.neededToRead(new LockSet(locks)))
    if (answer === undefined) this.late.push([nameOfJob(job), done])
    return answer ?? waiting
  }

  /** Only a transaction that is open now, and has another home, may have committed before the read began. */
  private neededToRead(lockSet: LockSet): LockSet {
    const { followsOldRules, held } = this.transactions
    if (followsOldRules) return lockSet
    return new LockSet(held.conflictsOf(lockSet).flatMap((open) => open.isAtHome ? [] : untilEndOf(open)))
  }

  /** Runs all jobs whose turn has come. Call it after each entry. */
  wake(): void {
    if (this.transactions.hasFreed) this.runner.runFreedRows()
    this.transactions.wake(this.resume)
  }

  private readonly resume = (waiter: Waiter): void => {
    const { job, name } = waiter
    if (job._tag === "Read") return void this.late.push([name, done])
    this.woken = waiter
    if (job._tag === "Call") {
      const answer = this.runner.pace()?.resumes(job) !== false ? this.runner.call(job) : deferred
      if (answer === deferred) this.runner.pace()?.left(waiter)
      if (answer !== waiting) this.late.push([name, answer])
    } else this.resumeDueWork(job.name)
    this.woken = undefined
  }

  private resumeDueWork(name: string): void {
    const { instanceOf, runDue, runRow } = this.runner
    const service = instanceOf(name)
    if (service !== undefined) {
      service.dueWork.resume()
      return runDue(service)
    }
    const found = findRow(name, instanceOf)
    if (found !== undefined) runRow(found.service, found.row)
  }

  /** Of the quick rows that wait for the same locks, only the first gets a place. */
  private enqueueRow(service: string, row: DueRow): void {
    const { lockSet } = this.blockersOfDueWork.get(service) ?? violated("a due row waits without a blocker")
    const { marks } = this.contested(lockSet)
    const isOfRow = ({ job }: Waiter) => job._tag === "Due" && this.runner.instanceOf(job.name) === undefined
    const others = this.transactions.waiters.all.filter(isOfRow)
    const isSlow = this.runner.pace()?.isForSlowRow() === true
    if (others.length >= maxWaitingRows[isSlow ? "slow" : "quick"]) return
    if (!isSlow && others.some((other) => marks.isSubsetOf(other.lockSet.marks))) return
    const name = nameOfRow(service, row)
    this.waitIfLocked({ _tag: "Due", name }, lockSet)
    this.blockersOfDueWork.delete(name)
  }

  private callWithin(
    ticket: Ticket,
    call: Call,
    run: (speculation: SpeculativeRun) => KeptAnswer | Answer,
  ): KeptAnswer | Answer {
    const { transactions } = this
    const open = transactions.join(ticket, call.session)
    if (typeof open === "string") return aborted(open)
    for (const [name, writes] of open.uncommitted) {
      if (!this.runner.mayGoOn(writes, open.lockSet)) {
        return aborted(`it began under another version of "${name}"`)
      }
    }
    const speculation = new SpeculativeRun(open.uncommitted)
    const kept = run(speculation)
    // It must not hold its locks while it waits for a deploy: a migration may wait for them.
    if ("_tag" in kept) return kept._tag === "Unavailable" && kept.isFinal !== true ? aborted(kept.why) : kept
    const result = speculation.finish()
    const excess = transactions.excessOf(open, result)
    if (excess !== undefined) {
      return { _tag: "Invalid", problem: `its transaction ${excess} in one cluster; split the transaction` }
    }
    if (ticket.number >= firstUpdatingAttempt && !transactions.followsOldRules) result.lockSet.addUpdates()
    const claim = { lockSet: result.lockSet, rank: open.rank }
    if (transactions.blockerOf(claim) !== undefined) {
      transactions.wound(claim.lockSet, claim.rank)
      if (transactions.blockerOf(claim) !== undefined) return this.wait(call, claim, Infinity)
    }
    transactions.grant(open, result)
    return kept
  }

  /** Lets a run outside any transaction take effect. If it must wait, returns the answer that says so. */
  private settle(job: Job, speculation: SpeculativeRun): Answer | undefined {
    const { lockSet, uncommitted } = speculation.finish()
    const answer = this.waitIfLocked(job, lockSet)
    if (answer === undefined) uncommitted.forEach((writes) => this.runner.commit(writes, "asItIs"))
    return answer
  }

  private waitIfLocked(job: Job, lockSet: LockSet): Answer | undefined {
    const { runner: { timestamp: { nowMs } }, transactions } = this
    if (!transactions.locks.hasConflict(lockSet)) return undefined
    const earlier = transactions.waiters.find(job) ?? (this.woken?.name === nameOfJob(job) ? this.woken : undefined)
    const blocker = transactions.passesQueue(job)
      ? transactions.held.conflictsOf(lockSet)[0]
      : transactions.blockerOf({ lockSet, rank: this.rankOf(job, lockSet, earlier) })
    if (blocker === undefined) return undefined
    if (job._tag === "Due") this.blockersOfDueWork.set(job.name, { lockSet, rank: blocker.rank })
    if (earlier !== undefined && transactions.waiters.has(earlier)) return waiting
    const wanted = this.wantedBy(job, lockSet)
    const expiryMs = earlier?.expiryMs ?? (job._tag === "Due" ? Infinity : onGrid(nowMs + maxLockWaitMs))
    return this.wait(job, { lockSet: wanted, rank: this.rankOf(job, wanted, earlier) }, expiryMs)
  }

  /** The locks that a job queues for. Those of due work include the lane of a message, which would hold up its sender. */
  private wantedBy(job: Job, lockSet: LockSet): LockSet {
    if (this.transactions.followsOldRules) return bounded(lockSet)
    return job._tag === "Due" || lockSet.size > maxTransactionLocks ? this.contested(lockSet) : lockSet
  }

  /** The locks that are in the way. Of too many, it takes some that are held, so that their job is sure to wait. */
  private contested({ locks, size }: LockSet): LockSet {
    const claims = size > maxTransactionLocks ? this.transactions.held : this.transactions.locks
    const kept = locks.values().filter((lock) => lock._tag === "Shared" || claims.hasConflict(new LockSet([lock])))
    const shared = locks.filter(({ _tag }) => _tag === "Shared")
    return new LockSet([...kept.take(maxTransactionLocks), ...shared])
  }

  /** A job outside any transaction wounds nobody. So it counts as younger than all holders, whatever their clocks say. */
  private rankOf(job: Job, lockSet: LockSet, earlier: Waiter | undefined): Rank {
    const { dateMs, nowMs } = this.runner.timestamp
    const youngest = this.transactions.held.conflictsOf(lockSet).at(-1)
    const ownMs = earlier?.rank.beganMs ?? this.runner.pace()?.beganMsOf(nameOfJob(job)) ?? dateMs ?? nowMs
    const beganMs = Math.max(ownMs, (youngest?.rank.beganMs ?? -Infinity) + 1)
    return { beganMs: Math.min(beganMs, Number.MAX_SAFE_INTEGER), name: nameOfJob(job) }
  }

  private wait(job: Job, { lockSet, rank }: Claim, expiryMs: number): Answer {
    if (!this.transactions.mayWait(job)) return queueIsFull
    this.transactions.enqueue(new Waiter(job, rank, lockSet, expiryMs))
    return waiting
  }
}
