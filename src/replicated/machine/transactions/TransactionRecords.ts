/**
 * What replicas hold of transactions: the open ones, their locks, the queue for those locks, and the decisions.
 *
 * @module
 */
import { Schema } from "effect"
import { Attempt, Cluster, Ticket } from "../../wire/transactions.ts"
import { Decisions, DecisionsImage } from "./Decisions.ts"
import { bounded, Footprint, Lock } from "./Footprint.ts"
import { onGrid } from "./limits.ts"
import { byAge, type Claim, LockTable } from "./LockTable.ts"
import { type Grant, OpenImage, OpenTransaction } from "./OpenTransaction.ts"
import { Shadow, ShadowImage } from "./Shadow.ts"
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
export type TransactionWrite =
  | { readonly _tag: "Joined"; readonly ticket: Ticket }
  | {
    readonly _tag: "Granted"
    readonly name: string
    readonly locks: ReadonlyArray<Lock>
    readonly shadows: ReadonlyArray<ShadowImage>
  }
  | { readonly _tag: "Wounded" | "Ended" | "Dequeued"; readonly name: string }
  | { readonly _tag: "Enqueued"; readonly waiter: WaiterImage }
  | { readonly _tag: "Committed"; readonly attempt: Attempt; readonly others: ReadonlyArray<Cluster> }
  | { readonly _tag: "Aborted"; readonly attempt: Attempt }
  | { readonly _tag: "Told"; readonly name: string; readonly cluster: string }
  | { readonly _tag: "Expired" }
export const TransactionWrite: Schema.Codec<TransactionWrite, unknown> = Schema.Union([
  Schema.TaggedStruct("Joined", { ticket: Ticket }),
  Schema.TaggedStruct("Granted", { name, locks: Schema.Array(Lock), shadows: Schema.Array(ShadowImage) }),
  Schema.TaggedStruct("Wounded", { name }),
  Schema.TaggedStruct("Ended", { name }),
  Schema.TaggedStruct("Enqueued", { waiter: WaiterImage }),
  Schema.TaggedStruct("Dequeued", { name }),
  Schema.TaggedStruct("Committed", { attempt: Attempt, others: Schema.Array(Cluster) }),
  Schema.TaggedStruct("Aborted", { attempt: Attempt }),
  Schema.TaggedStruct("Told", { name, cluster: Schema.String }),
  Schema.TaggedStruct("Expired", {}),
])

/** The records of one cluster. */
export class TransactionRecords {
  readonly open: Map<string, OpenTransaction> = new Map()
  /** The open transactions whose home must be asked to abort them. */
  readonly wounded: Set<OpenTransaction> = new Set()
  readonly locks: LockTable<OpenTransaction | Waiter> = new LockTable()
  readonly waiters: Waiters = new Waiters()
  readonly decisions: Decisions
  /** Nothing expires before this time. */
  nextExpiryMs: number = Infinity
  protected length = 0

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
  obstaclesTo({ footprint, rank }: Claim): ReadonlyArray<OpenTransaction | Waiter> {
    return this.locks.rivalsOf(footprint, rank.name).filter((rival) =>
      rival instanceof OpenTransaction || byAge(rival.rank, rank) < 0
    )
  }

  /**
   * The locks for which a read must wait; `undefined` if its answer is good. Another cluster may have committed a transaction
   * that is still open here. One that is decided here hides nothing. Neither does one that got its locks after the read had
   * its turn for them, since it cannot have committed before the read began.
   */
  locksToAwait(footprint: Footprint, awaited: ReadonlyArray<Lock> = []): ReadonlyArray<Lock> | undefined {
    const mayBeCommitted = (rival: Claim) => rival instanceof OpenTransaction && !rival.isAtHome
    return this.locks.rivalsOf(footprint.without(awaited)).some(mayBeCommitted) ? bounded(footprint).locks : undefined
  }

  write(write: TransactionWrite, nowMs: number): void {
    switch (write._tag) {
      case "Joined":
        return this.enter(new OpenTransaction(write.ticket, nowMs))
      case "Granted": {
        const grant = { footprint: new Footprint(write.locks), shadows: write.shadows.map(Shadow.restore) }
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
        return this.expireAt(this.decisions.abort(write.attempt, nowMs))
      case "Told":
        return this.decisions.told(write.name, write.cluster)
      case "Expired":
        return this.findExpiry(nowMs)
    }
  }

  protected named(name: string): OpenTransaction {
    const open = this.open.get(name)
    if (open === undefined) throw new Error(`the transaction ${name} is not open`)
    return open
  }

  protected addGrant(open: OpenTransaction, grant: Grant): void {
    this.length -= open.length
    open.add(grant)
    this.length += open.length
    this.locks.add(open, grant.footprint)
  }

  protected addWaiter(waiter: Waiter): void {
    this.waiters.add(waiter)
    this.locks.add(waiter)
    this.expireAt(waiter.expiryMs)
  }

  private enter(open: OpenTransaction): void {
    this.open.set(open.name, open)
    this.locks.add(open)
    this.length += open.length
    if (open.isWounded) this.wounded.add(open)
    this.expireAt(open.expiryMs)
  }

  private remove(open: OpenTransaction): void {
    this.open.delete(open.name)
    this.wounded.delete(open)
    this.locks.delete(open)
    this.length -= open.length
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
