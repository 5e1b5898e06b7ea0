/**
 * Runs long work between the other work of a node.
 *
 * @module
 */
import { Effect } from "effect"
import { advance, type Work } from "../machine/snapshot/Work.ts"

/** The cost of a slice. It takes some milliseconds, and does not depend on a clock, so simulations can repeat it. */
const costOfSlice = 524_288

/** Does the first slice at once, and rests after each. Fails with whatever the work throws. */
export const inSlices = <A>(work: Work<A>, rest: Effect.Effect<void>): Effect.Effect<A, unknown> =>
  Effect.flatMap(
    Effect.try({ try: () => advance(work, costOfSlice), catch: (error) => error }),
    (result) => result.done === true ? Effect.succeed(result.value) : Effect.andThen(rest, inSlices(work, rest)),
  )
