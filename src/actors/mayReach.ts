/**
 * Runs an actor's `mayReach` before the handler of each request from outside. It is part of the same run, so it sees the
 * state that the handler sees, a transaction locks what it reads, and a live query runs again when that changes.
 *
 * @module
 */
import { Effect, Formatter, Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type { ActorKey } from "../model/ActorKey.ts"
import { accessOf } from "../replicated/machine/service/annotations.ts"
import { errorOf } from "../replicated/machine/service/Middleware.ts"
import { effectOf, isBody } from "../replicated/machine/service/programOf.ts"
import type { Body, Call } from "../replicated/ReplicatedService.ts"
import { Current } from "./Current.ts"
import { Forbidden } from "./Forbidden.ts"
import { Turn } from "./Turn.ts"
import type { State, Type } from "./Type.ts"

export type MayReach = (self: unknown, procedure: string) => boolean | Body<unknown, unknown>

/** The handler of an actor, as one of its service. */
export type Handler = (
  state: State,
  addressed: { readonly key: ActorKey; readonly payload: unknown },
  call: Call,
) => Effect.Effect<unknown, unknown>

const describe = (answer: unknown): string => {
  if (Effect.isEffect(answer)) return "an Effect, which has not run"
  return answer instanceof Promise ? "a promise, but it cannot wait" : Formatter.format(answer)
}

/** Only `true` lets a caller in. An Effect that was not run, or a row, must not count as that. */
const verdictOn = (answer: unknown): Effect.Effect<void, Forbidden> => {
  if (typeof answer === "boolean") return answer ? Effect.void : Effect.fail(new Forbidden())
  return Effect.die(new Error(`"mayReach" returned ${describe(answer)}; return true or false`))
}

/** Guards a handler, if clients reach it without the nodes' token. Throws if its callers could not be told of a refusal. */
export const guarded = (type: Type, rpc: Rpc.Any, mayReach: MayReach, handler: Handler): Handler => {
  if (accessOf(rpc) !== "clients") return handler
  if (!Schema.is(errorOf(rpc))(new Forbidden())) {
    throw new TypeError(
      `the actor "${type.contract.name}" has "mayReach", but its procedure "${rpc._tag}" cannot fail with Forbidden; give ` +
        "it middleware that has this error, or annotate it with Internal or NeedsToken",
    )
  }
  return (state, addressed, call) =>
    Effect.withFiber((fiber) => {
      // A message, a timer or a direct call comes from a handler, which has decided to make it.
      if (fiber.getRef(Current) !== undefined) return handler(state, addressed, call)
      const turn = new Turn(type, state, addressed.key, call, true)
      return Effect.sync(() => mayReach(turn.self, rpc._tag)).pipe(
        Effect.flatMap((answer) => isBody(answer) ? effectOf(answer) : Effect.succeed(answer)),
        Effect.provideService(Current, turn),
        Effect.flatMap(verdictOn),
        Effect.flatMap(() => handler(turn.end(), addressed, call)),
      )
    })
}
