/**
 * Shares a limit among clients, so that none of them can use it up.
 *
 * @module
 */

/** An owner gets no more while it holds as much as is still free. So it stops at half of what the others leave. */
export class Room {
  private free: number
  private readonly held = new Map<string, number>()

  constructor(capacity: number) {
    this.free = capacity
  }

  /** Whether all of these owners may take more, once they have taken `pending`. */
  admits(owners: ReadonlyArray<string>, pending = 0): boolean {
    const free = this.free - pending
    return free > 0 && owners.every((owner) => (this.held.get(owner) ?? 0) + pending < free)
  }

  /** Counts an amount once, and for each of its owners. A negative one gives room back. */
  take(owners: ReadonlyArray<string>, amount: number): void {
    this.free -= amount
    for (const owner of owners) {
      const held = (this.held.get(owner) ?? 0) + amount
      if (held === 0) this.held.delete(owner)
      else this.held.set(owner, held)
    }
  }
}
