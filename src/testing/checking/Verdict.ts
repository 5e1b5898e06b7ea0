/**
 * The result of a search for an order, as plain data with everything needed to display it.
 *
 * @module
 */
import { Schema } from "effect"
import type { Spent } from "./Budget.ts"

/** An operation, described for a reader. Indexes refer to the history; `null` means that no end was observed. */
export interface DescribedOperation {
  /** The index of its invocation. */
  readonly id: number
  readonly process: string
  /** The input and the output. */
  readonly words: string
  readonly invokedMs: number
  readonly end: number | null
  readonly endMs: number | null
}

/** @deprecated Use `DescribedOperation`. */
export type Told = DescribedOperation

/** An order of operations that the model allows, by their ids, and a description of the state after it. */
export interface Way {
  readonly order: ReadonlyArray<number>
  readonly state: string
}

/** Why no order exists. */
export interface Refutation {
  /** The model's name. */
  readonly model: string
  /** The part of the service that is wrong, if its parts were searched separately. */
  readonly partition: string | null
  /** The property that does not hold, for example "linearizable". */
  readonly criterion: string
  /** The relevant operations of that part, sorted by id. */
  readonly operations: ReadonlyArray<DescribedOperation>
  /** The longest possible orders, each leading to a different state: at least one, and at most a few. */
  readonly ways: ReadonlyArray<Way>
  /** The ids of operations that should come next by their times, but fit into none of the longest orders. */
  readonly unplaced: ReadonlyArray<number>
}

/** An order in real time exists: one for each part, as operation ids. */
export interface Linearizable {
  readonly _tag: "Linearizable"
  readonly orders: ReadonlyArray<{ readonly partition: string | null; readonly order: ReadonlyArray<number> }>
}

/** No order in real time exists. */
export interface NotLinearizable extends Refutation {
  readonly _tag: "NotLinearizable"
  /**
   * The index of the first end that no order explains. Everything that ended before it can be ordered. An operation
   * that was still running at that point counts with the output that it returned later, and may be left out.
   */
  readonly prefix: number
}

/** An order exists that keeps the order of each process. */
export interface SequentiallyConsistent {
  readonly _tag: "SequentiallyConsistent"
  readonly order: ReadonlyArray<number>
}

/** No order keeps the order of each process. */
export interface NotSequentiallyConsistent extends Refutation {
  readonly _tag: "NotSequentiallyConsistent"
}

/** The budget ran out before the search was finished. */
export interface Unknown {
  readonly _tag: "Unknown"
  readonly spent: Spent
  readonly steps: number
}

/** The result of a search. */
export type Verdict =
  | Linearizable
  | NotLinearizable
  | SequentiallyConsistent
  | NotSequentiallyConsistent
  | Unknown

const Ids = Schema.Array(Schema.Natural)

const refutation = {
  model: Schema.String,
  partition: Schema.NullOr(Schema.String),
  criterion: Schema.String,
  operations: Schema.Array(Schema.Struct({
    id: Schema.Natural,
    process: Schema.String,
    words: Schema.String,
    invokedMs: Schema.Finite,
    end: Schema.NullOr(Schema.Natural),
    endMs: Schema.NullOr(Schema.Finite),
  })),
  ways: Schema.Array(Schema.Struct({ order: Ids, state: Schema.String })),
  unplaced: Ids,
}

/** The JSON form of a verdict. */
export const Verdict: Schema.Codec<Verdict, unknown> = Schema.Union([
  Schema.TaggedStruct("Linearizable", {
    orders: Schema.Array(Schema.Struct({ partition: Schema.NullOr(Schema.String), order: Ids })),
  }),
  Schema.TaggedStruct("NotLinearizable", { ...refutation, prefix: Schema.Natural }),
  Schema.TaggedStruct("SequentiallyConsistent", { order: Ids }),
  Schema.TaggedStruct("NotSequentiallyConsistent", refutation),
  Schema.TaggedStruct("Unknown", { spent: Schema.Literals(["steps", "memory", "time"]), steps: Schema.Natural }),
])
