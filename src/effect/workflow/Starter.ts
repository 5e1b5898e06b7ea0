/**
 * A job may start an execution in one attempt, and wait for it in later ones. This tells the engine about such a job.
 *
 * @module
 */
import { Context, type Effect } from "effect"

export interface Starter {
  /** Whether it has started the execution before. If the result is purged by now, that must not run again. */
  readonly isStarted: boolean
  /** The id of the execution. Default: the one that follows from the payload. */
  readonly executionId?: string
  /** Runs when the execution is suspended. */
  readonly onSuspended?: Effect.Effect<void>
}

export const Starter: Context.Reference<Starter> = Context.Reference<Starter>("@synod/synod/effect/workflow/Starter", {
  defaultValue: () => ({ isStarted: false }),
})
