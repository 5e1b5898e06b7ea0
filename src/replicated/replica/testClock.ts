/**
 * Lets Effect's `TestClock` reach what is due. The ticker's timers are those of the host, and do not notice when a test
 * moves that clock.
 *
 * @module
 */
import { type Clock, Effect, FiberHandle, Predicate, type Scope } from "effect"
import type { ServiceClock } from "./ServiceClock.ts"

/** Sets the one alarm to a time of the service, or clears it with `Infinity`. */
export type SetAlarm = (atMs: number) => void

/** Makes an alarm that rings when a `TestClock` reaches its time. With any other clock there is none. */
export const makeAlarm: (
  clock: Clock.Clock,
  serviceClock: ServiceClock,
  ring: () => void,
) => Effect.Effect<SetAlarm | undefined, never, Scope.Scope> = Effect.fnUntraced(
  function* (clock, serviceClock, ring) {
    if (!Predicate.hasProperty(clock, "adjust")) return undefined
    const replace = yield* FiberHandle.makeRuntime<never, never, void>()
    let setMs = Infinity
    return (atMs) => {
      if (atMs === setMs) return
      setMs = atMs
      replace(atMs === Infinity ? Effect.void : Effect.delay(Effect.sync(ring), Math.ceil(atMs) - serviceClock.nowMs))
    }
  },
)
