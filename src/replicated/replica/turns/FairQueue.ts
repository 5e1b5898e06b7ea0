/**
 * A queue in which procedures take turns by the time that they use, and so do the lanes within each procedure.
 *
 * Among lanes this is weighted fair queueing (Demers, Keshav and Shenker, 1989): the next item is the one that would end
 * first if all lanes ran at once. So a quick item passes any number of slower ones, and none waits for ever. Items that cost
 * nothing leave in the order of their arrival.
 *
 * By that rule alone, a long item would wait for its own cost times the number of busy lanes. So long items queue apart by
 * their size, and wait only until all smaller ones together have had as much time.
 *
 * @module
 */
import { violated } from "../../../internal/invariant.ts"
import { Recent } from "../../../internal/Recent.ts"
import * as Tree from "../../../model/table/tree.ts"
import { slowMs } from "./Costs.ts"

/** What a queue needs to know of its items. */
export interface Weights<A> {
  readonly procedureOf: (item: A, costMs: number) => string
  /** The time that it is expected to take. */
  readonly costOf: (item: A) => number
}

interface Node<A> {
  readonly item: A
  /** Its number in the order of arrival. */
  readonly arrival: number
  next: Node<A> | undefined
}

/** Items that keep their order. It is never empty. Only its queue changes it. */
export interface Lane<A> {
  readonly name: string
  first: Node<A>
  last: Node<A>
  size: number
  /** `undefined` while it is suspended. */
  place: Place<A> | undefined
}

/** Where a lane waits for the turn of its first item. */
interface Place<A> {
  readonly lane: Lane<A>
  readonly procedure: Procedure<A>
  readonly costMs: number
  /** When the item would end, by the time of its procedure. */
  readonly endMs: number
  readonly arrival: number
}

/** So many lanes per procedure keep their debt after they have emptied. */
const maxDebtors = 1024

/** So many lanes are assumed to wait in another queue. More of them at once would be a crowd. */
const lanesElsewhere = 16

/** The most places that one look corrects. */
const maxCorrections = 256

/** A slice ends by then. The other items that it has taken have not run, and a slow one waits elsewhere from now on. */
const maxCorrectedMs = slowMs

/** Items below this cost have size 0. Each further size costs four times as much. */
const longMs = 4 * slowMs

export const sizeOf = (costMs: number): number => costMs < longMs ? 0 : 1 + Math.floor(Math.log2(costMs / longMs) / 2)

const byEnd = <A>(a: Place<A>, b: Place<A>): number => a.endMs - b.endMs || a.arrival - b.arrival

function* nodesOf<A>({ first }: Lane<A>): Generator<Node<A>> {
  for (let node: Node<A> | undefined = first; node !== undefined; node = node.next) yield node
}

/** The lanes whose first items are for one procedure, and of one size. */
class Procedure<A> {
  readonly size: number
  usedMs = 0
  /** The time that each lane would have had if all ran at once. */
  sharedMs = 0
  readonly places = Tree.loader<Place<A>>(byEnd)<true>([], [])
  /** The `endMs` of each lane's latest item. */
  readonly ends = new Recent<number>(maxDebtors)

  constructor(size: number) {
    this.size = size
  }

  get first(): Place<A> {
    return this.places.minKey() ?? violated("a procedure waits without a lane")
  }

  precedes(other: Procedure<A>): boolean {
    return (this.usedMs - other.usedMs || this.first.arrival - other.first.arrival) < 0
  }
}

export class FairQueue<A> {
  /** The number of items, with those of suspended lanes. */
  size = 0
  private readonly lanes = new Map<string, Lane<A>>()
  private readonly procedures = new Map<string, Procedure<A>>()
  /** Those with a lane that is not suspended. */
  private readonly waiting = new Set<Procedure<A>>()
  /** The least that a waiting procedure had used before the latest run. One that has been idle starts from there, and saves nothing up. */
  private usedMs = 0
  private arrivals = 0
  /** The items that have gone before those of other procedures, and what they were charged. */
  private readonly charged: Array<{ readonly item: A; readonly place: Place<A> }> = []
  private readonly weights: Weights<A>

  constructor(weights: Weights<A>) {
    this.weights = weights
  }

  /** Whether a lane waits that is not suspended. */
  get isReady(): boolean {
    return this.waiting.size > 0
  }

  laneOf(name: string): Lane<A> | undefined {
    return this.lanes.get(name)
  }

  *itemsOf(lane: Lane<A>): Generator<A> {
    for (const { item } of nodesOf(lane)) yield item
  }

  /** Adds an item at the end of a lane. */
  push(name: string, item: A): void {
    const node = { item, arrival: ++this.arrivals, next: undefined }
    const lane = this.lanes.get(name)
    if (lane === undefined) return this.open(name, node)
    lane.last = lane.last.next = node
    lane.size++
    this.size++
  }

  /** Puts an item back at the front of a lane. It counts as older than all others. */
  unshift(name: string, item: A): void {
    const lane = this.lanes.get(name)
    const node = { item, arrival: -++this.arrivals, next: lane?.first }
    if (lane === undefined) return this.open(name, node)
    lane.first = node
    lane.size++
    this.size++
    if (lane.place !== undefined) this.resume(lane)
  }

