/**
 * How `send`, `local` and `enqueue` find the handler that runs them.
 *
 * @module
 */
import { Context, Effect, type Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type { ActorKey } from "../model/ActorKey.ts"
import { expectRun } from "../replicated/machine/service/unrun.ts"
import type { Room } from "./Room.ts"

/** An actor: the name of its type, and its key and its partition key as JSON. */
export interface Address {
  readonly name: string
  readonly text: string
  readonly partition: () => string
  /** Why that partition key does not lead to the actor's bucket; `undefined` if it does. */
  readonly drift: () => string | undefined
}

/** A message before it is checked and encoded. Its procedure is that of the receiver's service. */
export interface Message {
  readonly to: Address
  readonly rpc: Rpc.Any
  readonly key: ActorKey
  readonly payload: unknown
}

/** A job as a handler enqueues it. `orderBy` is a text of JSON. */
export interface Enqueued {
  readonly job: string
  readonly payload: Schema.Json
  /** See `Entry`. */
  readonly version?: number
  readonly orderBy: string | undefined
  readonly name: string | undefined
}

/** The run of a handler. */
export interface Running {
  readonly _tag: "Turn"
  readonly address: Address
  /** The handler that has called this one directly, and waits for it. */
  readonly caller: Running | undefined
  readonly room: Room
  readonly send: (message: Message, when: unknown) => Effect.Effect<void>
  readonly call: <A, E>(to: Address, call: Effect.Effect<A, E>) => Effect.Effect<A, E>
  readonly enqueue: (job: Enqueued) => Effect.Effect<void>
  readonly cancelJobs: (job: string, name: string) => Effect.Effect<void>
}

/** The delivery of a message. */
export interface Delivering {
  readonly _tag: "Delivery"
  readonly room: Room
}

/** What is running. A handler inherits it from the handler that calls it, or from the delivery of its message. */
export const Current: Context.Reference<Running | Delivering | undefined> = Context.Reference<
  Running | Delivering | undefined
>("@synod/synod/actors/Current", { defaultValue: () => undefined })

/** Dies outside the handler of an actor. */
export const withTurn = <A, E>(what: string, use: (turn: Running) => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  expectRun(
    what,
    Effect.withFiber((fiber) => {
      const current = fiber.getRef(Current)
      if (current?._tag === "Turn") return use(current)
      return Effect.die(new Error(`${what} is for the handlers of actors; elsewhere, call an actor through its client`))
    }),
  )
