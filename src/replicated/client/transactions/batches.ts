/**
 * Splits the batches of a `RequestResolver` by the transactions of their callers. Effect runs a whole batch in the context of
 * its first caller. So one caller's write could miss its transaction, or be rolled back with another's.
 *
 * @module
 */
import { Array as Arr, Context, Effect, Exit, type Request, RequestResolver } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { Current } from "./Current.ts"

type Resolver<A extends Request.Any> = RequestResolver.RequestResolver<A>

/** Only the outermost resolver splits a batch. It may run an inner one in a transaction of its own, or outside any. */
const placed = new WeakSet<object>()

const transactionOf = <A extends Request.Any>({ context }: Request.Entry<A>) => Context.get(context, Current)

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
    Effect.withFiber((fiber) => {
      if (placed.has(all[0])) return runAll(all, key)
      for (const entry of all) placed.add(entry)
      const current = fiber.getRef(Current)
      return all.every((entry) => transactionOf(entry) === current) ? runAll(all, key) : Effect.forEach(
        Map.groupBy(all, transactionOf),
        ([transaction, entries]) => Effect.provideService(runPart(entries, key), Current, transaction),
        { concurrency: "unbounded", discard: true },
      )
    })
}

/**
 * Makes every resolver that is created from now on split its batches. A batch without a transaction runs as before.
 *
 * Only a resolver sees who shares a batch, and Effect has no hook for that. But its constructors assign `runAll` to objects of
 * one prototype, so a setter there can wrap it. `Fibers` watches for the resolvers that this misses.
 */
export const splitAll = (): void => {
  const prototype: object = Object.getPrototypeOf(RequestResolver.make(() => Effect.void))
  // A later Effect may build its resolvers in another way.
  if (prototype === Object.prototype || "runAll" in prototype) return
  Reflect.defineProperty(prototype, "runAll", {
    configurable: true,
    set(this: object, runAll: Resolver<Request.Any>["runAll"]) {
      const value = split(runAll.bind(this))
      Object.defineProperty(this, "runAll", { value, configurable: true, enumerable: true, writable: true })
    },
  })
}
