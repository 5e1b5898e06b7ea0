/**
 * The present, as the handlers of Synod's own procedures see it.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import type { Call } from "../replicated/ReplicatedService.ts"

/** The present, by the service's time and by the date. */
export interface Now {
  readonly nowMs: number
  readonly dateMs: number
}

/** The present of a call. */
export const nowOf = ({ dateMs }: Call): Effect.Effect<Now> =>
  Effect.map(Clock.currentTimeMillis, (nowMs) => ({ nowMs, dateMs: dateMs ?? nowMs }))
