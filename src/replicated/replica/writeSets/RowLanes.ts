/**
 * Names the lane of each due row.
 *
 * A row that was sent joins the lane of its sender or that of its receiver, whichever has more rows. So neither a burst from one
 * actor nor one for one actor holds up any other. Any other row joins the lane of its owner.
 *
 * But most rows of a huge crowd share one lane, a *pool*. A lane for each of a million nightly timers would fill the heap, and each
 * stop of a batch would throw all of them away. Rows that follow each other in the pool take only a number for each owner, which
 * keeps that owner's later rows behind them. Sent rows have a pool for each procedure, and the others one for each index. So
 * neither messages nor jobs wait in the pool of the timers.
 *
 * @module
 */
import { Hash } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import { maxNameLength, type Runnable } from "../../machine/run/Runnable.ts"
import { crowdSize } from "../turns/Crowds.ts"
import { togetherMs } from "../turns/times.ts"

export type Owners = Pick<Runnable, "actor" | "sender">

/** No owner has a name that begins like this, since it is too long. */
const poolPrefix = "pool".padEnd(maxNameLength + 1)

export const isPool = (lane: string): boolean => lane.length > maxNameLength && lane.startsWith(poolPrefix)

/** So many owners' rows are counted before the count begins again. */
const maxCounted = 4096

/** The most owners in a pool. */
const maxPooled = 2 ** 22

/** Old rows have come together if they were due within this part of their age. So an outage makes only a few crowds. */
const togetherByAge = 1 / 16

/** If so many rows have come together, the further ones are not worth reading from the disk to learn their kinds. */
const denseRows = 4096

/** Counts the rows that have come together, as one scan finds them in the order of their times. */
export class Arrivals {
  private untilMs = -Infinity
  private rows = 0
  private readonly ofKinds = new Map<string, number>()

  /** Counts a row, and returns whether it joins a crowd. */
  joins({ sender }: Owners, atMs: number, presentMs: number, kind: () => string): boolean {
    if (atMs >= this.untilMs) {
      this.untilMs = atMs + Math.max(togetherMs, togetherByAge * (presentMs - atMs))
      this.rows = 0
      this.ofKinds.clear()
    }
    return (++this.rows > denseRows && sender === undefined) || increment(this.ofKinds, kind()) > crowdSize
  }
}

const increment = (counts: Map<string, number>, name: string): number => {
  const count = (counts.get(name) ?? 0) + 1
  counts.set(name, count)
  return count
}

/** The rows that wait in lanes. */
interface Waiting {
  readonly size: number
  readonly hasLane: (name: string) => boolean
}

export class RowLanes {
  private readonly counts = new Map<string, number>()
  /** The hashes of the owners in each pool of rows that were not sent. If another owner has the same, that only costs it time. */
  private readonly pooled = new Map<string, Set<number>>()
  /** The lanes of the pools, by their short names. A long name is costly to build and to hash. */
  private readonly pools = new Map<string, string>()
  private readonly waiting: Waiting

  constructor(waiting: Waiting) {
    this.waiting = waiting
  }

  /** Whether so many rows wait that the further ones of a crowd join the pool. */
  get areCrowded(): boolean {
    return this.waiting.size >= knobs.maxAgendaRows / 32
  }

  /** Whether they take no further rows for now. */
  get areFull(): boolean {
    return this.waiting.size >= knobs.maxAgendaRows || this.pooled.values().some(({ size }) => size >= maxPooled)
  }

  /** The lane for a row. `crowdOf` names its pool if it is in a crowd, and is asked only if that matters. */
  laneOf(owners: Owners, crowdOf?: () => string | undefined): string {
    const { pooled, pools } = this
    const lane = this.usualLaneOf(owners)
    const name = isPool(lane) || !this.areCrowded || this.waiting.hasLane(lane) ? undefined : crowdOf?.()
    if (name === undefined) return lane
    const pool = pools.get(name) ?? poolPrefix + name
    pools.set(name, pool)
    if (owners.sender === undefined) pooled.set(pool, (pooled.get(pool) ?? new Set()).add(Hash.string(owners.actor)))
    return pool
  }

  /** Whether a row in this lane would pass an earlier one of its owner, which has left the pool. */
  wouldPass(lane: string, { actor, sender }: Owners): boolean {
    return isPool(lane) && sender === undefined && this.waiting.hasLane(actor)
  }

  /** Call it while no row is out of its lane. */
  forgetEmptyPools(): void {
    for (const pool of this.pooled.keys()) if (!this.waiting.hasLane(pool)) this.pooled.delete(pool)
  }

  clear(): void {
    this.counts.clear()
    this.pooled.clear()
  }

  private poolWith(actor: string): string | undefined {
    for (const [pool, owners] of this.pooled) if (owners.has(Hash.string(actor))) return pool
    return undefined
  }

  private usualLaneOf({ actor, sender }: Owners): string {
    const { counts } = this
    if (sender === undefined) return this.poolWith(actor) ?? actor
    if (counts.size >= maxCounted) counts.clear()
    const from = `from ${sender}`
    return increment(counts, actor) > increment(counts, from) ? actor : from
  }
}
