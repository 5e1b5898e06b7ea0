/**
 * Decides when handlers run while there are locks. Each runs as a trial first. If nothing stands in the way of the locks
 * that it turns out to need, it takes effect; otherwise it waits, and runs again in its turn.
 *
 * @module
 */
import type { Ticket } from "../../wire/transactions.ts"
import type { Answer } from "../answers.ts"
import type { Call } from "../Batch.ts"
import type { Limits } from "../Limits.ts"
import type { Moment } from "../Moment.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import type { Kept } from "../Sessions.ts"
import { Footprint, type Lock } from "./Footprint.ts"
import { ofOne, onGrid, waitMs } from "./limits.ts"
import type { Claim, Rank } from "./LockTable.ts"
import { OpenTransaction } from "./OpenTransaction.ts"
import { install, type Shadow } from "./Shadow.ts"
import { type Effects, Transactions, type TransactionsImage } from "./Transactions.ts"
import { Trial } from "./Trial.ts"
import { type Job, nameOfJob, Waiter } from "./Waiters.ts"

/** The state machine, as the scheduler sees it. */
export interface Runner {
  readonly moment: Moment
  readonly limits: () => Limits
  readonly reachOf: (service: ServiceInstance) => ReadonlyArray<ServiceInstance>
  /** Call it before the state of a service changes. */
  readonly activate: (service: ServiceInstance) => void
  readonly instanceOf: (service: string) => ServiceInstance
  /** Applies a call again, within its session. */
  readonly call: (call: Call) => Answer
  readonly runDue: (service: ServiceInstance) => void
}

/** The later answer to a job that had to wait. */
export type Late = readonly [job: string, answer: Answer]

const aborted = (problem: string): Answer => ({ _tag: "Invalid", problem, reason: "Aborted" })

const crowded: Answer = { _tag: "Unavailable", why: "too many calls wait for locks; try again later" }

/** The job has a place in the queue, so it may take effect later. */
const waiting: Answer = { _tag: "Unknown", why: "it waits for the locks of a transaction (see synod transactions)" }

/** Whether this is the first answer to a job that waits. */
export const isWaiting = (answer: unknown): boolean => answer === waiting

/** If a waiter needs too many locks, it waits for the whole services instead. */
const bounded = (footprint: Footprint): Footprint =>
  footprint.size <= ofOne.locks ? footprint : new Footprint(
    footprint.locks.flatMap(({ _tag, service }): ReadonlyArray<Lock> =>
      _tag === "Shared" ? [{ _tag, service }, { _tag: "Exclusive", service }] : []
    ),
  )

/** The scheduler of one state machine. */
export class Scheduler {
  transactions: Transactions
  /** The late answers of the latest batch. */
  late: Array<Late> = []
  /** Called within a batch, at the moment when a read may run. */
  onTurn: (job: string) => void = () => {}
  /** The waiter that is running. If it must wait again, it keeps its age. */
  private woken: Waiter | undefined
  private readonly runner: Runner
  private readonly effects: Effects

  constructor(runner: Runner) {
    this.runner = runner
    this.effects = {
      nowMs: () => runner.moment.nowMs,
      commit: (shadows) => this.install(shadows, "committed"),
      dismiss: ({ job, name }) => {
        const isOfTransaction = job._tag === "Call" && job.transaction !== undefined
        this.late.push([name, isOfTransaction ? aborted("it was aborted while it waited for a lock") : waiting])
      },
    }
    this.transactions = new Transactions(this.effects)
  }

  /** Reads the transactions of a snapshot. Returns a function that installs them. */
  prepare(image: TransactionsImage | undefined): () => void {
    const transactions = image === undefined
      ? new Transactions(this.effects)
      : Transactions.restore(this.effects, image, this.runner.instanceOf)
    return () => void (this.transactions = transactions)
  }

  /** Begins a batch. */
  enter(): void {
    if (this.late.length > 0) this.late = []
    this.transactions.expire(this.runner.moment.nowMs)
  }

  /** Whether a handler of this service could meet a lock. If not, it needs no trial. */
  concerns(service: ServiceInstance): boolean {
    const { locks } = this.transactions
    if (locks.isEmpty) return false
    const isLocked = ({ service: { name } }: ServiceInstance) => locks.concerns(name)
    return isLocked(service) || this.runner.reachOf(service).some(isLocked)
  }

  /** Runs a call, within its transaction or by itself. Returns its exit, or an answer that must not be kept. */
  call(call: Call, run: (trial: Trial) => Kept): Kept | Answer {
    if (this.transactions.waiters.find(call) !== undefined) return waiting
    if (call.transaction !== undefined) return this.callWithin(call.transaction, call, run)
    const trial = new Trial()
    const kept = run(trial)
    return this.settle(call, trial) ?? kept
  }

  /** The trial for due work, if it needs one. All that a service must put off runs in the turn of the first. */
  trialOfDueWork(service: ServiceInstance): Trial | undefined {
    if (!this.concerns(service)) return undefined
    return new Trial(
      undefined,
      (trial) => this.settle({ _tag: "Due", name: service.service.name }, trial) === undefined,
    )
  }

