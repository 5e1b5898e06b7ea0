/**
 * A pause in long work.
 *
 * @module
 */
import { Clock, Context, Effect } from "effect"
import { Timers } from "./Timers.ts"

/** Under a clock of a test or a simulation, a rest must not depend on the host. */
const awaitInput = Effect.contextWith((context: Context.Context<never>) => {
  const { afterInput } = Context.get(context, Timers)
  const isRealTime = Context.get(context, Clock.Clock) === Context.get(Context.empty(), Clock.Clock)
  if (afterInput === undefined || !isRealTime) return Effect.void
  return Effect.callback<void>((resume) => afterInput(() => resume(Effect.void)))
})

/** Lets the node read its sockets, and do its other work. */
export const rest: Effect.Effect<void> = Effect.andThen(Effect.sleep("1 millis"), awaitInput)

/**
 * A rest after a slice of work that leaves a sync behind. That sync outlasts a single rest, so the node would never be idle,
 * and its peers would go unheard. The second part of the rest begins after the sync, and is about as long as slice and sync.
 */
export const longRest: Effect.Effect<void> = Effect.all([rest, Effect.sleep("8 millis"), awaitInput], { discard: true })

/** Timers for rests: each also waits until the sockets have been read. */
export const restsOf = ({ after, afterInput }: Timers): Timers["after"] =>
  afterInput === undefined ? after : (delayMs, callback) => {
    let isWanted = true
    const cancel = after(delayMs, () => afterInput(() => isWanted && callback()))
    return () => {
      isWanted = false
      cancel()
    }
  }
