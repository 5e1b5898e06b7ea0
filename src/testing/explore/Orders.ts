/**
 * Finds out whether the order of keys and entries matters to a model.
 *
 * A handler sees records, Sets and Maps in the order in which they were built, as in a node. Most models never depend
 * on that order, so values that differ only in it count as one. To check that, each handler and predicate that gets
 * such a value also runs on its reverse. This is decided by topic: a field of a role or of a type of message.
 *
 * @module
 */
import { Formatter, type Schema } from "effect"
import { type Encode, normalise, reverse, text } from "./Canonical.ts"

/** The name of a role or the tag of a message, and how to encode such values. */
export interface Sort {
  readonly name: string
  readonly encode: Encode
}

/** A state or a message with one field reversed, by the topic of that field. */
export type Reversals<A> = ReadonlyMap<string, A>

const refuseTwin = (key: unknown): never => {
  throw new Error(
    `a Set or a Map holds ${Formatter.format(key)} twice, because it compares objects by identity; ` +
      "use a HashSet or a HashMap, or strings as keys",
  )
}

/** A copy of a state or a message with one field replaced. */
const withField = <A extends object>(value: A, field: string, to: unknown): A =>
  Object.setPrototypeOf({ ...value, [field]: to }, Object.getPrototypeOf(value))

/** What one exploration knows about orders. */
export class Orders {
  /** The topics whose order has changed a result, although it is not among the distinct ones. */
  readonly read = new Set<string>()
  /** The topics whose orders count as different, or the model's own decision for all topics. */
  private readonly distinct: ReadonlyArray<string> | boolean
  /** Whether any value was taken for one in another order. */
  private areMerged = false
  private isWatching: boolean

  constructor(distinct: ReadonlyArray<string> | boolean) {
    this.distinct = distinct
    this.isWatching = typeof distinct !== "boolean"
  }

  /** Whether the exploration may have missed behaviours, and must start again with more distinct topics. */
  get matter(): boolean {
    return this.areMerged && this.read.size > 0
  }

  /** The value as JSON, and a text that is equal for values that count as one. */
  identify(value: object, { encode, name }: Sort): { readonly json: Schema.Json; readonly identity: string } {
    const kept = Object.entries(value).filter(([field]) => this.isDistinct(`${name}.${field}`))
    const json = encode(kept.reduce((all, [field, own]) => withField(all, field, own), normalise(value, refuseTwin)))
    return { json, identity: kept.length > 0 ? JSON.stringify(json) : text(json) }
  }

  /** Notes that a value was taken for a known one. */
  merge(value: object, known: object, reversals: () => Reversals<object>, { encode }: Sort): void {
    if (!this.isWatching || this.areMerged || reversals().size === 0) return
    this.areMerged = JSON.stringify(encode(value)) !== JSON.stringify(encode(known))
  }

  /** Returns a function that computes the value's reversals once. */
  reversals<A extends object>(value: A, sort: Sort): () => Reversals<A> {
    let known: Reversals<A> | undefined
    return () => this.isWatching ? known ??= new Map(this.reversed(value, sort)) : new Map()
  }

  /** Compares the result of a handler or a predicate with its result on values whose topic is reversed. */
  compare<A>(topic: string, result: A, onReversed: () => A): void {
    try {
      if (!this.read.has(topic) && onReversed() !== result) this.read.add(topic)
    } catch {
      this.read.add(topic)
    }
  }

  /** Runs steps that are not part of the search. */
  unwatched<A>(run: () => A): A {
    const { isWatching } = this
    this.isWatching = false
    try {
      return run()
    } finally {
      this.isWatching = isWatching
    }
  }

  private isDistinct(topic: string): boolean {
    return typeof this.distinct === "boolean" ? this.distinct : this.distinct.includes(topic)
  }

  private *reversed<A extends object>(value: A, { encode, name }: Sort): Generator<readonly [string, A]> {
    const spelling = JSON.stringify(encode(value))
    if (JSON.stringify(encode(reverse(value))) === spelling) return
    for (const [field, own] of Object.entries(value)) {
      if (typeof own !== "object" || this.isDistinct(`${name}.${field}`)) continue
      const reversal = withField(value, field, reverse(own))
      if (JSON.stringify(encode(reversal)) !== spelling) yield [`${name}.${field}`, reversal]
    }
  }
}
