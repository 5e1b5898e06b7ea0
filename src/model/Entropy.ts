/**
 * Randomness for names that must differ between callers.
 *
 * @module
 */
import { Context, Random } from "effect"

/** Unlike `Random`, which two programs may seed alike, only a simulated world seeds this. */
export const Entropy: Context.Reference<Random.Random> = Context.Reference("@synod/synod/model/Entropy", {
  defaultValue: Random.Random.defaultValue,
})
