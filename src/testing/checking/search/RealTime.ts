/**
 * Keeps the order of real time: an operation that ended before another began comes first.
 *
 * The events of all operations that are not placed yet form a linked list, sorted by time. The operations that begin
 * before the first end in this list may come next (Wing and Gong, "Testing and verifying concurrent objects", 1993;
 * Lowe, "Testing for linearizability", 2017, section 3).
 *
 * @module
 */
import { MutableHashMap, Option } from "effect"
import { at } from "../../../internal/rows/Ints.ts"
import { Bits } from "./Bits.ts"
import { none, type Precedence, type Span } from "./Precedence.ts"

/** For each span without an end, the previous one without an end that has the same input; otherwise `none`. */
const twinsOf = (spans: ReadonlyArray<Span<unknown, unknown>>): Int32Array => {
  const last = MutableHashMap.empty<unknown, number>()
  return Int32Array.from(spans, ({ end, operation: { input } }, index) => {
    if (end < Infinity) return none
    const twin = Option.getOrElse(MutableHashMap.get(last, input), () => none)
    MutableHashMap.set(last, input, index)
    return twin
  })
}

/** The precedence of spans, which must be in the order in which they begin. */
export class RealTime implements Precedence {
  private readonly count: number
  private readonly ends: Float64Array
  /** The linked list. Operation i begins at node i and ends at node count + i; node 2 × count closes the ring. */
  private readonly next: Int32Array
  private readonly previous: Int32Array
  private readonly twins: Int32Array
  /** The number of each operation among those with an end, or among those without. */
  private readonly numbers: Int32Array
  private readonly ended: Bits
  private readonly endless: Bits
  private missing: number
  /** The node at which `candidate` found no more operations. */
  private stop: number

  constructor(spans: ReadonlyArray<Span<unknown, unknown>>) {
    this.count = spans.length
    this.ends = Float64Array.from(spans, ({ end }) => end)
    this.twins = twinsOf(spans)
    this.numbers = new Int32Array(this.count)
    let [ended, endless] = [0, 0]
    for (let i = 0; i < this.count; i++) this.numbers[i] = this.hasEnd(i) ? ended++ : endless++
    this.ended = new Bits(ended)
    this.endless = new Bits(endless)
    this.missing = ended
    this.stop = 2 * this.count
    this.next = new Int32Array(2 * this.count + 1)
    this.previous = new Int32Array(2 * this.count + 1)
    const nodes = spans.flatMap((
      { begin, end },
      i,
    ) => [{ place: begin, node: i }, { place: end, node: this.count + i }])
      .filter(({ place }) => place < Infinity)
      .sort((a, b) => a.place - b.place)
    let last = this.stop
    for (const { node } of [...nodes, { node: this.stop }]) {
      this.next[last] = node
      this.previous[node] = last
      last = node
    }
  }

  candidate(after: number): number {
    let node = at(this.next, after === none ? 2 * this.count : after)
    while (node < this.count && this.hasTwinBefore(node)) node = at(this.next, node)
    if (node < this.count) return node
    this.stop = node
    return none
  }

  place(operation: number): void {
    this.remove(operation)
    if (!this.hasEnd(operation)) return this.endless.add(at(this.numbers, operation))
    this.remove(this.count + operation)
    this.ended.add(at(this.numbers, operation))
    this.missing--
  }

  unplace(operation: number): void {
    if (this.hasEnd(operation)) {
      this.insert(this.count + operation)
      this.ended.delete(at(this.numbers, operation))
      this.missing++
    } else this.endless.delete(at(this.numbers, operation))
    this.insert(operation)
  }

  get isComplete(): boolean {
    return this.missing === 0
  }

  /** The place of the first end that is not explained. The order explains everything before it. */
  get reached(): number {
    return this.ends[this.stop - this.count] ?? Infinity
  }

  get unplaced(): ReadonlyArray<number> {
    const found: Array<number> = []
    for (let node = at(this.next, 2 * this.count); node !== this.stop; node = at(this.next, node)) {
      if (this.hasEnd(node)) found.push(node)
    }
    return found
  }

  get width(): number {
    return this.ended.width + this.endless.width
  }

  write(into: Int32Array, start: number): number {
    return this.endless.write(into, this.ended.write(into, start))
  }

  private hasEnd(operation: number): boolean {
    return (this.ends[operation] ?? Infinity) < Infinity
  }

  /**
   * Whether an equal operation without an end comes first. Such operations are interchangeable, so they are placed in
   * order.
   */
  private hasTwinBefore(operation: number): boolean {
    const twin = at(this.twins, operation)
    return twin !== none && !this.endless.has(at(this.numbers, twin))
  }

  private remove(node: number): void {
    const [before, after] = [at(this.previous, node), at(this.next, node)]
    this.next[before] = after
    this.previous[after] = before
  }

  /** Undoes the most recent removal. */
  private insert(node: number): void {
    this.next[at(this.previous, node)] = node
    this.previous[at(this.next, node)] = node
  }
}
