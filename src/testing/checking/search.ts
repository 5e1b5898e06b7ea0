/**
 * Searches for an order of operations that a model allows, and explains a failure.
 *
 * The search is depth-first. It remembers each set of placed operations together with the resulting state, and never
 * continues twice from the same pair (Lowe, "Testing for linearizability", 2017, section 3). Pairs are compared in
 * full: a verdict never depends on a hash.
 *
 * @module
 */
import { MutableHashMap, Option } from "effect"
import { violated } from "../../internal/invariant.ts"
import { at, Rows } from "../../internal/Rows.ts"
import type { Meter, Spent } from "./Budget.ts"
import { type History, type Operation, operations } from "./History.ts"
import type { Model } from "./Model.ts"
import type { DescribedOperation, Refutation } from "./Verdict.ts"

/** An operation that may take effect after the place `begin` and before the place `end`. */
export interface Span<I, O> {
  readonly operation: Operation<I, O>
  readonly begin: number
  readonly end: number
}

/** The operations that may have had an effect, in the order of their invocations. */
export const spansOf = <I, O>(history: History<I, O>): ReadonlyArray<Span<I, O>> =>
  operations(history)
    .filter(({ outcome }) => outcome._tag !== "Failed")
    .map((operation) => ({ operation, begin: operation.id, end: operation.end }))

/** Stands for no operation. */
const none = -1

/**
 * The operations placed so far, and those that may be placed next. An operation is identified by its index among the
 * spans. An operation without an end need not be placed.
 */
interface Precedence {
  /** The first operation after `after`, in a fixed order, that may be placed next; `none` if there are no more. */
  readonly candidate: (after: number) => number
  readonly place: (operation: number) => void
  /** Takes back the operation that was placed last. */
  readonly unplace: (operation: number) => void
  /** Whether every operation that has an end is placed. */
  readonly isComplete: boolean
  /** How far the current order explains the history. Valid only after `candidate` has returned `none`. */
  readonly reached: number
  /** Operations that have an end and should come next by their times, but are not placed. Valid when `reached` is. */
  readonly unplaced: ReadonlyArray<number>
  /** The largest number of integers that `write` may write. */
  readonly width: number
  /** Writes integers, from index `at` on, that identify the set of placed operations. Returns the index after them. */
  readonly write: (into: Int32Array, at: number) => number
}

// ---------------------------------------------------------------------------------------------------------------------
// The search.

/** An order of spans, by their indices, and the state after it. */
export interface Way<S> {
  readonly order: ReadonlyArray<number>
  readonly state: S
}

export type Found<S> =
  | { readonly _tag: "Order"; readonly order: ReadonlyArray<number> }
  | {
    readonly _tag: "NoOrder"
    /** How far the longest order explains the history, as measured by the precedence. */
    readonly reached: number
    /** The longest orders, each leading to a different state; at most a few. */
    readonly ways: ReadonlyArray<Way<S>>
    /** Operations that should come next by their times, but are in none of the longest orders. */
    readonly unplaced: ReadonlyArray<number>
  }
  | { readonly _tag: "Spent"; readonly spent: Spent; readonly reached: number }

/** The largest number of orders to report. */
const maxOrders = 8

/** A step of the search, with what is needed to try another one instead. */
interface Step<S> {
  readonly operation: number
  readonly state: S
  readonly stateId: number
  readonly nexts: ReadonlyArray<S>
  readonly tried: number
  /** Whether no other operation in its place could lead further. */
  readonly isForced: boolean
}

/** Searches for an order that the model and the precedence allow. It has every span with an end, and others as needed. */
export class Search<S, I, O> {
  private readonly model: Model<S, I, O>
  private readonly spans: ReadonlyArray<Span<I, O>>
  private readonly precedence: Precedence
  private readonly meter: Meter
  /** The number of each state, by its key. */
  private readonly stateIds = new Map<string, number>()
  private stateBytes = 0
  private readonly seen = new Rows()
  private readonly row: Int32Array
  private readonly path: Array<Step<S>> = []
  private state: S
  private stateId: number
  private reached = -Infinity
  /** The longest orders, by the number of the state that they lead to. */
  private readonly ways = new Map<number, Way<S>>()
  private unplaced: ReadonlyArray<number> = []

  constructor(model: Model<S, I, O>, spans: ReadonlyArray<Span<I, O>>, precedence: Precedence, meter: Meter) {
    this.model = model
    this.spans = spans
    this.precedence = precedence
    this.meter = meter
    this.row = new Int32Array(precedence.width + 1)
    this.state = model.initial
    this.stateId = this.idOf(this.state)
  }

