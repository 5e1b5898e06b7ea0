/**
 * Decides which due rows of a huge crowd share one lane, in their plain order.
 *
 * A lane for each of a million nightly timers would fill the heap, and each stop of a batch would throw all of them away. Rows
 * that follow each other in the pool take no memory but a number for each owner. That keeps an owner's later rows behind them.
 *
 * @module
 */
import { Hash } from "effect"
import { maxNameLength } from "../../machine/Runnable.ts"
import { crowdSize } from "../turns/Crowds.ts"
import { togetherMs } from "../turns/times.ts"

/** No owner has this name, since it is too long. */
export const poolLane: string = "pool".padEnd(maxNameLength + 1)

/** Old rows have come together if they were due within this part of their age. So an outage makes only a few crowds. */
const togetherByAge = 1 / 16

/** The most owners that it takes. */
const maxOwners = 2 ** 22

/** If so many rows have come together, the further ones are not worth reading from the disk to learn their kinds. */
const denseRows = 4096

/** Counts the rows that have come together, as a scan finds them in the order of their times. */
export class Arrivals {
  private untilMs = -Infinity
  private rows = 0
  private readonly ofKinds = new Map<string, number>()

  get isDense(): boolean {
    return this.rows > denseRows
  }

  add(atMs: number, presentMs: number): void {
    if (atMs >= this.untilMs) {
      this.untilMs = atMs + Math.max(togetherMs, togetherByAge * (presentMs - atMs))
      this.rows = 0
      this.ofKinds.clear()
    }
    this.rows++
  }

  /** Notes the kind of the latest row, and returns whether it joins a crowd of that kind. */
  joins(kind: string): boolean {
    const count = (this.ofKinds.get(kind) ?? 0) + 1
    this.ofKinds.set(kind, count)
    return count > crowdSize
  }
}

/** The owners that have rows in the pool. It may take another owner for one of them, which only costs that one time. */
export class PooledOwners {
  private readonly hashes = new Set<number>()

  get isEmpty(): boolean {
    return this.hashes.size === 0
  }

  get isFull(): boolean {
    return this.hashes.size >= maxOwners
  }

  add(owner: string): void {
    this.hashes.add(Hash.string(owner))
  }

  has(owner: string): boolean {
    return !this.isEmpty && this.hashes.has(Hash.string(owner))
  }

  clear(): void {
    this.hashes.clear()
  }
}
