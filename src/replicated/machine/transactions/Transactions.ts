/**
 * The transactions of one cluster: two-phase locking with wound-wait (Rosenkrantz, Stearns and Lewis, 1978), and its side
 * of two-phase commit.
 *
 * Whoever needs a lock waits for older claims, and has younger holders aborted. So all lasting waits lead from the young
 * to the old: there is no deadlock, and the oldest never loses.
 *
 * @module
 */
import { type Attempt, type Fate, nameOf, type Order, type Ticket } from "../../wire/transactions.ts"
import type { Footprint } from "./Footprint.ts"
import { ofAll } from "./limits.ts"
import { byAge, type Claim, type Rank } from "./LockTable.ts"
import { type Grant, OpenTransaction } from "./OpenTransaction.ts"
import type { Shadow } from "./Shadow.ts"
import { TransactionRecords, type TransactionWrite } from "./TransactionRecords.ts"
import { Waiter } from "./Waiters.ts"

/** What transactions do to the rest of the state machine. */
export interface Effects {
  readonly nowMs: () => number
  readonly commit: (shadows: Iterable<Shadow>) => void
  /** A waiter has left the queue without its turn: its transaction has ended, or its time is over. */
  readonly dismiss: (waiter: Waiter) => void
}

/** The records of an evaluator. It notes each change to them for the write set. */
export class Transactions extends TransactionRecords {
  /** Whether a claim has gone since the waiters were last looked at. */
  private hasFreed = false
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
  join(ticket: Ticket): OpenTransaction | string {
    const nowMs = this.effects.nowMs()
    const known = this.open.get(nameOf(ticket))
    if (known?.isWounded === true) return "an older transaction needs its locks"
    if (ticket.home === null && this.decisions.fateOf(ticket, nowMs) !== "open") return "it has been aborted"
    if (this.length >= ofAll.length) return "the open transactions fill their room"
    if (known !== undefined) return known
    if (this.open.size >= ofAll.open) return `${ofAll.open} transactions are open`
    if (this.decisions.aborted.size >= ofAll.aborted) return "too many transactions have been aborted lately"
    this.write({ _tag: "Joined", ticket })
    return this.named(nameOf(ticket))
  }

  /** Gives a transaction the locks and the changes of a call. Nothing may stand in its way. */
  grant(open: OpenTransaction, grant: Grant): void {
    const { footprint: { locks }, shadows } = grant
    this.writes.push({ _tag: "Granted", name: open.name, locks, shadows: shadows.map(({ image }) => image) })
    this.addGrant(open, grant)
  }

  /** Aborts the younger holders of these locks. One with another home keeps them until that has agreed. */
  wound(footprint: Footprint, rank: Rank): void {
    for (const rival of this.locks.rivalsOf(footprint, rank.name)) {
      if (!(rival instanceof OpenTransaction) || byAge(rival.rank, rank) < 0) continue
      if (rival.isAtHome) this.abort(rival.ticket)
      else if (!rival.isWounded) {
        this.write({ _tag: "Wounded", name: rival.name })
        this.dismissCallsOf(rival)
      }
    }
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
        waiter.behind = this.obstaclesTo(waiter).at(-1)
        if (waiter.behind !== undefined) continue
        this.dequeue(waiter)
        run(waiter)
      }
    }
  }

  /** Carries out an order. Returns how it found the attempts that this cluster decides. */
  carryOut(order: Order): ReadonlyArray<Fate> {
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
        return order.attempts.map(({ aborts, attempt }) => {
          const found = this.decisions.fateOf(attempt, nowMs)
          if (found === "aborted" || (found === "open" && aborts)) this.abort(attempt)
          return found
        })
      case "Finish":
        for (const name of order.committed) this.end(name, "elsewhere", true)
        for (const name of order.aborted) this.end(name, "elsewhere", false)
        return []
      case "Forget":
        for (const name of order.names) this.write({ _tag: "Told", name, cluster: order.cluster })
        return []
    }
  }

  /** Aborts the attempts whose time is over, and drops old waiters and decisions. */
  expire(nowMs: number): void {
    if (nowMs < this.nextExpiryMs) return
    for (const { expiryMs, ticket } of this.open.values()) if (expiryMs <= nowMs) this.abort(ticket)
    for (const waiter of this.waiters.all) if (waiter.expiryMs <= nowMs) this.dismiss(waiter)
    this.write({ _tag: "Expired" })
  }

  private exists(claim: Claim | undefined): boolean {
    if (claim instanceof Waiter) return this.waiters.has(claim)
    return claim instanceof OpenTransaction && this.open.get(claim.name) === claim
  }

  private abort(attempt: Attempt): void {
    this.write({ _tag: "Aborted", attempt })
    this.end(nameOf(attempt), "here", false)
  }

  /** Ends an attempt if it is open, and was decided where it should be. */
  private end(name: string, decided: "here" | "elsewhere", commits: boolean): void {
    const open = this.open.get(name)
    if (open === undefined || open.isAtHome !== (decided === "here")) return
    this.write({ _tag: "Ended", name })
    this.hasFreed = true
    this.dismissCallsOf(open)
    if (commits) this.effects.commit(open.shadows.values())
  }

  private dismissCallsOf({ rank }: OpenTransaction): void {
    for (const waiter of this.waiters.of(rank)) this.dismiss(waiter)
  }

  private dismiss(waiter: Waiter): void {
    this.dequeue(waiter)
    this.effects.dismiss(waiter)
  }
}