  run(): Found<S> {
    const { precedence } = this
    let candidate = precedence.candidate(none)
    while (!precedence.isComplete) {
      if (candidate === none) {
        this.note()
        const step = this.back()
        if (step === undefined) {
          return { _tag: "NoOrder", reached: this.reached, ways: [...this.ways.values()], unplaced: this.unplaced }
        }
        const { nexts, operation, tried } = step
        candidate = precedence.candidate(this.enter(operation, nexts, tried) ? none : operation)
      } else {
        const spent = this.meter.step(this.seen.bytes + this.stateBytes)
        if (spent !== undefined) return { _tag: "Spent", spent, reached: this.reached }
        const nexts = this.stepOf(candidate)
        candidate = precedence.candidate(this.enter(candidate, nexts, 0) ? none : candidate)
      }
    }
    return { _tag: "Order", order: this.order }
  }

  /** Takes back steps up to and including the last one that was not forced. */
  private back(): Step<S> | undefined {
    for (let step = this.path.pop(); step !== undefined; step = this.path.pop()) {
      this.precedence.unplace(step.operation)
      this.state = step.state
      this.stateId = step.stateId
      if (!step.isForced) return step
    }
  }

  private get order(): ReadonlyArray<number> {
    return this.path.map(({ operation }) => operation)
  }

  private idOf(state: S): number {
    const key = this.model.key(state)
    const known = this.stateIds.get(key)
    if (known !== undefined) return known
    this.stateIds.set(key, this.stateIds.size)
    // Two bytes per character, and roughly the size of an entry in V8's map.
    this.stateBytes += 2 * key.length + 64
    return this.stateIds.size - 1
  }

  private stepOf(index: number): ReadonlyArray<S> {
    const { end, operation: { input, outcome } } = this.span(index)
    const nexts = this.model.step(this.state, input, outcome._tag === "Returned" ? outcome.output : undefined)
    // An operation without an end that changes nothing is left out.
    return end < Infinity ? nexts : nexts.filter((next) => this.idOf(next) !== this.stateId)
  }

  private span(index: number): Span<I, O> {
    return this.spans[index] ?? violated(`there is no span ${index}`)
  }

  /**
   * Places the operation if one of its next states, from index `tried` on, is new. Continues from the first such state.
   */
  private enter(operation: number, nexts: ReadonlyArray<S>, tried: number): boolean {
    if (tried >= nexts.length) return false
    this.precedence.place(operation)
    const end = this.precedence.write(this.row, 1)
    for (let index = tried; index < nexts.length; index++) {
      const next = nexts[index] as S
      const nextId = this.idOf(next)
      this.row[0] = nextId
      const known = this.seen.count
      if (this.seen.intern(this.row, end) !== known) continue
      const { state, stateId } = this
      // A read never changes the state and must be placed (one without an end is left out): placing it later gains
      // nothing.
      const isForced = nexts.length === 1 && this.model.isRead(this.span(operation).operation.input)
      this.path.push({ operation, state, stateId, nexts, tried: index + 1, isForced })
      this.state = next
      this.stateId = nextId
      return true
    }
    this.precedence.unplace(operation)
    return false
  }

