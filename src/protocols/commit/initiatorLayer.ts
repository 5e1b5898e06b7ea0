/**
 * Follows the transactions that a node has begun: until they have an outcome, until all participants have finished
 * them, and until their outcomes expire.
 *
 * @module
 */
import { type Clock, Deferred, Effect } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { StorageError } from "../../storage/Storage.ts"
import type { Outcome } from "../AtomicCommit.ts"
import { Finish, type Finished } from "./collecting.ts"
import type { Begun, Ledger } from "./ledgerLayer.ts"
import { type Ended, endedOf, hasEnded, isNewer, maxListed, noneEnded, type Numbered } from "./numbers.ts"

interface Open {
  readonly name: string
  readonly begun: Begun
  readonly decided: Deferred.Deferred<Outcome>
  outcome?: Outcome
  /** The participants that have not finished it. */
  readonly missing: Set<NodeId>
}

/** The initiator's side of the collection of records. */
export class Initiator {
  readonly #ledger: Ledger
  readonly #keepMs: number
  readonly #clock: Clock.Clock
  /** By number. */
  readonly #open = new Map<number, Open>()
  /** The transactions whose outcomes will expire, by name, the oldest first. */
  readonly #expiring = new Map<string, { readonly begun: Begun; readonly atMs: number }>()
  /** What each member has retired. */
  readonly #confirmed = new Map<NodeId, Ended>()
  #isDirty = false

  constructor(ledger: Ledger, keepMs: number, clock: Clock.Clock) {
    this.#ledger = ledger
    this.#keepMs = keepMs
    this.#clock = clock
    for (const [name, begun] of ledger.begun.all) if (begun.outcome !== undefined) this.#expireLater(name, begun)
  }

  /** Opens a transaction. The returned function reports its outcome, once this node's resource has applied it. */
  follow(name: string, begun: Begun): (outcome: Outcome) => Effect.Effect<unknown> {
    const open: Open = { name, begun, decided: Deferred.makeUnsafe(), missing: new Set(begun.participants) }
    this.#open.set(begun.number, open)
    return (outcome) => Deferred.succeed(open.decided, open.outcome = outcome)
  }

  /** Waits for the outcome of a transaction that the ledger holds at this moment. */
  outcomeOf({ number, outcome }: Begun): Effect.Effect<Outcome> {
    if (outcome !== undefined) return Effect.succeed(outcome)
    const open = this.#open.get(number)
    return open === undefined
      ? Effect.die(new Error(`nobody follows transaction ${number}`))
      : Deferred.await(open.decided)
  }

  /** Takes a member's answer. */
  finished(member: NodeId, { ended, transactions }: Finished): void {
    if (isNewer(ended, this.#confirmedBy(member))) this.#confirmed.set(member, ended)
    for (const { number } of transactions) {
      const open = this.#open.get(number)
      open?.missing.delete(member)
      if (open?.outcome === undefined || open.missing.size > 0) continue
      this.#open.delete(number)
      this.#ledger.begun.set(open.name, { ...open.begun, outcome: open.outcome })
      this.#expireLater(open.name, open.begun)
      this.#isDirty = true
    }
  }

  /** Drops the outcomes that have expired, and returns the request for each member that needs one. */
  round(members: ReadonlyArray<NodeId>): Effect.Effect<ReadonlyArray<readonly [NodeId, Finish]>, StorageError> {
    const open = [...this.#open.values()]
    const ended = endedOf(this.#ledger.next(), [...this.#open.keys()].sort((a, b) => a - b))
    const requests = members.flatMap((member) => {
      const transactions = open.filter(({ missing, outcome }) => outcome !== undefined && missing.has(member))
        .slice(0, maxListed).map(({ begun, name }): Numbered => ({ name, number: begun.number }))
      const hasNews = transactions.length > 0 || isNewer(ended, this.#confirmedBy(member))
      return hasNews ? [[member, Finish({ transactions, ended })] as const] : []
    })
    // The members delete their records on this word, so the outcomes must be on this disk first.
    const sync = this.#isDirty ? this.#ledger.sync : Effect.void
    this.#isDirty = false
    return sync.pipe(Effect.andThen(this.#ledger.begun.delete(this.#takeExpired())), Effect.as(requests))
  }

  /** A name is free again only when no participant has a record under it, which it could take for the next one's. */
  #takeExpired(): ReadonlyArray<string> {
    const names: Array<string> = []
    for (const [name, { atMs, begun: { number, participants } }] of this.#expiring) {
      if (atMs > this.#nowMs) break
      if (!participants.every((member) => hasEnded(this.#confirmedBy(member), number))) continue
      this.#expiring.delete(name)
      names.push(name)
    }
    return names
  }

  #expireLater(name: string, begun: Begun): void {
    if (this.#keepMs < Infinity) this.#expiring.set(name, { begun, atMs: this.#nowMs + this.#keepMs })
  }

  #confirmedBy(member: NodeId): Ended {
    return this.#confirmed.get(member) ?? noneEnded
  }

  /** A wall clock could jump, and end a promise early. */
  get #nowMs(): number {
    return Number(this.#clock.monotonicTimeNanosUnsafe()) / 1e6
  }
}