  /**
   * The locks for which a read must wait, given its trial; `undefined` if its answer is good. Another cluster may have
   * committed a transaction that is still open here. One that is decided here hides nothing.
   */
  locksToAwait(trial: Trial): ReadonlyArray<Lock> | undefined {
    const { footprint } = trial.finish()
    const mayBeCommitted = (rival: Claim) => rival instanceof OpenTransaction && !rival.isAtHome
    return this.transactions.locks.rivalsOf(footprint).some(mayBeCommitted) ? bounded(footprint).locks : undefined
  }

  /** Gives a read a place in the queue, or its turn at once. */
  awaitLocks(name: string, locks: ReadonlyArray<Lock>): Answer {
    const job: Job = { _tag: "Read", name }
    if (this.transactions.waiters.find(job) !== undefined) return waiting
    const answer = this.waitIfLocked(job, new Footprint(locks))
    if (answer === undefined) this.onTurn(nameOfJob(job))
    return answer ?? waiting
  }

  /** Runs all jobs whose turn has come. Call it after each entry. */
  wake(): void {
    this.transactions.wake(this.resume)
  }

  private readonly resume = (waiter: Waiter): void => {
    const { job, name } = waiter
    if (job._tag === "Read") return this.onTurn(name)
    this.woken = waiter
    if (job._tag === "Call") {
      const answer = this.runner.call(job)
      if (answer !== waiting) this.late.push([name, answer])
    } else {
      const service = this.runner.instanceOf(job.name)
      service.dueWork.resume()
      this.runner.runDue(service)
    }
    this.woken = undefined
  }

  private callWithin(ticket: Ticket, call: Call, run: (trial: Trial) => Kept): Kept | Answer {
    const { transactions } = this
    const open = transactions.join(ticket)
    if (typeof open === "string") return aborted(open)
    const trial = new Trial(open.shadows)
    const kept = run(trial)
    const result = trial.finish()
    const excess = open.excessOf(result)
    if (excess !== undefined) {
      return { _tag: "Invalid", problem: `its transaction ${excess} in one cluster; split the transaction` }
    }
    const claim = { footprint: result.footprint, rank: open.rank }
    if (transactions.obstaclesTo(claim).length > 0) {
      transactions.wound(claim.footprint, claim.rank)
      if (transactions.obstaclesTo(claim).length > 0) return this.wait(call, claim, Infinity)
    }
    transactions.grant(open, result)
    return kept
  }

  /** Lets a trial outside any transaction take effect. If it must wait, returns the answer that says so. */
  private settle(job: Job, trial: Trial): Answer | undefined {
    const { footprint, shadows } = trial.finish()
    const answer = this.waitIfLocked(job, footprint)
    if (answer === undefined) this.install(shadows, "asItIs")
    return answer
  }

  private waitIfLocked(job: Job, footprint: Footprint): Answer | undefined {
    const { runner: { moment: { nowMs } }, transactions } = this
    if (transactions.locks.rivalsOf(footprint).length === 0) return undefined
    const earlier = transactions.waiters.find(job) ?? (this.woken?.name === nameOfJob(job) ? this.woken : undefined)
    if (transactions.obstaclesTo({ footprint, rank: this.rankOf(job, footprint, earlier) }).length === 0) {
      return undefined
    }
    if (earlier !== undefined && transactions.waiters.has(earlier)) return waiting
    const wanted = bounded(footprint)
    const expiryMs = earlier?.expiryMs ?? (job._tag === "Due" ? Infinity : onGrid(nowMs + waitMs))
    return this.wait(job, { footprint: wanted, rank: this.rankOf(job, wanted, earlier) }, expiryMs)
  }

  /** A job outside any transaction wounds nobody. So it counts as younger than all holders, whatever their clocks say. */
  private rankOf(job: Job, footprint: Footprint, earlier: Waiter | undefined): Rank {
    const { dateMs, nowMs } = this.runner.moment
    const youngest = this.transactions.locks.rivalsOf(footprint).findLast((rival) => rival instanceof OpenTransaction)
    const beganMs = Math.max(earlier?.rank.beganMs ?? dateMs ?? nowMs, (youngest?.rank.beganMs ?? -Infinity) + 1)
    return { beganMs: Math.min(beganMs, Number.MAX_SAFE_INTEGER), name: nameOfJob(job) }
  }

  private wait(job: Job, { footprint, rank }: Claim, expiryMs: number): Answer {
    if (this.transactions.waiters.isFull && job._tag !== "Due") return crowded
    this.transactions.enqueue(new Waiter(job, rank, footprint, expiryMs))
    return waiting
  }

  private install(shadows: Iterable<Shadow>, as: "asItIs" | "committed"): void {
    install(shadows, (shadow) => {
      this.runner.activate(shadow.instance)
      return shadow[as]
    }, this.runner.limits())
  }
}