  /** Remembers the current order if no longer one is known. */
  private note(): void {
    const { reached } = this.precedence
    if (reached < this.reached) return
    if (reached > this.reached) {
      this.reached = reached
      this.ways.clear()
      this.unplaced = this.precedence.unplaced
    } else if (this.unplaced.length > 1) {
      const here = new Set(this.precedence.unplaced)
      this.unplaced = this.unplaced.filter((operation) => here.has(operation))
    }
    if (this.ways.size === maxOrders || this.ways.has(this.stateId)) return
    this.ways.set(this.stateId, { order: this.order, state: this.state })
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The precedences: which operation may come next, by each criterion.

/** A set of numbers below a bound, stored 32 to a word. */
class Bits {
  readonly words: Int32Array
  /** All numbers in the words before this one are in the set. */
  private full = 0
  /** No number in this word or a later one is in the set. */
  private clear = 0

  constructor(bound: number) {
    this.words = new Int32Array((bound + 31) >> 5)
  }

  has(number: number): boolean {
    return (at(this.words, number >> 5) & (1 << (number & 31))) !== 0
  }

  add(number: number): void {
    const word = number >> 5
    this.words[word] = at(this.words, word) | (1 << (number & 31))
    this.clear = Math.max(this.clear, word + 1)
    while (this.full < this.words.length && at(this.words, this.full) === -1) this.full++
  }

  delete(number: number): void {
    const word = number >> 5
    this.words[word] = at(this.words, word) & ~(1 << (number & 31))
    this.full = Math.min(this.full, word)
    while (this.clear > 0 && at(this.words, this.clear - 1) === 0) this.clear--
  }

  /** Writes integers that identify this set among those with the same bound. An interval from 0 needs only a few. */
  write(into: Int32Array, start: number): number {
    into[start] = this.full
    into[start + 1] = this.clear
    let end = start + 2
    for (let word = this.full; word < this.clear; word++) into[end++] = at(this.words, word)
    return end
  }

  /** The largest number of integers that `write` may write. */
  get width(): number {
    return this.words.length + 2
  }
}

/** For each span without an end, the previous one without an end that has the same input; otherwise `none`. */
const duplicatesOf = (spans: ReadonlyArray<Span<unknown, unknown>>): Int32Array => {
  const last = MutableHashMap.empty<unknown, number>()
  return Int32Array.from(spans, ({ end, operation: { input } }, index) => {
    if (end < Infinity) return none
    const duplicate = Option.getOrElse(MutableHashMap.get(last, input), () => none)
    MutableHashMap.set(last, input, index)
    return duplicate
  })
}

/**
 * Keeps the order of real time: an operation that ended before another began comes first.
 *
 * The events of all operations that are not placed yet form a linked list, sorted by time. The operations that begin
 * before the first end in this list may come next (Wing and Gong, "Testing and verifying concurrent objects", 1993;
 * Lowe, "Testing for linearizability", 2017, section 3).
 *
 * The precedence of spans, which must be in the order in which they begin.
 */
export class RealTime implements Precedence {
  private readonly count: number
  private readonly ends: Float64Array
  /** The linked list. Operation i begins at node i and ends at node count + i; node 2 × count closes the ring. */
  private readonly next: Int32Array
  private readonly previous: Int32Array
  private readonly duplicates: Int32Array
  /** The number of each operation among those with an end, or among those without. */
  private readonly numbers: Int32Array
  private readonly ended: Bits
  private readonly pending: Bits
  private missing: number
  /** The node at which `candidate` found no more operations. */
  private stop: number

  constructor(spans: ReadonlyArray<Span<unknown, unknown>>) {
    this.count = spans.length
    this.ends = Float64Array.from(spans, ({ end }) => end)
    this.duplicates = duplicatesOf(spans)
    this.numbers = new Int32Array(this.count)
    let [ended, pending] = [0, 0]
    for (let i = 0; i < this.count; i++) this.numbers[i] = this.hasEnd(i) ? ended++ : pending++
    this.ended = new Bits(ended)
    this.pending = new Bits(pending)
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
    while (node < this.count && this.hasDuplicateBefore(node)) node = at(this.next, node)
    if (node < this.count) return node
    this.stop = node
    return none
  }

  place(operation: number): void {
    this.remove(operation)
    if (!this.hasEnd(operation)) return this.pending.add(at(this.numbers, operation))
    this.remove(this.count + operation)
    this.ended.add(at(this.numbers, operation))
    this.missing--
  }

  unplace(operation: number): void {
    if (this.hasEnd(operation)) {
      this.insert(this.count + operation)
      this.ended.delete(at(this.numbers, operation))
      this.missing++
    } else this.pending.delete(at(this.numbers, operation))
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
    return this.ended.width + this.pending.width
  }

  write(into: Int32Array, start: number): number {
    return this.pending.write(into, this.ended.write(into, start))
  }

  private hasEnd(operation: number): boolean {
    return (this.ends[operation] ?? Infinity) < Infinity
  }

  /**
   * Whether an equal operation without an end comes first. Such operations are interchangeable, so they are placed in
   * order.
   */
  private hasDuplicateBefore(operation: number): boolean {
    const duplicate = at(this.duplicates, operation)
    return duplicate !== none && !this.pending.has(at(this.numbers, duplicate))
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

/**
 * Tries the operations that may come next in the order that most likely explains a history of transactions.
 *
 * The order of real time. Reads are tried first, because one that fits ends the choice. The others follow by their
 * ends, since a transaction takes effect when it commits. Those with an unknown outcome come last.
 */
export class Likeliest<I> extends RealTime {
  /** The operations from the most to the least likely, and the place of each in that list. */
  private readonly ranked: Int32Array
  private readonly ranks: Int32Array

  constructor(spans: ReadonlyArray<Span<I, unknown>>, isRead: (input: I) => boolean) {
    super(spans)
    const turns = spans.map(({ end, operation }, index) => ({ index, turn: isRead(operation.input) ? -1 : end }))
    turns.sort((a, b) => a.turn === b.turn ? 0 : a.turn - b.turn)
    this.ranked = Int32Array.from(turns, ({ index }) => index)
    this.ranks = new Int32Array(spans.length)
    for (const [rank, index] of this.ranked.entries()) this.ranks[index] = rank
  }

  override candidate(after: number): number {
    const tried = after === none ? -1 : at(this.ranks, after)
    let best = Infinity
    for (let other = super.candidate(none); other !== none; other = super.candidate(other)) {
      const rank = at(this.ranks, other)
      if (rank > tried && rank < best) best = rank
    }
    return best === Infinity ? none : at(this.ranked, best)
  }
}

/** An operation without an end. It may be placed any time after the operations that its process had ended before it. */
interface Pending {
  readonly operation: number
  readonly process: number
  /** How many operations of its process ended before it. */
  readonly after: number
}

/**
 * Keeps the order of each process, whatever other processes do at the same time.
 *
 * The precedence of spans, which must be in the order in which they begin. Their times have no other influence.
 */
export class ProgramOrder implements Precedence {
  /** The operations that have an end, by process. */
  private readonly programs: ReadonlyArray<ReadonlyArray<number>>
  private readonly pending: ReadonlyArray<Pending>
  /** The process of each operation. */
  private readonly processes: Int32Array
  /** The index of each operation in `pending`, or `none`. */
  private readonly numbers: Int32Array
  /** How many operations of each process are placed. */
  private readonly placed: Int32Array
  private readonly placedPending: Bits
  private missing = 0

  constructor(spans: ReadonlyArray<Span<unknown, unknown>>) {
    const names = [...new Set(spans.map(({ operation }) => operation.process))]
    const processOf = new Map(names.map((name, process) => [name, process]))
    const programs = names.map((): Array<number> => [])
    const pending: Array<Pending> = []
    this.processes = Int32Array.from(spans, ({ operation }) => processOf.get(operation.process) ?? none)
    this.numbers = new Int32Array(spans.length).fill(none)
    for (const [operation, { end }] of spans.entries()) {
      const process = at(this.processes, operation)
      const program = programs[process] ?? []
      if (end < Infinity) {
        program.push(operation)
        this.missing++
      } else this.numbers[operation] = pending.push({ operation, process, after: program.length }) - 1
    }
    this.programs = programs
    this.pending = pending
    this.placed = new Int32Array(names.length)
    this.placedPending = new Bits(pending.length)
  }

  candidate(after: number): number {
    let least = Infinity
    for (const operation of this.unplaced) if (operation > after && operation < least) least = operation
    for (const [number, { after: needed, operation, process }] of this.pending.entries()) {
      if (operation >= least) break
      if (operation > after && needed <= at(this.placed, process) && !this.placedPending.has(number)) least = operation
    }
    return least === Infinity ? none : least
  }

  place(operation: number): void {
    this.move(operation, 1)
  }

  unplace(operation: number): void {
    this.move(operation, -1)
  }

  get isComplete(): boolean {
    return this.missing === 0
  }

  /** How many operations with an end are placed. */
  get reached(): number {
    return this.placed.reduce((sum, placed) => sum + placed, 0)
  }

  /** The next operation of each process. */
  get unplaced(): ReadonlyArray<number> {
    return this.programs.flatMap((program, process) => program[at(this.placed, process)] ?? [])
  }

  get width(): number {
    return this.placed.length + this.placedPending.width
  }

  write(into: Int32Array, start: number): number {
    into.set(this.placed, start)
    return this.placedPending.write(into, start + this.placed.length)
  }

  private move(operation: number, by: 1 | -1): void {
    const number = at(this.numbers, operation)
    if (number !== none) return by === 1 ? this.placedPending.add(number) : this.placedPending.delete(number)
    const process = at(this.processes, operation)
    this.placed[process] = at(this.placed, process) + by
    this.missing -= by
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Turns a failed search into a refutation that can be displayed.

const describe = <S, I, O>(model: Model<S, I, O>, { operation }: Span<I, O>): DescribedOperation => {
  const { end, endMs, id, input, invokedMs, outcome, process } = operation
  return {
    id,
    process,
    words: model.describe(input, outcome._tag === "Returned" ? outcome.output : undefined),
    invokedMs,
    end: end < Infinity ? end : null,
    endMs: endMs < Infinity ? endMs : null,
  }
}

/** Explains why the spans have no order. Includes only operations that begin before `until`. */
export const refute = <S, I, O>(
  model: Model<S, I, O>,
  criterion: string,
  partition: string | null,
  spans: ReadonlyArray<Span<I, O>>,
  { unplaced, ways }: Extract<Found<S>, { readonly _tag: "NoOrder" }>,
  until: number,
): Refutation => {
  const ids = (indices: ReadonlyArray<number>) => indices.flatMap((index) => spans[index]?.operation.id ?? [])
  return {
    model: model.name,
    partition,
    criterion,
    operations: spans.filter(({ begin }) => begin < until).map((span) => describe(model, span)).sort((a, b) =>
      a.id - b.id
    ),
    ways: ways.map(({ order, state }) => ({ order: ids(order), state: model.show(state) })),
    unplaced: ids(unplaced),
  }
}
