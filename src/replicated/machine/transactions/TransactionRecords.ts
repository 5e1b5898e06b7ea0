/**
 * What replicas hold of transactions: the open ones, their locks, the queue for those locks, and the decisions.
 *
 * @module
 */
import { Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { Attempt, Cluster, Ticket } from "../../wire/transactions.ts"
import { maxOpenLength, maxOpenTransactions, onGrid } from "../limits.ts"
import { Decisions, DecisionsImage } from "./Decisions.ts"
import { bounded, byAge, type Claim, Lock, LockSet, LockTable } from "./locks.ts"
import { type Grant, OpenImage, OpenTransaction, session } from "./OpenTransaction.ts"
import { Room } from "./Room.ts"
import { UncommittedImage, UncommittedWrites } from "./UncommittedWrites.ts"
import { Waiter, WaiterImage, Waiters } from "./Waiters.ts"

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

  /** Whether a transaction with another id is open. */
  hasOpenBesides(id: string | undefined): boolean {
    return this.open.values().some(({ ticket }) => ticket.id !== id)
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
