/**
 * Starves a node of processor time, in a simulation or in a live cluster.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import type { Dice } from "../faults/Dice.ts"
import type { Fault } from "../faults/Fault.ts"

/** The longest stop, and the longest run between two stops. */
export type Starvation = NonNullable<Extract<Fault, { readonly _tag: "Pause" }>["starved"]>

/** Pauses a node again and again, for drawn times. `pause` returns a function that ends one pause, and this one ends all. */
export const starve = (
  { runMs, stopMs }: Starvation,
  pause: () => () => void,
  { dice, timers }: { readonly dice: Dice; readonly timers: Timers },
): () => void => {
  let resume = () => {}
  let cancel = () => {}
  const stop = () => {
    resume = pause()
    cancel = timers.after(1 + dice.below(stopMs), run)
  }
  const run = () => {
    resume()
    cancel = timers.after(1 + dice.below(runMs), stop)
  }
  stop()
  return () => {
    cancel()
    resume()
  }
}
