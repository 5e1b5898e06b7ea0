/** What `mutate` and its workers say to each other. */
import { Schema } from "effect"

/** A day of a subject. */
export const Day = Schema.Struct({ subject: Schema.String, seed: Schema.Int })
export type Day = typeof Day.Type

/** A day to simulate, and after how many calls of probes it counts as hung. */
export const Task = Schema.Struct({ ...Day.fields, maxCalls: Schema.optionalKey(Schema.Int) })
export type Task = typeof Task.Type

/** How a day went. */
export const Answer = Schema.Struct({
  violation: Schema.NullOr(Schema.String),
  /** The mutants that would have changed a value on this day. */
  changing: Schema.Array(Schema.Int),
  calls: Schema.Int,
  cpuMs: Schema.Int,
})
export type Answer = typeof Answer.Type
