/**
 * Checks what middleware has provided. That often comes from a header, so it needs a time limit as a payload does.
 *
 * @module
 */
import { type Context, Effect, Result } from "effect"
import { memoize } from "effect/Function"
import { messageOf } from "../../../internal/messageOf.ts"
import { nestsAtMost } from "../../../model/Json.ts"
import { defaultTimeLimitMs } from "../../machine/service/annotations.ts"
import type { Compiled } from "../../machine/service/Procedure.ts"
import { isSurelyQuick } from "../../machine/service/quickSchemas.ts"
import { maxDepth } from "../../wire/limits.ts"
import type { Core } from "../core.ts"
import type { Requester } from "./Requester.ts"
import { payloadChecksOf, type Subject } from "../turns/PayloadChecks.ts"

export type CallerParts = Pick<Core, "fork" | "hostClock" | "timers">

export type Caller = Pick<Requester, "values" | "services">

type Checked = Caller & { readonly problem?: never } | { readonly problem: string }

const callerIn = ({ provided }: Compiled, from: Context.Context<never>): Checked => {
  const encoded = Result.try(() => provided.encode(from))
  if (Result.isFailure(encoded)) return { problem: messageOf(encoded.failure) }
  const values = encoded.success
  const services = nestsAtMost(values, maxDepth) ? provided.decode(values) : "what it provides nests too deeply"
  return typeof services === "string" ? { problem: services } : { values, services }
}

const subjectOf = memoize(({ name, provided }: Compiled): Subject => {
  const isQuick = provided.schemas.values().every(({ ast }) => isSurelyQuick(ast))
  return { fullName: `a caller of ${name}`, timeLimitMs: defaultTimeLimitMs, hasQuickPayload: () => isQuick }
})

const orDie = (checked: Checked): Effect.Effect<Caller> =>
  checked.problem === undefined ? Effect.succeed(checked) : Effect.die(new Error(checked.problem))

/** Dies if the replicas could not read the caller from the log. */
export const checkCaller = (
  { fork, hostClock, timers }: CallerParts,
  service: Compiled,
  from: Context.Context<never>,
  client: string,
): Effect.Effect<Caller> => {
  const checks = payloadChecksOf(subjectOf(service), timers, hostClock)
  const run = () => callerIn(service, from)
  if (checks === undefined) return orDie(run())
  const warn = (message: string) => fork(Effect.logWarning(message))
  return Effect.callback((resume) =>
    checks.submit({ payload: null, client, run, warn, onEnd: (checked) => resume(orDie(checked)) })
  )
}
