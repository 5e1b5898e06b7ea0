/**
 * What the engine needs to know of a job that starts an execution, and may wait for it over several attempts.
 *
 * @module
 */
import { Context, type Effect } from "effect"

export interface Starter {
  /** Whether it has started the execution before. If the result is purged by now, that must not run again. */
  readonly isStarted: boolean
  readonly onSuspended?: Effect.Effect<void>
}

export const Starter: Context.Reference<Starter> = Context.Reference<Starter>("@synod/synod/effect/workflow/Starter", {
  defaultValue: () => ({ isStarted: false }),
})
