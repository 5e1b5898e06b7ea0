/**
 * Memory that strangers share. When it is full, the address that holds most gives way, and there the owner that holds
 * most. So a greedy client can neither exceed the limit by many connections, nor keep a modest one out. An owner that
 * is slow to give memory back may count as holding more.
 *
 * @module
 */

/** A connection. One from within the process has no address. */
export interface Owner {
  readonly address: string | undefined
  /** How many times its holdings count when one must give way. Default: 1. */
  readonly weigh?: () => number
}

interface Holding {
  readonly length: number
  readonly onEvicted: () => void
}

interface Share {
  /** The oldest first. */
  readonly holdings: Set<Holding>
  length: number
}

/** The shares of one address. */
type Group = Map<Owner, Share>

const claimOf = ([owner, { length }]: readonly [Owner, Share]): number => (owner.weigh?.() ?? 1) * length

const claimOfAll = (group: Group): number => group.entries().reduce((sum, one) => sum + claimOf(one), 0)

/** Among equals, the last. */
const largestOf = <A>(all: IteratorObject<A>, sizeOf: (one: A) => number): A =>
  all.map((one) => ({ one, size: sizeOf(one) })).reduce((most, next) => next.size >= most.size ? next : most).one

/** Counts what each owner holds. */
export class SharedRoom {
  private readonly groups = new Map<Owner["address"], Group>()
  private length = 0
  private readonly capacity: number

  constructor(capacity: number) {
    this.capacity = capacity
  }

  /** Takes room, after evicting as much as that needs. The result gives it back, unless it has been evicted. */
  take(owner: Owner, length: number, onEvicted: () => void): () => void {
    while (this.groups.size > 0 && this.length + length > this.capacity) this.evict()
    const holding = { length, onEvicted }
    const group = this.groups.get(owner.address) ?? new Map<Owner, Share>()
    const share = group.get(owner) ?? { holdings: new Set<Holding>(), length: 0 }
    this.groups.set(owner.address, group)
    group.set(owner, share)
    share.holdings.add(holding)
    this.count(share, length)
    return () => this.release(owner, group, share, holding)
  }

  private evict(): void {
    const group = largestOf(this.groups.values(), claimOfAll)
    const [owner, share] = largestOf(group.entries(), claimOf)
    for (const oldest of share.holdings.values().take(1)) {
      this.release(owner, group, share, oldest)
      oldest.onEvicted()
    }
  }

  private release(owner: Owner, group: Group, share: Share, holding: Holding): void {
    if (!share.holdings.delete(holding)) return
    this.count(share, -holding.length)
    if (share.holdings.size === 0) group.delete(owner)
    if (group.size === 0) this.groups.delete(owner.address)
  }

  private count(share: Share, length: number): void {
    share.length += length
    this.length += length
  }
}
