/**
 * Splits the batches of a `RequestResolver` by the transactions of their callers. Effect runs a whole batch in the context of
 * its first caller. So one caller's write could miss its transaction, or be rolled back with another's.
 *
 * @module
 */
import { Array as Arr, Context, Effect, Exit, Fiber, type Request, type RequestResolver } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { mayBeInBatch, runsBatch } from "../../../internal/private/effect.ts"
import { Current, type Enclosing, IsPlaced } from "./Current.ts"

type Resolver<A extends Request.Any> = RequestResolver.RequestResolver<A>

/** Only the outermost resolver splits a batch. It may run an inner one in a transaction of its own, or outside any. */
const placed = new WeakSet<object>()

const transactionOf = <A extends Request.Any>({ context }: Request.Entry<A>) => Context.get(context, Current)

/** Runs an effect in this transaction, or in none. The calls of a batch's own fiber would count as those of an unsplit one. */
export const place = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  transaction: Enclosing | undefined,
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const within = Effect.provideService(effect, Current, transaction)
    const own = mayBeInBatch(fiber) ? Effect.provideService(within, IsPlaced, true) : within
    return runsBatch(fiber) ? Effect.flatMap(Effect.forkChild(own, { startImmediately: true }), Fiber.join) : own
  })

/** The fibers whose latest request has gone to a resolver that splits its batches. */
export const askersOfSplit: WeakSet<object> = new WeakSet()

/** Notes the fiber that makes a request. */
export const noting = <A extends Request.Any>(self: Resolver<A>): Resolver<A>["preCheck"] => (entry) => {
  const fiber = Fiber.getCurrent()
  if (fiber !== undefined) askersOfSplit.add(fiber)
  return self.preCheck === undefined || self.preCheck(entry)
}

/** Runs each part of a batch in its own transaction. The failure of one part leaves the others alone. */
export const split = <A extends Request.Any>(runAll: Resolver<A>["runAll"]): Resolver<A>["runAll"] => {
  const runPart = (entries: Array<Request.Entry<A>>, key: unknown) =>
    Effect.catchCause(
      Effect.suspend(() =>
        Arr.isArrayNonEmpty(entries) ? runAll(entries, key) : violated("a part of a batch is empty")
      ),
      (cause) => Effect.sync(() => entries.forEach((entry) => entry.completeUnsafe(Exit.failCause(cause)))),
    )
  return (all, key) =>
    Effect.suspend(() => {
      if (placed.has(all[0])) return runAll(all, key)
      for (const entry of all) placed.add(entry)
      return Effect.forEach(
        Map.groupBy(all, transactionOf),
        ([transaction, entries]) => place(runPart(entries, key), transaction),
        { concurrency: "unbounded", discard: true },
      )
    })
}
