/**
 * Memory that strangers share. When it is full, the address that holds most gives way, and there the owner that holds
 * most. So a greedy client can neither exceed the limit by many connections, nor keep a modest one out.
 *
 * @module
 */

/** A connection. One from within the process has no address. */
export interface Owner {
  readonly address: string | undefined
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
interface Group {
  readonly shares: Map<Owner, Share>
  length: number
}

const largestOf = <Key, A extends Share | Group>(all: Map<Key, A>): readonly [Key, A] =>
  all.entries().reduce((most, next) => next[1].length >= most[1].length ? next : most)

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
    const group = this.groups.get(owner.address) ?? { shares: new Map<Owner, Share>(), length: 0 }
    const share = group.shares.get(owner) ?? { holdings: new Set<Holding>(), length: 0 }
    this.groups.set(owner.address, group)
    group.shares.set(owner, share)
    share.holdings.add(holding)
    this.count(group, share, length)
    return () => this.release(owner, group, share, holding)
  }

  private evict(): void {
    const [, group] = largestOf(this.groups)
    const [owner, share] = largestOf(group.shares)
    for (const oldest of share.holdings.values().take(1)) {
      this.release(owner, group, share, oldest)
      oldest.onEvicted()
    }
  }

  private release(owner: Owner, group: Group, share: Share, holding: Holding): void {
    if (!share.holdings.delete(holding)) return
    this.count(group, share, -holding.length)
    if (share.holdings.size === 0) group.shares.delete(owner)
    if (group.shares.size === 0) this.groups.delete(owner.address)
  }

  private count(group: Group, share: Share, length: number): void {
    share.length += length
    group.length += length
    this.length += length
  }
}
