/**
 * A procedure as a client calls it: its Schemas are compiled, and its types erased.
 *
 * @module
 */
import { Cause, Context, Effect, Exit, type Schema, SchemaIssue } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { messageOf } from "../../internal/messageOf.ts"
import * as Edge from "../../runtime/Edge.ts"
import { defectSchemaOf, parseOptionsOf } from "../machine/annotations.ts"
import { errorOf, propsOf } from "../machine/Middleware.ts"
import { NonTransactional } from "../machine/NonTransactional.ts"
import { ReadOnly } from "../machine/ReadOnly.ts"
import type * as messages from "../wire/messages.ts"
import * as Calling from "./Calling.ts"
import type { Procedure } from "./Command.ts"
import { Current, type Enclosing } from "./transactions/Current.ts"

/** Sends a request, given the transaction that its caller runs in. */
export type Ask<A> = (procedure: Procedure, transaction: Enclosing | undefined) => Effect.Effect<A, unknown>

/** Makes a request, sends it through the client's middleware, and passes it to `ask`. */
type Send = <A>(
  payload: unknown,
  options: Calling.ReadOptions | undefined,
  ask: Ask<A>,
) => Effect.Effect<A, unknown>

/** A procedure of a service. */
export interface Stub {
  readonly name: string
  readonly isReadOnly: boolean
  /** Takes the client's middleware from a context. Throws if that lacks a required one. */
  readonly bind: (context: Context.Context<never>) => Send
  readonly decode: (exit: messages.Exit) => Effect.Effect<unknown, unknown>
  /** The same without the handler's result or error. */
  readonly discard: (exit: messages.Exit) => Effect.Effect<unknown, unknown>
}

/** A Schema's `make` throws an error that has its details only in its cause. */
const detailOf = (error: unknown): string =>
  error instanceof Error && SchemaIssue.isIssue(error.cause)
    ? SchemaIssue.makeFormatterDefault()(error.cause)
    : messageOf(error)

/** Compiles a procedure. */
export const make = (service: string, rpc: Rpc.Any): Stub => {
  const { _tag: procedure, annotations, payloadSchema, successSchema } = propsOf(rpc)
  const edge = (schema: Schema.Top) => Edge.make(schema as Schema.Codec<unknown, unknown>, parseOptionsOf(rpc))
  const [payloads, successes, errors] = [edge(payloadSchema), edge(successSchema), edge(errorOf(rpc))]
  const defectSchema = defectSchemaOf(rpc)
  const defects = defectSchema && edge(defectSchema)
  const isTransactional = !Context.get(annotations, NonTransactional)
  const callingIn = Calling.make(service, propsOf(rpc))
  const checked = <A>(use: (payload: unknown) => A) => (payload: unknown): A => {
    try {
      return use(payload)
    } catch (cause) {
      const problem = `${service}.${procedure} was called with a payload that does not match its Schema`
      throw new Error(`${problem}: ${detailOf(cause)}`)
    }
  }
  const [construct, encode] = [checked((payload) => payloadSchema.make(payload)), checked(payloads.encode)]
  const decode = (exit: messages.Exit): Effect.Effect<unknown, unknown> => {
    switch (exit._tag) {
      case "Success":
        return understand(service, procedure, successes.decode(exit.value))
      case "Failure":
        return Effect.flatMap(understand(service, procedure, errors.decode(exit.error)), Effect.fail)
      case "Died":
        return defects === undefined || exit.value === undefined
          ? Effect.die(new Error(`${service}.${procedure} died at the replicas: ${exit.defect}`))
          : Effect.flatMap(understand(service, procedure, defects.decode(exit.value)), Effect.die)
    }
  }
  return {
    name: procedure,
    isReadOnly: Context.get(annotations, ReadOnly),
    bind: (context) => {
      const calling = callingIn(context)
      return (payload, options, ask) =>
        Effect.withFiber((fiber) =>
          calling(
            construct(payload),
            options,
            (made, caller) =>
              ask(
                { service, procedure, payload: encode(made), ...caller },
                isTransactional ? fiber.getRef(Current) : undefined,
              ),
          )
        )
    },
    decode,
    discard: (exit) => exit._tag === "Died" || (exit._tag === "Failure" && exit.isDenial) ? decode(exit) : Effect.void,
  }
}

/** An answer that does not match its Schema is a defect: the call took effect, and repeating it would not help. */
export const understand = <A>(
  service: string,
  procedure: string,
  decoded: Exit.Exit<A, Schema.SchemaError>,
): Effect.Effect<A> =>
  Exit.isSuccess(decoded) ? Effect.succeed(decoded.value) : Effect.die(
    new Error(
      `${service}.${procedure} was answered, but the answer does not match the Schema here: ` +
        `give clients and replicas the same version of the service`,
      { cause: Cause.squash(decoded.cause) },
    ),
  )
