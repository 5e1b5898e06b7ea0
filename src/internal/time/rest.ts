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
