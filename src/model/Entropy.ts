/**
 * Randomness for names that must differ between callers.
 *
 * @module
 */
import { Context, Random } from "effect"

/** Unlike `Random`, which two programs may seed alike, this is seeded only by a simulated world, and by the log for its handlers. */
export const Entropy: Context.Reference<Random.Random> = Context.Reference("@synod/synod/model/Entropy", {
  defaultValue: Random.Random.defaultValue,
})
