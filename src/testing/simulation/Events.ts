/**
 * The events of a simulated world, for those that react to them while they happen.
 *
 * @module
 */
import { Context } from "effect"
import type { TraceEvent } from "../../model/Trace.ts"

/** Calls a listener with each event, in the middle of the step that causes it. Returns a function that ends this. */
export type Listen = (listener: (event: TraceEvent) => void) => () => void

/** The events of the current world; `undefined` outside a simulation. */
export const Events: Context.Reference<Listen | undefined> = Context.Reference<Listen | undefined>(
  "@synod/synod/simulation/Events",
  { defaultValue: () => undefined },
)

/** The defect of an aimed fault that begins outside a simulation. */
export const notSimulated = (tag: string): Error =>
  new Error(`the fault ${tag} needs the events of a simulation; run the cluster in Simulation.run`)
