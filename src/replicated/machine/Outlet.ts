/**
 * The way from handlers to the loggers, the tracer and the metrics of their node.
 *
 * @module
 */
import { Context, Effect, Scheduler } from "effect"

/** The node that runs a state machine. */
export interface Outlet {
  /** The origin of the batches that it proposes. */
  readonly origin: string
  /** Runs an effect at once, with the node's services. Never throws. */
  readonly run: (effect: Effect.Effect<unknown>) => void
}

/** Makes the outlet of a node with these services. */
export const make = (origin: string, services: Context.Context<never>): Outlet => {
  // A fiber that yields would be overtaken by the next one.
  const runFork = Effect.runForkWith(Context.add(services, Scheduler.PreventSchedulerYield, true))
  const guarded = Effect.catchCause((cause) => Effect.logWarning("a handler's log, span or metric is lost", cause))
  return { origin, run: (effect) => void runFork(guarded(effect)) }
}
