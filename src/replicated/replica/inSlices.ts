/**
 * Runs long work between the other work of a node.
 *
 * @module
 */
import { Effect } from "effect"
import { rest } from "../../internal/time/rest.ts"
import { advance, type Work } from "../machine/snapshot/Work.ts"

/** The cost of a slice. It takes some milliseconds, and does not depend on a clock, so simulations can repeat it. */
const costOfSlice = 1_048_576

/** Does the first slice at once. Fails with whatever the work throws. */
export const inSlices = <A>(work: Work<A>): Effect.Effect<A, unknown> =>
  Effect.flatMap(
    Effect.try({ try: () => advance(work, costOfSlice), catch: (error) => error }),
    (result) => result.done === true ? Effect.succeed(result.value) : Effect.andThen(rest, inSlices(work)),
  )
