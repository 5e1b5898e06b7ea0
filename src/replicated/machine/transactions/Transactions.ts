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
import { type Attempt, type Fate, nameOf, type Order, type Ticket } from "../../wire/transactions.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import { Decisions, DecisionsImage } from "./Decisions.ts"
import type { Footprint } from "./Footprint.ts"
import { ofAll, onGrid } from "./limits.ts"
import { byAge, type Claim, LockTable, type Rank } from "./LockTable.ts"
import { OpenImage, OpenTransaction } from "./OpenTransaction.ts"
import type { Shadow } from "./Shadow.ts"
import type { Result } from "./Trial.ts"
import { Waiter, WaiterImage, Waiters } from "./Waiters.ts"

/** The part of a snapshot for transactions. */
export interface TransactionsImage {
  readonly open: ReadonlyArray<OpenImage>
  readonly waiters: ReadonlyArray<WaiterImage>
  readonly decisions: DecisionsImage
}
export const TransactionsImage: Schema.Codec<TransactionsImage, unknown> = Schema.Struct({
  open: Schema.Array(OpenImage),
  waiters: Schema.Array(WaiterImage),
  decisions: DecisionsImage,
})

/** What transactions do to the rest of the state machine. */
export interface Effects {
  readonly nowMs: () => number
  readonly commit: (shadows: Iterable<Shadow>) => void
  /** A waiter has left the queue without its turn: its transaction has ended, or its time is over. */
  readonly dismiss: (waiter: Waiter) => void
}

/** The open transactions, their locks, the queue for those locks, and the decisions. */
export class Transactions {
  readonly open: Map<string, OpenTransaction> = new Map()
  /** The open transactions whose home must be asked to abort them. */
  readonly wounded: Set<OpenTransaction> = new Set()
  readonly locks: LockTable<OpenTransaction | Waiter> = new LockTable()
  readonly waiters: Waiters = new Waiters()
  readonly decisions: Decisions
  /** Nothing expires before this time. */
  nextExpiryMs: number = Infinity
  /** Whether a claim has gone since the waiters were last looked at. */
  private hasFreed = false
  private length = 0
  private readonly effects: Effects

  constructor(effects: Effects, decisions: Decisions = new Decisions()) {
    this.effects = effects
    this.decisions = decisions
    this.nextExpiryMs = decisions.expire(-Infinity)
  }

  static restore(
    effects: Effects,
    { decisions, open, waiters }: TransactionsImage,
    instanceOf: (service: string) => ServiceInstance,
  ): Transactions {
    const restored = new Transactions(effects, new Decisions(decisions))
    for (const image of open) restored.enter(OpenTransaction.restore(image, instanceOf))
    for (const image of waiters) restored.enqueue(Waiter.restore(image))
    return restored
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
    const open = new OpenTransaction(ticket, nowMs)
    this.enter(open)
    return open
  }

  /** Gives a transaction the locks and the changes of a call. Nothing may stand in its way. */
  grant(open: OpenTransaction, result: Result): void {
    this.length -= open.length
    open.add(result)
    this.length += open.length
    this.locks.add(open, result.footprint)
  }

  /** The claims that stand in the way of these locks, the oldest first: all holders, and older waiters. */
  obstaclesTo({ footprint, rank }: Claim): ReadonlyArray<OpenTransaction | Waiter> {
    return this.locks.rivalsOf(footprint, rank.name).filter((rival) =>
      rival instanceof OpenTransaction || byAge(rival.rank, rank) < 0
    )
  }

  /** Aborts the younger holders of these locks. One with another home keeps them until that has agreed. */
  wound(footprint: Footprint, rank: Rank): void {
    for (const rival of this.locks.rivalsOf(footprint, rank.name)) {
      if (!(rival instanceof OpenTransaction) || byAge(rival.rank, rank) < 0) continue
      if (rival.isAtHome) this.abort(rival.ticket)
      else if (!rival.isWounded) {
        rival.isWounded = true
        this.wounded.add(rival)
        this.dismissCallsOf(rival)
      }
    }
  }

  enqueue(waiter: Waiter): void {
    this.waiters.add(waiter)
    this.locks.add(waiter)
    this.expireAt(waiter.expiryMs)
  }

  dequeue(waiter: Waiter): void {
    this.waiters.delete(waiter)
    this.locks.delete(waiter)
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
        if (found === "open") this.decisions.commit(order.attempt, order.others, nowMs)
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
        for (const name of order.names) this.decisions.told(name, order.cluster)
        return []
    }
  }

  /** Aborts the attempts whose time is over, and drops old waiters and decisions. */
  expire(nowMs: number): void {
    if (nowMs < this.nextExpiryMs) return
    this.nextExpiryMs = this.decisions.expire(nowMs)
    for (const { expiryMs, ticket } of this.open.values()) {
      if (expiryMs <= nowMs) this.abort(ticket)
      else this.expireAt(expiryMs)
    }
    for (const waiter of this.waiters.all) {
      if (waiter.expiryMs <= nowMs) this.dismiss(waiter)
      else this.expireAt(waiter.expiryMs)
    }
  }

  private exists(claim: Claim | undefined): boolean {
    if (claim instanceof Waiter) return this.waiters.has(claim)
    return claim instanceof OpenTransaction && this.open.get(claim.name) === claim
  }

  private enter(open: OpenTransaction): void {
    this.open.set(open.name, open)
    this.locks.add(open)
    this.length += open.length
    if (open.isWounded) this.wounded.add(open)
    this.expireAt(open.expiryMs)
  }

  private abort(attempt: Attempt): void {
    this.expireAt(this.decisions.abort(attempt, this.effects.nowMs()))
    this.end(nameOf(attempt), "here", false)
  }

  /** Ends an attempt if it is open, and was decided where it should be. */
  private end(name: string, decided: "here" | "elsewhere", commits: boolean): void {
    const open = this.open.get(name)
    if (open === undefined || open.isAtHome !== (decided === "here")) return
    this.open.delete(name)
    this.wounded.delete(open)
    this.locks.delete(open)
    this.length -= open.length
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

  private expireAt(ms: number): void {
    this.nextExpiryMs = Math.min(this.nextExpiryMs, onGrid(ms))
  }
}
