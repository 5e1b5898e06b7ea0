/**
 * A node that was started with too little memory.
 *
 * @module
 */
import { Context, Effect, Random } from "effect"
import { MostBytes } from "../../../../serve/memory.ts"
import { join } from "../changes.ts"
import type { Accident } from "../Mix.ts"
import type { Operator } from "../Operator.ts"

/** Less than the first snapshot of any service takes. */
const mostBytes = 100

/** How long a leader may take to hear of a node's memory. */
const noticeMs = 3000

const awaitRoom = (operator: Operator): Effect.Effect<void> =>
  operator.write.pipe(
    Effect.tapError(({ message }) => operator.step(`waiting for room: ${message}`, Effect.sleep("500 millis"))),
    Effect.eventually,
  )

/** The cluster refuses writes until the node has more memory, or is removed. Then it must take them again. */
export const fullNode = Effect.fnUntraced(function* (operator: Operator, { node, pauseMs }: Accident) {
  const { deployment } = operator
  yield* deployment.start(node, ({ references, ...usual }) => ({
    ...usual,
    references: Context.add(references, MostBytes, mostBytes),
  }))
  yield* operator.pause(noticeMs + pauseMs)
  yield* Effect.catch(operator.write, ({ message }) =>
    Effect.sync(() => {
      if (message.includes("has no memory for more")) operator.reached("a call refused because a node was full")
    }))
  if (deployment.members().length === 1 || (yield* Random.nextBoolean)) {
    yield* deployment.start(node)
    return yield* awaitRoom(operator)
  }
  yield* operator.remove(node)
  yield* awaitRoom(operator)
  yield* join(operator, node)
})
