/**
 * Quiet periods, in which clients send nothing. Load hides bugs, because each new request repairs what an earlier one
 * has left undone.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import { oneOf } from "./chance.ts"

/** The load of a day: clients work for `busyMs`, rest for `quietMs`, and so on. */
export interface Rhythm {
  readonly busyMs: number
  readonly quietMs: number
}

/** Draws the rhythm of a day. Half of all days have no quiet periods. */
export const drawRhythm: Effect.Effect<Rhythm> = Effect.all({
  busyMs: oneOf(1000, 3000, 10_000),
  quietMs: oneOf(0, 0, 0, 2000, 5000, 30_000),
})

/** Waits until the current quiet period is over. Returns at once if there is none. */
export const awaitBusy = ({ busyMs, quietMs }: Rhythm): Effect.Effect<void> =>
  Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
    const intoMs = nowMs % (busyMs + quietMs)
    return intoMs < busyMs ? Effect.void : Effect.sleep(busyMs + quietMs - intoMs)
  })
