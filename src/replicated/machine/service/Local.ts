/**
 * The functions with which a handler calls the procedures of another service.
 *
 * @module
 */
import { Context, Effect, type Exit, type Schema, SchemaIssue } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { once } from "../../../internal/memoize.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import type * as messages from "../../wire/messages.ts"
import { propsOf } from "./annotations.ts"
import type { AnyContract, Provided, Uses } from "./Service.ts"
import { expectRun } from "./unrun.ts"

/**
 * One function per procedure, for handlers. The call belongs to the handler's log entry, so it fails only with the
 * procedure's own errors. It skips the procedure's middleware, and the handler must have what that would provide.
 */
export type Local<Rpcs extends Rpc.Any, Name extends string> = {
  readonly [R in Rpcs as R["_tag"]]: (
    payload: Rpc.PayloadConstructor<R>,
  ) => Effect.Effect<Rpc.Success<R>, Rpc.Error<R>, Uses<Name> | Provided<R>>
}

/** The state of a handler that waits in `reenter`. Its calls change it. */
export interface Loan {
  state: unknown
}

/** Runs a procedure for a handler, with that handler's Effect services. Throws if the handler may not call it. */
export type Dispatch = (
  service: string,
  procedure: string,
  payload: Schema.Json,
  services: Context.Context<never>,
  loan?: Loan,
) => messages.Exit

/** The error of a call of a service that the caller has not declared. */
export const undeclared = (service: string, procedure: string): Error =>
  new Error(
    `${service}.local.${procedure} is for the handlers of a service that has "${service}" in its option "uses"; ` +
      `add it there, or use ${service}.client outside of handlers. To test such a handler, call it in a TestCluster`,
  )

/** How the running handler reaches other services. By default it reaches none. */
export const Dispatch: Context.Reference<Dispatch> = Context.Reference<Dispatch>("@synod/synod/replicated/Dispatch", {
  defaultValue: () => (service, procedure) => {
    throw undeclared(service, procedure)
  },
})

/** Calls a procedure from a handler, like `local`, with its payload and its exit as JSON. Use it for a call that was stored. */
export const dispatch = (service: string, procedure: string, payload: Schema.Json): Effect.Effect<messages.Exit> =>
  Effect.withFiber((fiber) => Effect.succeed(fiber.getRef(Dispatch)(service, procedure, payload, fiber.context)))

/**
 * Makes calls that may lead back to the handler's own service, which must be `reentrant`. They see `state`, and the handler
 * must go on from the state that this returns, whatever their exit is.
 */
export const reenter = <State, A, E, R>(
  state: State,
  calls: Effect.Effect<A, E, R>,
): Effect.Effect<readonly [State, Exit.Exit<A, E>], never, R> =>
  Effect.withFiber((fiber) => {
    const [plain, loan] = [fiber.getRef(Dispatch), { state }]
    const lending: Dispatch = (service, procedure, payload, services, inner = loan) =>
      plain(service, procedure, payload, services, inner)
    return Effect.map(Effect.exit(Effect.provideService(calls, Dispatch, lending)), (exit) => [loan.state, exit])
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
  const what = `${service}.local.${procedure}`
  return (payload) =>
    expectRun(
      what,
      Effect.flatMap(
        Effect.catch(payloadSchema.makeEffect(payload), refuse),
        (made) => Effect.flatMap(dispatch(service, procedure, payloads().encode(made)), decode),
      ),
    )
}

/** Makes the functions of a service. */
export const make = <Rpcs extends Rpc.Any, Name extends string>(
  name: Name,
  rpcs: AnyContract["rpcs"],
): Local<Rpcs, Name> => {
  const functions: object = Object.fromEntries(Array.from(rpcs.requests, ([tag, rpc]) => [tag, functionOf(name, rpc)]))
  // The Schemas of each procedure determine the types of its function.
  return functions as Local<Rpcs, Name>
}
