/**
 * The result of a search for an order, as plain data with everything needed to display it.
 *
 * @module
 */
import { Schema } from "effect"

const Ids = Schema.Array(Schema.Natural)

const DescribedOperation = Schema.Struct({
  /** The index of its invocation. */
  id: Schema.Natural,
  process: Schema.String,
  /** The input and the output. */
  words: Schema.String,
  invokedMs: Schema.Finite,
  end: Schema.NullOr(Schema.Natural),
  endMs: Schema.NullOr(Schema.Finite),
})
/** An operation, described for a reader. Indexes refer to the history; `null` means that no end was observed. */
export type DescribedOperation = typeof DescribedOperation.Type

/** @deprecated Use `DescribedOperation`. */
export type Told = DescribedOperation

const Way = Schema.Struct({ order: Ids, state: Schema.String })
/** An order of operations that the model allows, by their ids, and a description of the state after it. */
export type Way = typeof Way.Type

const Refutation = Schema.Struct({
  /** The model's name. */
  model: Schema.String,
  /** The part of the service that is wrong, if its parts were searched separately. */
  partition: Schema.NullOr(Schema.String),
  /** The property that does not hold, for example "linearizable". */
  criterion: Schema.String,
  /** The relevant operations of that part, sorted by id. */
  operations: Schema.Array(DescribedOperation),
  /** The longest possible orders, each leading to a different state: at least one, and at most a few. */
  ways: Schema.Array(Way),
  /** The ids of operations that should come next by their times, but fit into none of the longest orders. */
  unplaced: Ids,
})
/** Why no order exists. */
export type Refutation = typeof Refutation.Type

const Linearizable = Schema.TaggedStruct("Linearizable", {
  orders: Schema.Array(Schema.Struct({ partition: Schema.NullOr(Schema.String), order: Ids })),
})
/** An order in real time exists: one for each part, as operation ids. */
export type Linearizable = typeof Linearizable.Type

const NotLinearizable = Schema.TaggedStruct("NotLinearizable", {
  ...Refutation.fields,
  /**
   * The index of the first end that no order explains. Everything that ended before it can be ordered. An operation
   * that was still running at that point counts with the output that it returned later, and may be left out.
   */
  prefix: Schema.Natural,
})
/** No order in real time exists. */
export type NotLinearizable = typeof NotLinearizable.Type

const SequentiallyConsistent = Schema.TaggedStruct("SequentiallyConsistent", { order: Ids })
/** An order exists that keeps the order of each process. */
export type SequentiallyConsistent = typeof SequentiallyConsistent.Type

const NotSequentiallyConsistent = Schema.TaggedStruct("NotSequentiallyConsistent", Refutation.fields)
/** No order keeps the order of each process. */
export type NotSequentiallyConsistent = typeof NotSequentiallyConsistent.Type

const Unknown = Schema.TaggedStruct("Unknown", {
  spent: Schema.Literals(["steps", "memory", "time"]),
  steps: Schema.Natural,
})
/** The budget ran out before the search was finished. */
export type Unknown = typeof Unknown.Type

/** The result of a search. */
export const Verdict = Schema.Union([
  Linearizable,
  NotLinearizable,
  SequentiallyConsistent,
  NotSequentiallyConsistent,
  Unknown,
])
export type Verdict = typeof Verdict.Type
