/**
 * Gives a simulated world its own internal sizes.
 *
 * @module
 */
import { Context } from "effect"
import { knobs } from "../../internal/knobs.ts"

/** The knobs that differ from those of a deployed node. */
export type Knobs = Partial<typeof knobs>

/** The knobs of the simulations that start here. Default: a day draws its own, and any other run changes none. */
export const Knobs: Context.Reference<Knobs | undefined> = Context.Reference<Knobs | undefined>("synod/testing/Knobs", {
  defaultValue: () => undefined,
})

/** Runs synchronous work with these knobs. Other worlds and real nodes in this process never see them. */
export const withKnobs = <A>(own: Knobs | undefined, work: () => A): A => {
  const before = { ...knobs }
  Object.assign(knobs, own)
  try {
    return work()
  } finally {
    Object.assign(knobs, before)
  }
}
