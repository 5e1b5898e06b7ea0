/**
 * Checks every five seconds how much memory is left, at this node and at the others.
 *
 * @module
 */
import { Effect, Schedule } from "effect"
import type { Fullness } from "../machine/Service.ts"
import type { MemoryBudget } from "./MemoryBudget.ts"

/** The sources of the figures. */
export interface Sources {
  /** Measures again how much this node keeps, if deletes may have freed memory. */
  readonly recount: () => void
  /** How much memory the other nodes have, as far as they answer. */
  readonly others: Effect.Effect<ReadonlyArray<Fullness>>
}

/** Keeps a budget up to date. Logs when a node becomes full, and when it has room again. Never ends. */
export const watch = (budget: MemoryBudget, { others, recount }: Sources): Effect.Effect<void> => {
  let wasFull = false
  const look = Effect.gen(function* () {
    recount()
    budget.hear(yield* others)
    const { full } = budget
    if (wasFull === (full !== undefined)) return
    wasFull = !wasFull
    yield* full === undefined ? Effect.logInfo("there is memory for more data again") : Effect.logWarning(
      `node "${full.node}" has no memory for more data, so writes are refused: delete some, or give the node more memory`,
    )
  })
  return Effect.asVoid(Effect.repeat(look, Schedule.spaced("5 seconds")))
}
