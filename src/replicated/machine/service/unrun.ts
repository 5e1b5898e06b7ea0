/**
 * Warns of an Effect that a handler has made and never run, as after a forgotten `yield*`. No type can refuse that. Nor can it be
 * a defect, since a handler may make an Effect for `Effect.when`. It is on only under `synod dev` and in tests.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import type { Program } from "./Service.ts"

/** An Effect that a handler has made, by the name of its function. */
interface Made {
  readonly what: string
}

/** While `users` is above 0, handlers are watched. They never wait, so one process needs only one such record. */
export const watch: { users: number } = { users: 0 }

/** What the running handler has made and not run. One that fails leaves this behind, until the next begins. */
let unrun: Set<Made> | undefined

const warned = new Set<string>()

/** Watches all handlers of this process until the scope closes. */
export const watchHandlers: Effect.Effect<void, never, Scope.Scope> = Effect.acquireRelease(
  Effect.sync(() => {
    watch.users++
    warned.clear()
  }),
  () =>
    Effect.sync(() => {
      watch.users--
      unrun = undefined
    }),
)

/** Notes that the running handler should run this Effect. */
export const expectRun = <A, E, R>(what: string, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => {
  const own = unrun
  if (own === undefined) return effect
  const made = { what }
  own.add(made)
  return Effect.suspend(() => {
    own.delete(made)
    // It may run another handler, which takes the place of this one.
    return Effect.ensuring(effect, Effect.sync(() => unrun = own))
  })
}

/** Runs a handler, and warns if it succeeds without an Effect that it has made. Each warning comes once. */
export function* watched<A, E, R>(handler: string, begin: () => Program<A, E, R>): Program<A, E, R> {
  const own = unrun = new Set<Made>()
  const outcome = yield* begin()
  unrun = undefined
  for (const { what } of own) {
    const warning =
      `${handler} made an Effect with ${what} and never ran it, so it did nothing; write yield* before it. ` +
      "If it is meant to run only sometimes, make it only then"
    if (warned.has(warning)) continue
    warned.add(warning)
    yield* Effect.logWarning(warning)
  }
  return outcome
}
