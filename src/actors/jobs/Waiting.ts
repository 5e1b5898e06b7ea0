/**
 * Lets an attempt say that it only waits for work that goes on elsewhere. It keeps its place until another job needs that. Then
 * its job pauses, and a later attempt looks again.
 *
 * @module
 */
import { Context, Effect } from "effect"

export interface Waiting {
  /** Whether an earlier attempt has waited. Then the work must not be started again. */
  readonly hasWaited: boolean
  /** From now on, this attempt only waits. */
  readonly begin: Effect.Effect<void>
}

export const Waiting: Context.Reference<Waiting> = Context.Reference<Waiting>("@synod/synod/actors/jobs/Waiting", {
  defaultValue: () => ({ hasWaited: false, begin: Effect.void }),
})

const maxPauseMs = 300_000

/** How long a job pauses when this attempt gives up its place. */
export const pauseMsAfter = (attempt: number): number => Math.min(500 * 2 ** attempt, maxPauseMs)
