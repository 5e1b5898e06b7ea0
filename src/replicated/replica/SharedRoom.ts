/**
 * Memory that strangers share. When it is full, the owner that holds most gives way. So a greedy client can neither
 * exceed the limit by many connections, nor keep a modest one out.
 *
 * @module
 */

interface Holding {
  readonly length: number
  readonly onEvicted: () => void
}

interface Share {
  readonly owner: unknown
  /** The oldest first. */
  readonly holdings: Set<Holding>
  length: number
}

/** Counts what each owner holds. */
export class SharedRoom {
  private readonly shares = new Map<unknown, Share>()
  private length = 0
  private readonly capacity: number

  constructor(capacity: number) {
    this.capacity = capacity
  }

  /** Takes room, after evicting as much as that needs. The result gives it back, unless it has been evicted. */
  take(owner: unknown, length: number, onEvicted: () => void): () => void {
    while (this.shares.size > 0 && this.length + length > this.capacity) this.evict()
    const holding = { length, onEvicted }
    const share = this.shares.get(owner) ?? { owner, holdings: new Set<Holding>(), length: 0 }
    this.shares.set(owner, share)
    share.holdings.add(holding)
    share.length += length
    this.length += length
    return () => this.release(share, holding)
  }

  private evict(): void {
    const largest = this.shares.values().reduce((most, share) => share.length >= most.length ? share : most)
    for (const oldest of largest.holdings.values().take(1)) {
      this.release(largest, oldest)
      oldest.onEvicted()
    }
  }

  private release(share: Share, holding: Holding): void {
    if (!share.holdings.delete(holding)) return
    share.length -= holding.length
    this.length -= holding.length
    if (share.holdings.size === 0) this.shares.delete(share.owner)
  }
}
