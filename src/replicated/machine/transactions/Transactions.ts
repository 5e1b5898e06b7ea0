/**
 * The transactions of one cluster: two-phase locking with wound-wait (Rosenkrantz, Stearns and Lewis, 1978), and its side
 * of two-phase commit.
 *
 * Whoever needs a lock waits for older claims, and has younger holders aborted. So all lasting waits lead from the young
 * to the old: there is no deadlock, and the oldest never loses.
 *
 * @module
 */
import { maxDeadlineMs } from "../../wire/limits.ts"
import {
  type Ask,
  type Attempt,
  causeOfAbort,
  type Fate,
  nameOf,
  type Order,
  type Ticket,
} from "../../wire/transactions.ts"
import { byAge, type Claim, type LockSet, type Rank } from "./locks.ts"
import { type Grant, OpenTransaction, ownersOf } from "./OpenTransaction.ts"
import { ownersOfSession } from "./Room.ts"
import { TransactionRecords, type TransactionWrite } from "./TransactionRecords.ts"
import type { UncommittedWrites } from "./UncommittedWrites.ts"
import { type Job, ownersOfJob, Waiter } from "./Waiters.ts"

/** What transactions do to the rest of the state machine. */
export interface Effects {
  readonly nowMs: () => number
  readonly commit: (uncommitted: Iterable<UncommittedWrites>) => void
  /** Whether this version can take what a transaction has changed. Otherwise its home aborts it. */
  readonly mayCommit: (open: OpenTransaction) => boolean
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
  /** Those that the next batch aborts or wounds, because this version cannot go on with them. */
  readonly toEvict: Set<OpenTransaction> = new Set()
  private writes: Array<TransactionWrite> = []
  private readonly effects: Effects

  constructor(effects: Effects, installed: TransactionRecords) {
    super(installed.image)
    this.nextExpiryMs = installed.nextExpiryMs
    this.effects = effects
  }

  /** The service's time. */
  get nowMs(): number {
    return this.effects.nowMs()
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
    if (known?.isWounded === true) return "an older transaction needs its locks, or a deploy has ended it"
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
      if (byAge(other.rank, rank) >= 0) this.abortOrWound(other)
    }
  }

  evict(open: OpenTransaction): void {
    if (!open.isWounded) this.toEvict.add(open)
  }

  /** Call it at the start of a batch. */
  carryOutEvictions(): void {
    if (this.toEvict.size === 0) return
    for (const open of this.toEvict) if (this.exists(open)) this.abortOrWound(open)
    this.toEvict.clear()
  }

  mayWait(job: Job): boolean {
    return job._tag === "Due" || this.waiters.admits(this.followsOldRules ? [] : ownersOfJob(job))
  }

  /** Work outside a transaction keeps no lock, so it delays nobody by passing those that wait. It waits only for holders. */
  passesQueue(job: Job): boolean {
    return !this.followsOldRules && (job._tag !== "Call" || job.transaction === undefined)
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
        waiter.behind = this.passesQueue(waiter.job) ? this.held.anyConflictOf(waiter.lockSet) : this.blockerOf(waiter)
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
        const open = this.open.get(nameOf(order.attempt))
        if (open?.isAtHome === true && !this.effects.mayCommit(open)) this.abort(open.ticket, open.session)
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

  private abortOrWound(open: OpenTransaction): void {
    if (open.isAtHome) this.abort(open.ticket, open.session)
    else if (!open.isWounded) {
      this.write({ _tag: "Wounded", name: open.name })
      this.dismissCallsOf(open)
    }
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
      const found = this.decisions.fateOf(attempt, this.effects.nowMs())
      const open = this.open.get(nameOf(attempt))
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
