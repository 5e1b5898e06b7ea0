/**
 * A pause in long work.
 *
 * @module
 */
import { Effect } from "effect"

/**
 * Lets the node do its other work. A yield is not enough: while a task stays ready, Deno 2.9.6 looks at its sockets only
 * every few dozen turns.
 */
export const rest: Effect.Effect<void> = Effect.sleep("1 millis")

/**
 * A rest after a slice of work that leaves a sync behind. That sync outlasts a single rest, so the node would never be idle,
 * and its peers would go unheard. The second part of the rest begins after the sync, and is about as long as slice and sync.
 */
export const longRest: Effect.Effect<void> = Effect.andThen(rest, Effect.sleep("8 millis"))
