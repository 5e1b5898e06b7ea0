/**
 * The work of one class that waits for the node. Lanes take turns. One whose first item is slow stands aside until that item
 * has a turn of its own, so it holds up no others.
 *
 * @module
 */
import { bookkeeping, crowdOf, type Runnable } from "../../machine/run/Runnable.ts"
import { lightMs } from "./Costs.ts"
import { Crowds } from "./Crowds.ts"
import { FairQueue, type Lane } from "./FairQueue.ts"
import { batchSliceMs, type Turns } from "./Turns.ts"

/** The most lanes that one look sets aside. */
const maxSetAside = 256

/** A run counts this much if nothing is known of it. Otherwise a crowd of new actors would go before all others. */
const unknownMs = lightMs / 4

/** An item of a backlog. */
export interface Item {
  readonly runnable: Runnable
  /** How many light runs like that one it makes in one turn. Default: 1. */
  readonly runs?: number
  /** Whether its lane has the runs of many actors. That gets the share of a procedure. */
  readonly isPooled?: boolean
  /** Called when its lane is set aside, or will take long. That may happen more than once. */
  readonly onSetAside?: (() => void) | undefined
}

export interface Dependencies<A> {
  readonly turns: Pick<Turns, "costs" | "nowMs" | "awaitTurn" | "endTurn">
  /** Default: that of its actor. */
  readonly laneOf?: (item: A) => string
  readonly isSlow: (item: A) => boolean
  /** Whether an item waits for something else. Then its lane stands aside until `unblock`. Default: none does. */
  readonly isBlocked?: (item: A) => boolean
  /** Called when a lane that was set aside can go on. */
  readonly wake: () => void
}

export class Backlog<A extends Item> {
  /** The items since the last look. If one slice can take them all, they need no lanes. */
  private arrived: Array<A> = []
  private readonly queue: FairQueue<A>
  /** The lanes that have got a turn, and have not used it yet. */
  private readonly called = new Set<Lane<A>>()
  /** The lanes that have had more heavy items than a slice takes. */
  private readonly long = new WeakSet<Lane<A>>()
  private blocked: Array<Lane<A>> = []
  /** Those that have come since the queue was last empty. */
  private crowds: Crowds | undefined
  private readonly with: Dependencies<A>

  constructor(dependencies: Dependencies<A>) {
    this.with = dependencies
    this.queue = new FairQueue({
      // A light run must not wait for a crowd of heavier ones, even within its procedure.
      procedureOf: ({ isPooled, runnable }, costMs) => {
        if (isPooled === true) return runnable.sender === undefined ? "pool" : `pool of ${runnable.procedure}`
        // The cost of an item may be that of several light runs.
        const { costs } = dependencies.turns
        const isLight = costMs < lightMs || costs.of(runnable) < lightMs
        return `${isLight ? "light" : "heavy"} ${costs.standingOf(runnable)} ${crowdOf(runnable)}${runnable.procedure}`
      },
      costOf: ({ runnable, runs = 1 }) => {
        const ms = dependencies.turns.costs.of(runnable) || (runnable === bookkeeping ? 0 : unknownMs)
        if (ms >= lightMs) return ms
        // Otherwise an actor of which nothing is known would wait for several rounds of a crowd.
        return runs * (runnable.isInCrowd?.() === true ? unknownMs : ms)
      },
    })
  }

  get size(): number {
    return this.arrived.length + this.queue.size
  }

  /** Whether any item could be taken now, unless it turns out to be slow. */
  get isReady(): boolean {
    return this.arrived.length > 0 || this.queue.isReady || this.called.size > 0
  }

  /** The slow item that has the turn. */
  get slow(): A | undefined {
    return this.called.size === 0 ? undefined : this.called.values().next().value?.first.item
  }

  /** How many items waited in the lane of this one at the last look. */
  aheadOf(item: A): number {
    return this.queue.size === 0 ? 0 : this.queue.laneOf(this.laneOf(item))?.size ?? 0
  }

  /** Whether any item waits in this lane. */
  hasLane(name: string): boolean {
    this.sortArrived()
    return this.queue.laneOf(name) !== undefined
  }

  /** The items that wait in a lane, in their order. */
  itemsOf(name: string): IteratorObject<A> | undefined {
    this.sortArrived()
    const lane = this.queue.laneOf(name)
    return lane && this.queue.itemsOf(lane)
  }

  push(item: A): void {
    this.arrived.push(item)
  }

  /** Puts items back, in front of the others of their lanes. */
  unshift(items: ReadonlyArray<A>): void {
    for (const item of items.toReversed()) {
      const name = this.laneOf(item)
      if (item.runnable.isInCrowd === undefined) this.noteCrowd(item.runnable, name)
      this.queue.unshift(name, item)
    }
  }

