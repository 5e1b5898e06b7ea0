/**
 * What a cluster keeps of an attempt until it ends: its locks, and its changes.
 *
 * @module
 */
import { Schema } from "effect"
import { nameOf, Ticket } from "../../wire/transactions.ts"
import { maxTransactionCalls, maxTransactionLength, maxTransactionLocks, onGrid } from "../limits.ts"
import { type Claim, Lock, LockSet, type Rank } from "./locks.ts"
import { ownersOfSession } from "./Room.ts"
import { UncommittedImage, UncommittedWrites } from "./UncommittedWrites.ts"

/** The session that has caused a record. Records from a log of commands name none, and count for nobody's share. */
export const session = Schema.optionalKey(Schema.String)

/** Whose shares the record of an attempt counts for. A client may have several connections, but its ids have one prefix. */
export const ownersOf = (name: string, session: string | undefined): ReadonlyArray<string> =>
  session === undefined ? [] : [...ownersOfSession(session), name.replace(/_[^_]*$/, "")]

/** The part of a snapshot for an open transaction. */
export const OpenImage = Schema.Struct({
  ticket: Ticket,
  session,
  sinceMs: Schema.Natural,
  calls: Schema.Natural,
  isWounded: Schema.Boolean,
  locks: Schema.Array(Lock),
  /** Its uncommitted writes. */
  shadows: Schema.Array(UncommittedImage),
})
export type OpenImage = typeof OpenImage.Type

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

/** The service's time may run faster than a client's clock, by less than this factor. */
const drift = 1.25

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

  /** Whether its timeout is over by any clock. */
  hasTimedOutAt(nowMs: number): boolean {
    return nowMs >= this.sinceMs + drift * this.ticket.timeoutMs
  }

  hasUsed(service: string): boolean {
    return this.lockSet.marks.has(`Shared ${service}`)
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

  /** Takes over the locks and the changes of a call, or the rows that a migration has converted. Only those come without locks. */
  add({ lockSet, uncommitted }: Grant): void {
    if (lockSet.size > 0 || uncommitted.length === 0) this.calls++
    if (this.lockSet.size === 0) this.lockSet = lockSet
    else this.lockSet.merge(lockSet)
    for (const writes of uncommitted) {
      const earlier = this.uncommitted.get(writes.service)
      if (earlier === undefined) this.uncommitted.set(writes.service, writes)
      else earlier.merge(writes)
    }
  }
}
