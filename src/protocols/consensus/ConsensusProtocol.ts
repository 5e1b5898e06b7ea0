/**
 * A protocol for consensus on single values as a value, and its roles on a node, behind the `Consensus` interface.
 *
 * @module
 */
import { Effect, Layer, type Schema, type Scope } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import type { Network } from "../../network/Network.ts"
import type { Storage } from "../../storage/Storage.ts"
import { checkDefinition, usual } from "../Claims.ts"
import { Consensus, type ConsensusService, Timeout } from "../Consensus.ts"
import {
  type ClientMessages,
  type Definition,
  type Options,
  receiverOf,
  type Refused,
  type Roles,
  start,
} from "../Roles.ts"
import type { Timeouts } from "../Timeouts.ts"
import { Decided, Learn, Propose } from "./messages.ts"

export type { Definition, Options, Refused, RoleOptions } from "../Roles.ts"
export * from "./messages.ts"
export type { Timeouts }

/** A request for the chosen value. */
interface Request {
  /** Sends the request, or sends it again. */
  readonly ask: () => void
  readonly answer: (value: Schema.Json) => void
}

/** Calls back once after `delayMs`, unless the returned function is called first. */
type After = (delayMs: number, callback: () => void) => () => void

/** How often to repeat a request until it is answered. A role that has crashed no longer knows who was waiting. */
const askAgainMs = 1000

/** The waiting requests by instance. While there are any, a single timer repeats them all. */
class Pending {
  readonly #requests = new Map<string, Set<Request>>()
  readonly #after: After
  #disarm: (() => void) | undefined

  constructor(after: After) {
    this.#after = after
  }

  add(instance: string, request: Request): void {
    const others = this.#requests.get(instance) ?? new Set()
    this.#requests.set(instance, others.add(request))
    this.#disarm ??= this.#after(askAgainMs, () => this.#askAgain())
  }

  drop(instance: string, request: Request): void {
    const others = this.#requests.get(instance)
    if (others?.delete(request) && others.size === 0) this.#requests.delete(instance)
  }

  answer(instance: string, value: Schema.Json): void {
    const answered = this.#requests.get(instance) ?? []
    this.#requests.delete(instance)
    for (const { answer } of answered) answer(value)
  }

  /** Stops repeating requests. */
  stop(): void {
    this.#disarm?.()
  }

  #askAgain(): void {
    this.#disarm = undefined
    if (this.#requests.size === 0) return
    for (const requests of this.#requests.values()) for (const { ask } of requests) ask()
    this.#disarm = this.#after(askAgainMs, () => this.#askAgain())
  }
}

const proposal = Propose({ value: null })
const clientMessages: ClientMessages = { requests: [proposal, Learn({})], answer: Decided({ value: null }) }

/** Starts a node and returns its `Consensus`. The node stops when the scope closes. */
const makeConsensus: (
  protocol: Roles,
  options: Options,
) => Effect.Effect<ConsensusService, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (protocol, options) {
    checkDefinition("consensus", protocol)
    const { timeout = "5 seconds" } = options
    const { node, roles } = yield* start(protocol, clientMessages, options)
    const [proposer, learner] = [receiverOf(roles, proposal).name, receiverOf(roles, Learn({})).name]
    const { after } = yield* Timers
    const pending = yield* Effect.acquireRelease(
      Effect.sync(() => new Pending(after)),
      (pending) => Effect.sync(() => pending.stop()),
    )
    const client = yield* node.endpoint({
      name: "Consensus",
      receives: [Decided],
      onMessage: ({ value }, { instance }) => pending.answer(instance, value),
    })

    const request = (instance: string, ask: () => void) =>
      Effect.callback<Schema.Json>((resume) => {
        const request = { ask, answer: (value: Schema.Json) => resume(Effect.succeed(value)) }
        pending.add(instance, request)
        ask()
        return Effect.sync(() => pending.drop(instance, request))
      }).pipe(Effect.timeoutOrElse({ duration: timeout, orElse: () => Effect.fail(new Timeout({ instance })) }))
    const learn = (instance: string) => client.send(learner, instance, Learn({}))
    return {
      propose: (instance, value) =>
        request(instance, () => {
          learn(instance)
          client.send(proposer, instance, Propose({ value }))
        }),
      decided: (instance) => request(instance, () => learn(instance)),
    }
  },
)

/**
 * A protocol behind `Consensus`. One of its roles receives `Propose`, and one receives `Learn`, which it answers with
 * `Decided`. A client repeats both until it has the answer.
 */
export interface ConsensusProtocol extends Roles {
  readonly kind: "consensus"
  /** The `makeRoles` that its nodes run. `main` refuses a copy that has replaced only the other field. */
  readonly madeOf: Roles["makeRoles"]
  /** Starts a node and returns its `Consensus`. The node stops with the scope. */
  readonly make: (options: Options) => Effect.Effect<ConsensusService, Refused, Network | Storage | Scope.Scope>
  /** Starts a node and provides its `Consensus`. */
  readonly layer: (options: Options) => Layer.Layer<Consensus, Refused, Network | Storage>
}

/** The protocol that these roles speak. */
export const make = (definition: Definition): ConsensusProtocol => {
  const roles = { ...usual, ...definition }
  return {
    ...roles,
    kind: "consensus",
    madeOf: roles.makeRoles,
    make: (options) => makeConsensus(roles, options),
    layer: (options) => Layer.effect(Consensus, makeConsensus(roles, options)),
  }
}

/** @deprecated Use `Timeouts`. */
export type Patience = Timeouts
