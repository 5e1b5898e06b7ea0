/**
 * The annotation that says how long a handler may run.
 *
 * @module
 */
import { Context, type Duration } from "effect"

/** The limit of due work, and of a procedure without the annotation. */
export const usualLimitMs = 5000

/**
 * How long the handler of a procedure may run on a deployed node. After that it is stopped, and its call dies. All other
 * calls wait meanwhile. Default: 5 seconds.
 *
 * Watching the time costs some microseconds per batch. `"Infinity"` saves those, for a handler that is sure to be quick.
 */
export const TimeLimit: Context.Reference<Duration.Input> = Context.Reference<Duration.Input>(
  "@synod/synod/replicated/TimeLimit",
  { defaultValue: () => usualLimitMs },
)
