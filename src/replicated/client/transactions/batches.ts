/**
 * Splits the batches of a `RequestResolver` by the transactions of their callers. Effect runs a whole batch in the context of
 * its first caller. So one caller's write could miss its transaction, or be rolled back with another's.
 *
 * @module
 */
import { Array as Arr, Context, Effect, Exit, Fiber, type Request, RequestResolver } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { mayBeInBatch, runsBatch, wrapResolvers } from "../../../internal/private/effect.ts"
import { Current, type Enclosing, IsPlaced, plainBatches } from "./Current.ts"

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
const noting = <A extends Request.Any>(preCheck: Resolver<A>["preCheck"]): Resolver<A>["preCheck"] => (entry) => {
  const fiber = Fiber.getCurrent()
  if (fiber !== undefined) askersOfSplit.add(fiber)
  return preCheck === undefined || preCheck(entry)
}

/** Runs each part of a batch in its own transaction. The failure of one part leaves the others alone. A plain batch runs as it is. */
const split = <A extends Request.Any>(runAll: Resolver<A>["runAll"]): Resolver<A>["runAll"] => {
  const runPart = (entries: Array<Request.Entry<A>>, key: unknown) =>
    Effect.catchCause(
      Effect.suspend(() =>
        Arr.isArrayNonEmpty(entries) ? runAll(entries, key) : violated("a part of a batch is empty")
      ),
      (cause) => Effect.sync(() => entries.forEach((entry) => entry.completeUnsafe(Exit.failCause(cause)))),
    )
  return (all, key) =>
    Effect.withFiber((fiber) => {
      if (placed.has(all[0])) return runAll(all, key)
      for (const entry of all) placed.add(entry)
      if (fiber.getRef(Current) === undefined && all.every((entry) => transactionOf(entry) === undefined)) {
        plainBatches.add(fiber)
        return runAll(all, key)
      }
      return Effect.forEach(
        Map.groupBy(all, transactionOf),
        ([transaction, entries]) => place(runPart(entries, key), transaction),
        { concurrency: "unbounded", discard: true },
      )
    })
}

/** A resolver that splits its batches. */
export const splitting = <A extends Request.Any>(self: Resolver<A>): Resolver<A> =>
  RequestResolver.makeWith({
    ...self,
    preCheck: noting(self.preCheck?.bind(self)),
    runAll: split(self.runAll.bind(self)),
  })

/** Makes every resolver that is created from now on split its batches. `Fibers` watches for the earlier ones. */
export const splitAll = (): void =>
  wrapResolvers({
    preCheck: (preCheck, self) => noting(preCheck?.bind(self)),
    runAll: (runAll, self) => split(runAll.bind(self)),
  })
