/**
 * A protocol for registers as a value, and its roles on a node, behind the `Register` interface.
 *
 * @module
 */
import { Effect, Equal, Layer, Option, Random, type Schema, type Scope } from "effect"
import type { Network } from "../../network/Network.ts"
import type { Storage } from "../../storage/Storage.ts"
import { checkDefinition, type RegisterClaims, usualOfRegister } from "../Claims.ts"
import { Register, type RegisterService, UnknownOutcome } from "../Register.ts"
import {
  type ClientMessages,
  copyOf as copyJson,
  type Definition as Common,
  type Options,
  receiverOf,
  type Refused,
  type Roles,
  start,
} from "../Roles.ts"
import type { Timeouts } from "../Timeouts.ts"
import { Abandoned, Change, Changed, type Operation } from "./messages.ts"

export type { Options, Refused, RoleOptions } from "../Roles.ts"
export * from "./messages.ts"
export type { Timeouts }

const read = Change({ request: 0, operation: { _tag: "Read" } })
const clientMessages: ClientMessages = { requests: [read], answer: Changed({ request: 0, before: null }) }

const copyOf = (value: Schema.Json): Schema.Json => copyJson("a register", value)

/** Starts a node and returns its `Register`. The node stops when the scope closes. */
const makeRegister: (
  protocol: Roles & RegisterClaims,
  options: Options,
) => Effect.Effect<RegisterService, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (protocol, options) {
    checkDefinition("register", protocol)
    const { timeout = "5 seconds" } = options
    const { node, roles } = yield* start(protocol, clientMessages, options)
    const proposer = receiverOf(roles, read).name
    const waiting = new Map<number, (before: Option.Option<Schema.Json>) => void>()
    // Answers to the requests of an earlier run may still arrive.
    let last = yield* Random.nextIntBetween(0, 2 ** 52)
    const client = yield* node.endpoint({
      name: "Register",
      receives: [Changed, Abandoned],
      onMessage: (answer) =>
        waiting.get(answer.request)?.(answer._tag === "Changed" ? Option.some(answer.before) : Option.none()),
    })

    /** Returns the value that the operation found. */
    const change = (key: string, operation: Operation): Effect.Effect<Schema.Json, UnknownOutcome> =>
      Effect.suspend(() => {
        const request = ++last
        const unknown = () => Effect.fail(new UnknownOutcome({ key }))
        return Effect.callback<Schema.Json, UnknownOutcome>((resume) => {
          waiting.set(request, (before) => resume(Option.match(before, { onNone: unknown, onSome: Effect.succeed })))
          client.send(proposer, key, Change({ request, operation }))
        }).pipe(
          Effect.timeoutOrElse({ duration: timeout, orElse: unknown }),
          Effect.ensuring(Effect.sync(() => waiting.delete(request))),
        )
      })
    return {
      read: (key) => Effect.map(change(key, { _tag: "Read" }), copyOf),
      write: (key, value) => Effect.suspend(() => Effect.asVoid(change(key, { _tag: "Write", value: copyOf(value) }))),
      compareAndSwap: (key, expected, value) =>
        Effect.suspend(() => {
          if (!protocol.swaps) throw new TypeError(`${protocol.name} has no compare-and-swap: use read and write`)
          const swap = { _tag: "CompareAndSwap", expected: copyOf(expected), value: copyOf(value) } as const
          return Effect.map(change(key, swap), Equal.equals(swap.expected))
        }),
    }
  },
)

/** A protocol behind `Register`. One of its roles receives `Change`, which it answers with `Changed` or `Abandoned`. */
export interface RegisterProtocol extends Roles, RegisterClaims {
  readonly kind: "register"
  /** The `makeRoles` that its nodes run. `main` refuses a copy that has replaced only the other field. */
  readonly madeOf: Roles["makeRoles"]
  /** Starts a node and returns its `Register`. The node stops with the scope. */
  readonly make: (options: Options) => Effect.Effect<RegisterService, Refused, Network | Storage | Scope.Scope>
  /** Starts a node and provides its `Register`. */
  readonly layer: (options: Options) => Layer.Layer<Register, Refused, Network | Storage>
}

/** What makes such a protocol. */
export interface Definition extends Common, Partial<RegisterClaims> {}

/** The protocol that these roles speak. */
export const make = (definition: Definition): RegisterProtocol => {
  const roles = { ...usualOfRegister, ...definition }
  return {
    ...roles,
    kind: "register",
    madeOf: roles.makeRoles,
    make: (options) => makeRegister(roles, options),
    layer: (options) => Layer.effect(Register, makeRegister(roles, options)),
  }
}

/** @deprecated Use `Timeouts`. */
export type Patience = Timeouts
