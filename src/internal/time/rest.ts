/**
 * A pause in long work.
 *
 * @module
 */
import { Clock, Context, Effect } from "effect"
import { isInputOverdue } from "./input.ts"
import { Timers } from "./Timers.ts"

/** Under a clock of a test or a simulation, a rest must not depend on the host. */
const afterInputIn = (context: Context.Context<never>): Timers["afterInput"] => {
  const isRealTime = Context.get(context, Clock.Clock) === Context.get(Context.empty(), Clock.Clock)
  return isRealTime ? Context.get(context, Timers).afterInput : undefined
}

/** Makes a function that says whether the sockets need a rest, however short the work was. */
export const needsRestIn = (context: Context.Context<never>): () => boolean =>
  afterInputIn(context) === undefined ? () => false : isInputOverdue

const awaitInput = Effect.contextWith((context: Context.Context<never>) => {
  const afterInput = afterInputIn(context)
  if (afterInput === undefined) return Effect.void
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
