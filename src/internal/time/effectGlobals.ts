/**
 * Resets what Effect keeps for the whole process, and puts back only in `finally` blocks. A time limit skips those.
 *
 * @module
 */
import { Equal, Hash } from "effect"
import { once } from "../memoize.ts"

/** The property of `globalThis` that holds the running fiber. */
const currentFiber = "~effect/Fiber/currentFiber"

/** The collections to which, or from which, a built-in method passes a probe. Effect has no other way to them. */
const holdersOf = (prototype: object, method: string, use: (probe: object) => void): ReadonlyArray<unknown> => {
  const [original, probe, holders] = [Reflect.get(prototype, method), {}, new Array<unknown>()]
  Reflect.set(prototype, method, function (this: unknown, ...args: ReadonlyArray<unknown>): unknown {
    const result: unknown = Reflect.apply(original, this, args)
    if (args[0] === probe || result === probe) holders.push(this)
    return result
  })
  try {
    use(probe)
  } finally {
    Reflect.set(prototype, method, original)
  }
  return holders
}

/** The objects that `Hash.hash` is in the middle of. One that stayed would have a wrong hash for good, and be missing from sets. */
const hashing = once(() => holdersOf(WeakSet.prototype, "add", Hash.hash).filter((it) => it instanceof WeakSet))

/** The pairs that `Equal.equals` is in the middle of. One that stayed would count as equal, and later pairs would never be freed. */
const comparing = once(() =>
  holdersOf(Array.prototype, "pop", (probe) => Equal.equals(probe, {}) && Equal.equals({}, probe)).filter(Array.isArray)
)

/** A WeakSet cannot be cleared, so it gets the methods of a new one. */
const empty = (set: WeakSet<object>): void => {
  const next = new WeakSet()
  Object.assign(set, { add: next.add.bind(next), delete: next.delete.bind(next), has: next.has.bind(next) })
}

/** Returns a function that puts the globals back as they are now. No hash or comparison may be under way. */
export const markGlobals = (): () => void => {
  const [fiber, stackLength]: ReadonlyArray<unknown> = [
    Reflect.get(globalThis, currentFiber),
    Reflect.get(Error, "stackTraceLimit"),
  ]
  return () => {
    Reflect.set(globalThis, currentFiber, fiber)
    Reflect.set(Error, "stackTraceLimit", stackLength)
    hashing().forEach(empty)
    for (const path of comparing()) path.length = 0
    // The end of an outermost comparison frees the pairs that it has seen.
    Equal.equals({}, {})
  }
}
