/**
 * The present, as the handlers of Synod's own procedures see it.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import type { Call } from "../replicated/ReplicatedService.ts"
import { isReplayed } from "./replayed.ts"

/** The present, by the service's time and by the date. */
export interface Now {
  readonly nowMs: number
  readonly dateMs: number
  /** See `replayed.ts`. */
  readonly isReplayed: boolean
  /** Whether a node has no room for more data. */
  readonly isFull?: boolean | undefined
}

/** The present of a call. */
export const nowOf = (call: Call): Effect.Effect<Now> =>
  Effect.map(
    Clock.currentTimeMillis,
    (nowMs) => ({ nowMs, dateMs: call.dateMs ?? nowMs, isReplayed: isReplayed(call), isFull: call.isFull }),
  )
