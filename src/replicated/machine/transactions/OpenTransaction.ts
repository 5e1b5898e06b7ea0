/**
 * What a cluster keeps of an attempt until it ends: its locks, and its changes.
 *
 * @module
 */
import { Schema } from "effect"
import { nameOf, Ticket } from "../../wire/transactions.ts"
import { Footprint, Lock } from "./Footprint.ts"
import { ofOne, onGrid } from "./limits.ts"
import type { Claim, Rank } from "./LockTable.ts"
import { Shadow, ShadowImage } from "./Shadow.ts"

/** The part of a snapshot for an open transaction. */
export const OpenImage = Schema.Struct({
  ticket: Ticket,
  sinceMs: Schema.Natural,
  calls: Schema.Natural,
  isWounded: Schema.Boolean,
  locks: Schema.Array(Lock),
  shadows: Schema.Array(ShadowImage),
})
export type OpenImage = typeof OpenImage.Type

/** The locks that a call needs, and its changes. */
export interface Grant {
  readonly footprint: Footprint
  readonly shadows: ReadonlyArray<Shadow>
}

/** A later attempt counts as older than an earlier one, and so never waits for what that has left behind. */
const rankOf = ({ beganMs, id, number }: Ticket): Rank => ({
  beganMs,
  name: `${id} ${String(Number.MAX_SAFE_INTEGER - number).padStart(16, "0")}`,
})

const lengthOf = (footprint: Footprint, shadows: Iterable<Shadow>): number => {
  let sum = footprint.length
  for (const { length } of shadows) sum += length
  return sum
}

/** An attempt that has called this cluster. It is prepared at all times: whatever it has been answered, it can commit. */
export class OpenTransaction implements Claim {
  readonly ticket: Ticket
  readonly name: string
  readonly rank: Rank
  /** The service's time of its first call. */
  readonly sinceMs: number
  footprint: Footprint = new Footprint()
  readonly shadows: Map<string, Shadow> = new Map()
  /** Whether an older transaction waits for it, so that its home is asked to abort it. */
  isWounded = false
  private calls = 0

  constructor(ticket: Ticket, sinceMs: number) {
    this.ticket = ticket
    this.name = nameOf(ticket)
    this.rank = rankOf(ticket)
    this.sinceMs = sinceMs
  }

  static restore(image: OpenImage): OpenTransaction {
    const open = new OpenTransaction(image.ticket, image.sinceMs)
    open.calls = image.calls
    open.isWounded = image.isWounded
    for (const lock of image.locks) open.footprint.add(lock)
    for (const shadow of image.shadows) open.shadows.set(shadow.service, Shadow.restore(shadow))
    return open
  }

  get image(): OpenImage {
    const { calls, footprint: { locks }, isWounded, shadows, sinceMs, ticket } = this
    return { ticket, sinceMs, calls, isWounded, locks, shadows: Array.from(shadows.values(), ({ image }) => image) }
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
    return lengthOf(this.footprint, this.shadows.values())
  }

  /** The limit that one more call with this result would break, if any. */
  excessOf({ footprint, shadows }: Grant): string | undefined {
    if (this.calls >= ofOne.calls) return `makes more than ${ofOne.calls} calls`
    if (this.footprint.size + footprint.size > ofOne.locks) return `needs more than ${ofOne.locks} locks`
    if (this.length + lengthOf(footprint, shadows) > ofOne.length) {
      return `changes more than ${ofOne.length} characters of JSON`
    }
    return undefined
  }

  /** Takes over the locks and the changes of a call. */
  add({ footprint, shadows }: Grant): void {
    this.calls++
    if (this.footprint.size === 0) this.footprint = footprint
    else this.footprint.merge(footprint)
    for (const shadow of shadows) {
      const earlier = this.shadows.get(shadow.service)
      if (earlier === undefined) this.shadows.set(shadow.service, shadow)
      else earlier.merge(shadow)
    }
  }
}