  /** The lane whose turn it is. */
  peek(): Lane<A> | undefined {
    for (let corrections = 0;; corrections++) {
      let next: Procedure<A> | undefined
      for (const procedure of this.waiting) if (next === undefined || procedure.precedes(next)) next = procedure
      if (next === undefined) return undefined
      // A burst arrives before its first run shows what each will cost.
      const { costMs, lane } = next.first
      const latestMs = this.weights.costOf(lane.first.item)
      const isInPlace = latestMs <= 2 * costMs && this.procedureOf(lane.first.item, latestMs) === next
      if (isInPlace || corrections === maxCorrections) return lane
      this.resume(lane)
    }
  }

  /** The lanes that are next within their procedures, in the order of their turns. */
  heads(): Array<Lane<A>> {
    return [...this.waiting].sort((a, b) => a.precedes(b) ? -1 : 1).map(({ first }) => first.lane)
  }

  /** Takes the first item of a lane, and charges its cost. The lane is no longer suspended afterwards. */
  shift(lane: Lane<A>): A {
    const { first: { item, next }, place } = lane
    if (place !== undefined) this.charge(place)
    if (place !== undefined && this.waiting.size > 1 && this.charged.length < maxCorrections) {
      this.charged.push({ item, place })
    }
    this.suspend(lane)
    lane.size--
    this.size--
    if (next === undefined) this.lanes.delete(lane.name)
    else {
      lane.first = next
      this.resume(lane)
    }
    return item
  }

  /** Charges the items that were taken again, if they have cost more than expected. Nothing is known of a new actor. */
  correctCharges(): void {
    for (let leftMs = maxCorrectedMs, one; (one = this.charged.pop()) !== undefined;) {
      const { costMs, procedure } = one.place
      const ms = Math.max(0, Math.min(this.weights.costOf(one.item) - costMs, leftMs))
      procedure.usedMs += ms
      leftMs -= ms
    }
  }

  /** Notes that a lane has had a turn in another queue. It then goes after the lanes whose turns are longer ago. */
  noteTurnElsewhere(name: string, item: A): void {
    const costMs = this.weights.costOf(item)
    const procedure = this.procedureOf(item, costMs)
    procedure.sharedMs += costMs / lanesElsewhere
    procedure.ends.set(name, procedure.sharedMs + costMs)
  }

  /** Passes over a lane until it is resumed. */
  suspend(lane: Lane<A>): void {
    const { place } = lane
    if (place === undefined) return
    lane.place = undefined
    place.procedure.places.delete(place)
    if (place.procedure.places.size === 0) this.waiting.delete(place.procedure)
  }

  /** Gives a lane a place for its first item, instead of any that it has. */
  resume(lane: Lane<A>): void {
    this.suspend(lane)
    const { arrival, item } = lane.first
    const costMs = this.weights.costOf(item)
    const procedure = this.procedureOf(item, costMs)
    const endMs = Math.max(procedure.sharedMs, procedure.ends.get(lane.name) ?? 0) + costMs
    lane.place = { lane, procedure, costMs, endMs, arrival }
    procedure.places.set(lane.place, true)
    procedure.usedMs = Math.max(procedure.usedMs, this.usedMs)
    this.waiting.add(procedure)
  }

  /** Removes all items, and returns them in the order of their arrival. A stop may have left a tree half changed, so it reads none. */
  clear(): Array<A> {
    const nodes = this.lanes.values().flatMap(nodesOf).toArray()
    for (const lane of this.lanes.values()) lane.place = undefined
    for (const { places } of this.procedures.values()) places.clear()
    this.waiting.clear()
    this.lanes.clear()
    this.size = 0
    return nodes.sort((a, b) => a.arrival - b.arrival).map(({ item }) => item)
  }

  private open(name: string, node: Node<A>): void {
    const lane = { name, first: node, last: node, size: 1, place: undefined }
    this.lanes.set(name, lane)
    this.size++
    this.resume(lane)
  }

  private charge({ costMs, endMs, lane, procedure }: Place<A>): void {
    this.usedMs = procedure.usedMs
    // A lane may be taken out of turn.
    if (this.waiting.size > 1) { for (const { usedMs } of this.waiting) this.usedMs = Math.min(this.usedMs, usedMs) }
    procedure.usedMs += procedure.size === 0 ? costMs : costMs / this.shareOf(procedure)
    procedure.sharedMs += costMs / procedure.places.size
    procedure.ends.set(lane.name, endMs)
  }

  /** A procedure's share is that of all smaller ones together. */
  private shareOf({ size }: Procedure<A>): number {
    return Math.max(1, this.waiting.values().filter((other) => other.size < size).toArray().length)
  }

  private procedureOf(item: A, costMs: number): Procedure<A> {
    const size = sizeOf(costMs)
    const base = this.weights.procedureOf(item, costMs)
    const name = size === 0 ? base : `size ${size} ${base}`
    const procedure = this.procedures.get(name) ?? new Procedure(size)
    this.procedures.set(name, procedure)
    return procedure
  }
}