  /** Takes the slow item that has the turn. It must run at once. */
  takeSlow(): A | undefined {
    const [lane] = this.called
    if (lane === undefined) return undefined
    this.called.delete(lane)
    this.with.turns.endTurn()
    return this.queue.shift(lane)
  }

  /** Takes the next quick item. */
  takeNext(): A | undefined {
    this.queue.correctCharges()
    const lane = this.nextLane()
    return lane && this.queue.shift(lane)
  }

  /** Takes quick items that are expected to fill a slice, for as long as `fits` accepts them. It gets their position too. */
  takeSlice(fits: (item: A, at: number) => boolean): Array<A> {
    const { arrived, queue, with: { isBlocked, isSlow, turns: { costs } } } = this
    queue.correctCharges()
    // Their slice ends by time anyway, and the rest then comes back.
    if (queue.size === 0 && arrived.every((item, at) => !isBlocked?.(item) && !isSlow(item) && fits(item, at))) {
      this.arrived = []
      return arrived
    }
    const taken: Array<A> = []
    for (let expectedMs = 0, lane; expectedMs < batchSliceMs && (lane = this.nextLane());) {
      if (!fits(lane.first.item, taken.length)) break
      expectedMs += costs.of(lane.first.item.runnable)
      taken.push(queue.shift(lane))
    }
    return taken
  }

  /** Looks again at the lanes that were blocked. */
  unblock(): void {
    if (this.blocked.length === 0) return
    for (const lane of this.blocked.splice(0)) this.queue.resume(lane)
    this.with.wake()
  }

  /** Removes all items, and returns them. */
  clear(): Array<A> {
    if (this.called.size > 0) this.with.turns.endTurn()
    this.called.clear()
    this.blocked = []
    return [...this.queue.clear(), ...this.arrived.splice(0)]
  }

  private laneOf(item: A): string {
    return this.with.laneOf?.(item) ?? item.runnable.actor
  }

  private nextLane(): Lane<A> | undefined {
    const { queue } = this
    this.sortArrived()
    for (let count = 0; count < maxSetAside; count++) {
      const lane = queue.peek()
      if (lane === undefined) break
      const { item } = lane.first
      if (this.noteIfLong(lane)) continue
      if (this.with.isBlocked?.(item)) this.blocked.push(lane)
      else if (!this.with.isSlow(item)) return lane
      else this.with.turns.awaitTurn({ runnable: item.runnable, offer: () => this.offer(lane) })
      this.setAside(lane)
    }
    return undefined
  }

  private sortArrived(): void {
    if (this.arrived.length > 0) { for (const item of this.arrived.splice(0)) this.enqueue(item) }
  }

  private enqueue(item: A): void {
    const name = this.laneOf(item)
    this.noteCrowd(item.runnable, name)
    this.queue.push(name, item)
    if (item.onSetAside === undefined) return
    const lane = this.queue.laneOf(name)
    if (lane?.place === undefined || this.long.has(lane)) item.onSetAside()
  }

  /** It leaves out light requests. A round of those is short, and counting would slow down each. */
  private noteCrowd(runnable: Runnable, lane: string): void {
    const { turns } = this.with
    if (this.queue.size === 0) this.crowds = undefined
    if (!runnable.isDue && turns.costs.of(runnable) < lightMs) return
    const cameMs = runnable.isDue ? Number(runnable.cohort) : turns.nowMs()
    runnable.isInCrowd = (this.crowds ??= new Crowds()).join(runnable, lane, cameMs)
  }

  /** A connection has only so many requests under way. Those of one busy actor must not keep out all others. */
  private noteIfLong(lane: Lane<A>): boolean {
    const { first: { item: { onSetAside, runnable } }, size } = lane
    if (onSetAside === undefined || size === 1 || this.long.has(lane)) return false
    const ms = this.with.turns.costs.of(runnable)
    if (ms < lightMs || size * ms < batchSliceMs) return false
    this.long.add(lane)
    this.report(lane)
    return true
  }

  private setAside(lane: Lane<A>): void {
    this.queue.suspend(lane)
    this.report(lane)
  }

  private report(lane: Lane<A>): void {
    for (const { onSetAside } of this.queue.itemsOf(lane)) {
      if (onSetAside === undefined) break
      onSetAside()
    }
  }

  private offer(lane: Lane<A>): boolean {
    if (this.queue.laneOf(lane.name) !== lane) return false
    const isSlow = this.with.isSlow(lane.first.item) && !this.with.isBlocked?.(lane.first.item)
    if (isSlow) this.called.add(lane)
    else this.queue.resume(lane)
    this.with.wake()
    return isSlow
  }
}
