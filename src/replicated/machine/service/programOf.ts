/**
 * Brings both forms of a handler's body into one. Clients load this with each service, so it imports only Effect.
 *
 * @module
 */
import { Effect, Predicate } from "effect"
import type { Body, Program } from "./Service.ts"

const isEffect = <A, E, R>(body: Body<A, E, R>): body is Effect.Effect<A, E, R> => Effect.isEffect(body)

/** Whether a function has returned a generator or an Effect. */
export const isBody = (value: unknown): value is Body<unknown, unknown> =>
  Effect.isEffect(value) || (Predicate.hasProperty(value, "next") && Symbol.iterator in value)

function* performing<A, E, R>(effect: Effect.Effect<A, E, R>): Program<A, E, R> {
  return yield* effect
}

/** A body as a generator. Throws if a handler has returned something else, which only untyped code can do. */
export const programOf = <A, E, R>(body: Body<A, E, R>): Program<A, E, R> => {
  if (isEffect(body)) return performing(body)
  if (typeof body?.next === "function" && Symbol.iterator in body) return body
  throw new Error(
    "it returned neither a generator nor an Effect; write it with function* or Effect.fn, and without async",
  )
}

/** A body as an Effect. It dies where `programOf` throws. */
export const effectOf = <A, E, R>(body: Body<A, E, R>): Effect.Effect<A, E, R> =>
  isEffect(body) ? body : Effect.gen(() => programOf(body))
