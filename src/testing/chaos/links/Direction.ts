/**
 * Controls the data that one node sends to another, whichever of them opened the connection.
 *
 * @module
 */

/**
 * A fault of one direction:
 *
 * - `Cut`: nothing arrives. If data was sent meanwhile it is lost, and the connection breaks once the cut ends.
 * - `Clog`: all data waits until the fault ends, and then arrives at once.
 * - `Delay`: each piece of data arrives later, by a random time between `minMs` and `maxMs`, in its order.
 */
export type LinkFault =
  | { readonly _tag: "Cut" }
  | { readonly _tag: "Clog" }
  | { readonly _tag: "Delay"; readonly minMs: number; readonly maxMs: number }

/** One direction between two nodes, and its active faults. */
export class Direction {
  private readonly faults = new Set<LinkFault>()
  private readonly listeners = new Set<() => void>()
  private readonly chance: () => number

  /** `chance` returns a number from 0 (inclusive) to 1 (exclusive). */
  constructor(chance: () => number) {
    this.chance = chance
  }

  get isCut(): boolean {
    return this.has("Cut")
  }

  get isClogged(): boolean {
    return this.has("Clog")
  }

  /** How long a piece that is sent now is delayed: the sum of all active delays. */
  delayMs(): number {
    let sum = 0
    for (const fault of this.faults) {
      if (fault._tag === "Delay") sum += fault.minMs + (fault.maxMs - fault.minMs) * this.chance()
    }
    return sum
  }

  /** Begins a fault. Returns a function that ends it; calling it again does nothing. */
  begin(fault: LinkFault): () => void {
    const own = { ...fault }
    this.faults.add(own)
    this.notify()
    return () => {
      if (this.faults.delete(own)) this.notify()
    }
  }

  /** Calls `listener` after each change. Returns a function that stops that. */
  onChange(listener: () => void): () => void {
    this.listeners.add(listener)
    return () => void this.listeners.delete(listener)
  }

  private has(tag: LinkFault["_tag"]): boolean {
    for (const { _tag } of this.faults) if (_tag === tag) return true
    return false
  }

  private notify(): void {
    for (const listener of [...this.listeners]) listener()
  }
}
