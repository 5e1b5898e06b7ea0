/**
 * Who holds which locks, and who waits for which.
 *
 * @module
 */
import { Schema } from "effect"
import type { Footprint } from "./Footprint.ts"

/** The place of a transaction, or of a plain call, in the order of age. The same name means the same owner. */
export const Rank = Schema.Struct({ beganMs: Schema.Int, name: Schema.String })
export type Rank = typeof Rank.Type

/** Negative if `a` is older. */
export const byAge = (a: Rank, b: Rank): number =>
  a.beganMs - b.beganMs || (a.name === b.name ? 0 : a.name < b.name ? -1 : 1)

/** Locks that are held, or waited for. */
export interface Claim {
  readonly rank: Rank
  readonly footprint: Footprint
}

/** Finds the claims that conflict with a footprint, at a cost that follows its size and their number. */
export class LockTable<C extends Claim> {
  private readonly byMark = new Map<string, Set<C>>()

  get isEmpty(): boolean {
    return this.byMark.size === 0
  }

  /** Whether somebody claims a lock in this service. */
  concerns(service: string): boolean {
    return this.byMark.has(`Shared ${service}`)
  }

  /** Enters a claim, or the part by which its footprint has grown. */
  add(claim: C, { marks }: Footprint = claim.footprint): void {
    for (const mark of marks) {
      const claims = this.byMark.get(mark)
      if (claims === undefined) this.byMark.set(mark, new Set([claim]))
      else claims.add(claim)
    }
  }

  delete(claim: C): void {
    for (const mark of claim.footprint.marks) {
      const claims = this.byMark.get(mark)
      if (claims?.delete(claim) === true && claims.size === 0) this.byMark.delete(mark)
    }
  }

  /** The claims of other owners that conflict with a footprint, the oldest first. */
  rivalsOf(footprint: Footprint, owner?: string): ReadonlyArray<C> {
    const rivals = new Set<C>()
    const gather = (marks: ReadonlySet<string>, conflicts: (claim: C) => boolean) => {
      for (const mark of marks) {
        this.byMark.get(mark)?.forEach((claim) => claim.rank.name !== owner && conflicts(claim) && rivals.add(claim))
      }
    }
    gather(footprint.opposed, () => true)
    gather(footprint.suspect, (claim) => footprint.overlaps(claim.footprint))
    return [...rivals].sort((a, b) => byAge(a.rank, b.rank))
  }
}
