/**
 * The functions with which a handler calls the procedures of another service.
 *
 * @module
 */
import { Context, Effect, type Exit, type Schema, SchemaIssue } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { once } from "../../internal/memoize.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"
import type * as messages from "../wire/messages.ts"
import { propsOf } from "./annotations.ts"
import type { Any, Provided, Uses } from "./Service.ts"

/**
 * One function per procedure, for handlers. The call belongs to the handler's log entry, so it fails only with the
 * procedure's own errors. It skips the procedure's middleware, and the handler must have what that would provide.
 */
export type Local<Rpcs extends Rpc.Any, Name extends string> = {
  readonly [R in Rpcs as R["_tag"]]: (
    payload: Rpc.PayloadConstructor<R>,
  ) => Effect.Effect<Rpc.Success<R>, Rpc.Error<R>, Uses<Name> | Provided<R>>
}

/** Runs a procedure for a handler, with that handler's Effect services. Throws if the handler may not call it. */
export type Dispatch = (
  service: string,
  procedure: string,
  payload: Schema.Json,
  services: Context.Context<never>,
) => messages.Exit

/** The error of a call of a service that the caller has not declared. */
export const undeclared = (service: string, procedure: string): Error =>
  new Error(
    `${service}.local.${procedure} is for the handlers of a service that has "${service}" in its option "uses"; ` +
      `add it there, or use ${service}.client outside of handlers`,
  )

/** How the running handler reaches other services. By default it reaches none. */
export const Dispatch: Context.Reference<Dispatch> = Context.Reference<Dispatch>("@synod/synod/replicated/Dispatch", {
  defaultValue: () => (service, procedure) => {
    throw undeclared(service, procedure)
  },
})

/**
 * Payloads and answers go through their JSON, like those of a client. So their Schemas check them, and the node may run a
 * later version of the service than the caller has imported.
 */
const functionOf = (service: string, rpc: Rpc.Any): (payload: unknown) => Effect.Effect<unknown, unknown> => {
  const { _tag: procedure, errorSchema, payloadSchema, successSchema } = propsOf(rpc)
  const codec = (schema: Schema.Top) => once(() => SchemaCodec.make(schema as Schema.Codec<unknown, unknown>))
  const [payloads, successes, errors] = [codec(payloadSchema), codec(successSchema), codec(errorSchema)]
  const die = (problem: string) => Effect.die(new Error(`${service}.${procedure} ${problem}`))
  const understand = (decoded: Exit.Exit<unknown, Schema.SchemaError>) =>
    Effect.catch(decoded, ({ message }) => die(`gave an answer that does not match its caller's Schema: ${message}`))
  const decode = (exit: messages.Exit) => {
    switch (exit._tag) {
      case "Success":
        return understand(successes().decode(exit.value))
      case "Failure":
        return Effect.flatMap(understand(errors().decode(exit.error)), Effect.fail)
      case "Died":
        return die(`died: ${exit.defect}`)
    }
  }
  const refuse = (issue: SchemaIssue.Issue) =>
    die(`was called with a payload that does not match its Schema: ${SchemaIssue.makeFormatterDefault()(issue)}`)
  // `makeEffect` runs in the handler's fiber, so a default value gets its time and its random numbers from the log.
  return (payload) =>
    Effect.flatMap(
      Effect.catch(payloadSchema.makeEffect(payload), refuse),
      (made) =>
        Effect.withFiber((fiber) =>
          decode(fiber.getRef(Dispatch)(service, procedure, payloads().encode(made), fiber.context))
        ),
    )
}

/** Makes the functions of a service. */
export const make = <Rpcs extends Rpc.Any, Name extends string>(name: Name, rpcs: Any["rpcs"]): Local<Rpcs, Name> => {
  const functions: object = Object.fromEntries(Array.from(rpcs.requests, ([tag, rpc]) => [tag, functionOf(name, rpc)]))
  // The Schemas of each procedure determine the types of its function.
  return functions as Local<Rpcs, Name>
}
