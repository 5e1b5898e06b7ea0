/** What `mutate` and its workers say to each other. */
import { Schema } from "effect"

/** A day of a subject. */
export const Day = Schema.Struct({ subject: Schema.String, seed: Schema.Int })
export type Day = typeof Day.Type

/** The arguments of `simulate` that repeat a day. */
export const formatDay = ({ seed, subject }: Day): string => `--protocol ${subject} --seed ${seed}`

/** A day to simulate, its mutant, and the calls of probes on the same day without a mutant. */
export const Task = Schema.Struct({
  day: Day,
  mutant: Schema.Int,
  original: Schema.optionalKey(Schema.Struct({ calls: Schema.Int })),
})
export type Task = typeof Task.Type

/** How a day went. */
export const Answer = Schema.Struct({
  violation: Schema.NullOr(Schema.String),
  /** The mutants that would have changed a value on this day, and how often. */
  changes: Schema.Array(Schema.Tuple([Schema.Int, Schema.Int])),
  /** The mutants that would have changed a value while the program was loading. */
  whileLoading: Schema.Array(Schema.Int),
  calls: Schema.Int,
  cpuMs: Schema.Int,
})
export type Answer = typeof Answer.Type

/** The mutants that `Rerunner` tries, the CPU time that a test may take, and the file for its `Rerun`s. */
export const Order = Schema.Struct({
  mutants: Schema.Array(Schema.Int),
  maxMs: Schema.optional(Schema.Int),
  journal: Schema.String,
})
export type Order = typeof Order.Type

/** What came of running a test again with a mutant. If that is `unclear`, the mutant needs a process of its own. */
export const Rerun = Schema.Struct({
  mutant: Schema.Int,
  file: Schema.String,
  test: Schema.String,
  result: Schema.Literals(["passes", "fails", "hangs or crashes", "unclear"]),
})
export type Rerun = typeof Rerun.Type

/** The last rerun of each mutant that a test has caught. */
export const caught = (reruns: ReadonlyArray<Rerun>): ReadonlyMap<number, Rerun> => {
  const last = new Map(reruns.map((rerun) => [rerun.mutant, rerun]))
  return new Map([...last].filter(([, { result }]) => result === "fails" || result === "hangs or crashes"))
}
