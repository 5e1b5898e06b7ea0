/**
 * Where a client's requests enter the replica. The gate sends each through the middleware that guards it, if any, and
 * on to a `ClientConnection`.
 *
 * @module
 */
import { Cause, type Context, Deferred, Effect, Exit, type Fiber, Option, Schema, type Scope, Tracer } from "effect"
import * as Headers from "effect/http/Headers"
import * as Rpc from "effect/rpc/Rpc"
import type { RequestId } from "effect/rpc/RpcMessage"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import { violated } from "../../internal/invariant.ts"
import { nestsAtMost } from "../../model/Json.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"
import { attributesOf, isTraced } from "../machine/annotations.ts"
import type { Compiled, Procedure } from "../machine/Procedure.ts"
import type { Connection } from "../wire/Connection.ts"
import { maxDepth, maxHeadersLength } from "../wire/limits.ts"
import * as messages from "../wire/messages.ts"
import { isOfOperator } from "../wire/rows.ts"
import * as Transactions from "../wire/transactions.ts"
import { isLive } from "../wire/watches.ts"
import { ClientConnection, type ClientParts, type FromMiddleware } from "./ClientConnection.ts"
import type { Core } from "./core.ts"
import type { Guard, Guards } from "./Guards.ts"
import { maxWatches, middlewareTimeoutMs } from "./limits.ts"
import { OperatorConnection } from "./OperatorConnection.ts"
import { checkPayload } from "./payloads.ts"

/** What the gates of a replica use. */
interface Dependencies extends MiddlewareDependencies {
  readonly self: NodeId
  readonly parts: ClientParts
  readonly guards: ReadonlyMap<string, Guards>
  /** A number for a new connection. */
  readonly nextClient: () => number
}

type Guarded = GuardedRequest["request"]

const nothing = SchemaCodec.make<unknown>(Schema.Void)

/** Takes what middleware has provided. Throws if the replicas could not read it from the log. */
const providedIn = ({ provided }: Compiled, context: Context.Context<never>): FromMiddleware => {
  const values = provided.encode(context)
  const services = nestsAtMost(values, maxDepth) ? provided.decode(values) : "what it provides nests too deeply"
  if (typeof services === "string") throw new Error(services)
  return { values, services }
}

/** A client's connection to a replica. A request that passes middleware continues on a connection of its own. */
export class Gate implements Connection {
  private readonly direct: ClientConnection
  private readonly middlewareCalls = new Map<number, MiddlewareCall>()
  private client: Rpc.ServerClient | undefined
  private operator: OperatorConnection | undefined
  private readonly with: Dependencies
  private readonly respond: (response: messages.Response) => void
  private readonly onParked: (id: number) => void

  constructor(
    dependencies: Dependencies,
    respond: (response: messages.Response) => void,
    onParked: (id: number) => void,
    address: string | undefined,
  ) {
    this.with = dependencies
    this.respond = respond
    this.onParked = onParked
    this.direct = new ClientConnection(dependencies.parts, respond, onParked, address)
  }

  request(request: messages.Request): void {
    if (request._tag !== "Call" && request._tag !== "Query" && request._tag !== "Watch") {
      if (request._tag === "Unwatch") this.middlewareCalls.get(request.id)?.end()
      return this.direct.request(request)
    }
    const guards = this.with.guards.get(request.service)
    if (request.guest !== undefined && guards?.isOpen !== true) return this.respond(messages.needsToken(request.id))
    if (request.service === Transactions.service && request._tag !== "Watch" && !("transaction" in request)) {
      return this.direct.requestOfTransaction(request, (call) => this.request(call))
    }
    const guard = request._tag === "Watch" ? guards?.watch : guards?.procedures.get(request.procedure)
    if (guard === undefined && request.guest !== undefined && request._tag !== "Watch") {
      // Each procedure of an open service has a guard. The replica's own refusal would list them all.
      const problem = `service "${request.service}" has no procedure "${request.procedure}"; check its name`
      return this.respond(messages.Invalid({ id: request.id, problem }))
    }
    if (guard === undefined && request._tag !== "Watch" && isOfOperator(request)) {
      this.operator ??= new OperatorConnection(this.with.parts, this.respond, this.onParked, this.direct.address)
      return this.operator.request(request)
    }
    if (guard === undefined) return this.direct.request(request)
    const refusal = this.refusalOf(request)
    if (refusal === undefined) this.runMiddleware(request, guard)
    else this.respond(refusal)
  }

  close(): void {
    this.direct.close()
    this.operator?.close()
    for (const call of this.middlewareCalls.values()) call.end()
  }

  /** Middleware may count calls, or ask another server. So it does not run for a request that cannot succeed here. */
  private refusalOf({ _tag, headers = {}, id }: Guarded): messages.Response | undefined {
    const { parts: { unavailable, leaders: { leader }, stopped }, self } = this.with
    const why = stopped() ?? unavailable()
    if (why !== undefined) return messages.Unavailable({ id, why })
    if (_tag === "Call" && leader !== null && leader !== self) return messages.NotLeader({ id, leader })
    if (this.middlewareCalls.has(id)) {
      return messages.Invalid({ id, problem: `request ${id} has not ended; give each request a number of its own` })
    }
    if (JsonLength.of(headers) > maxHeadersLength) {
      return messages.Invalid({ id, problem: `its headers are longer than ${maxHeadersLength} characters; send fewer` })
    }
    if (this.middlewareCalls.size < maxWatches) return undefined
    const limit = `this connection has ${maxWatches} requests and watches behind middleware, the most that it may have`
    return messages.Unavailable({ id, why: `${limit}: end some, or use another client`, isFinal: true })
  }

  private runMiddleware(request: Guarded, guard: Guard): void {
    const { id } = request
    const { nextClient, parts } = this.with
    const read = this.read(request)
    if (typeof read === "string") return this.respond(messages.Invalid({ id, problem: read }))
    const call = new MiddlewareCall({
      ...read,
      request,
      guard,
      client: this.client ??= new Rpc.ServerClient(nextClient()),
      connect: ({ context }, respond) =>
        new ClientConnection(parts, respond, this.onParked, this.direct.address, providedIn(read.service, context)),
      respond: this.respond,
      onEnd: () => this.middlewareCalls.delete(id),
    }, this.with)
    this.middlewareCalls.set(id, call)
    call.begin()
  }

  /** The payload of a request and the Schemas of its outcome, or an error message. */
  private read(
    request: Guarded,
  ): Pick<GuardedRequest, "payload" | "success" | "error"> & { service: Compiled } | string {
    if (request._tag === "Watch") {
      const service = this.with.parts.machine.services.get(request.service)?.service
      if (service === undefined) violated(`service "${request.service}" has guards, but does not run`)
      return { service, payload: { topics: request.topics }, success: nothing, error: service.watchError }
    }
    const checked = checkPayload(this.with.parts.machine, request)
    if (checked.problem !== undefined) return checked.problem
    const { procedure: { error, success }, service: { service } } = checked.located
    return { service, payload: checked.payload, success, error }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// One request on its way through middleware.
//
// The effect that a middleware wraps is the rest of the request: for a call, its way through the log and its handler.
// That effect starts the request at most once. It is interrupted if the client must ask again, here or at another node.

/** What the middleware calls of a replica use. */
type MiddlewareDependencies = Pick<Core, "onDefect" | "after" | "runFork">

/** A request, and what its `MiddlewareCall` needs to know of it. */
interface GuardedRequest extends Pick<Procedure, "success" | "error"> {
  readonly request: messages.Call | messages.Query | messages.Watch
  readonly payload: unknown
  readonly guard: Guard
  readonly client: Rpc.ServerClient
  /** Connects to the replica with what the middleware has provided in the fiber. Throws if that is invalid. */
  readonly connect: (fiber: Fiber.Fiber<unknown, unknown>, respond: (response: messages.Response) => void) => Connection
  readonly respond: (response: messages.Response) => void
  /** Called once, when no further response will come. */
  readonly onEnd: () => void
}

/** The replica's answer, and the same as middleware sees it. */
interface Answer {
  readonly message: messages.Answered
  readonly exit: Exit.Exit<unknown, unknown>
}

/** The value of an exit, or the reason why it has none. */
const contentOf = (exit: Exit.Exit<unknown, unknown>): unknown =>
  Exit.isSuccess(exit) ? exit.value : Cause.squash(exit.cause)

/** A request that passes middleware. */
class MiddlewareCall {
  private connection: Connection | undefined
  private fiber: Fiber.Fiber<unknown, unknown> | undefined
  private readonly answered = Deferred.makeUnsafe<unknown, unknown>()
  private answer: Answer | undefined
  /** A response after the answer, which must not overtake it. */
  private held: messages.Response | undefined
  private state: "passing" | "answered" | "over" = "passing"
  private cancelTimeout: () => void = () => {}
  private readonly guarded: GuardedRequest
  private readonly with: MiddlewareDependencies

  constructor(guarded: GuardedRequest, dependencies: MiddlewareDependencies) {
    this.guarded = guarded
    this.with = dependencies
  }

  begin(): void {
    const { request } = this.guarded
    // Watches and live queries have no deadline, so they ask again.
    const isFinal = request._tag !== "Watch" && !isLive(request)
    const why = `the middleware of ${this.name} did not decide within ${middlewareTimeoutMs} ms`
    this.cancelTimeout = this.with.after(
      middlewareTimeoutMs,
      () => this.endWith(messages.Unavailable({ id: request.id, why, isFinal })),
    )
    this.fiber = this.with.runFork(this.withMiddleware())
    if (this.state === "over") this.fiber.interruptUnsafe()
    this.fiber.addObserver((exit) => this.finish(exit))
  }

  /** Interrupts the middleware, and ends a watch. A call that is on its way to the log continues. */
  end(): void {
    if (this.state === "over") return
    this.state = "over"
    this.cancelTimeout()
    this.connection?.close()
    this.fiber?.interruptUnsafe()
    this.guarded.onEnd()
  }

  private get name(): string {
    return `${this.guarded.request.service}.${this.guarded.guard.rpc._tag}`
  }

  /** The request inside its middleware. */
  private withMiddleware(): Effect.Effect<unknown, unknown> {
    const { client, guard: { context, middleware, rpc }, payload, request: { headers, id, service, span } } =
      this.guarded
    const remoteParentSpan = span && Tracer.externalSpan(span)
    // Effect gives such a number, and the result of a handler, types of their own that say nothing at run time.
    const requestId = id as RequestId
    const restFrom = (outside: Context.Context<never>) =>
      Effect.withFiber((fiber) => this.enter(fiber, outside)) as Effect.Effect<RpcMiddleware.SuccessValue, unknown>
    const options = { client, requestId, remoteParentSpan, rpc, payload, headers: Headers.fromInput(headers) }
    const wrapped = Effect.withFiber((fiber) =>
      middleware.reduce<Effect.Effect<RpcMiddleware.SuccessValue, unknown, Scope.Scope>>(
        (inner, wrap) => Effect.suspend(() => wrap(inner, options)),
        restFrom(fiber.context),
      )
    )
    const effect = Effect.provideContext(Effect.scoped(wrapped), context)
    if (!isTraced(rpc, "server")) return effect
    const method = `${service}/${rpc._tag}`
    return Effect.withSpan(effect, method, {
      kind: "server",
      parent: remoteParentSpan,
      attributes: attributesOf(method),
    })
  }

  private enter(
    fiber: Fiber.Fiber<unknown, unknown>,
    outside: Context.Context<never>,
  ): Effect.Effect<unknown, unknown> {
    // Middleware may ignore its interruption, or have left a fiber behind.
    if (this.state === "over") return Effect.interrupt
    if (this.connection === undefined) {
      this.guarded.guard.check?.(outside, fiber.context)
      this.connection = this.guarded.connect(fiber, (response) => this.onResponse(response))
      this.cancelTimeout()
      this.connection.request(this.guarded.request)
    }
    return Deferred.await(this.answered)
  }

  private onResponse(response: messages.Response): void {
    if (response._tag === "Watching" || response._tag === "Changed") return this.guarded.respond(response)
    if (this.answer !== undefined && this.state === "passing") return void (this.held = response)
    if (response._tag !== "Answered") return this.endWith(response)
    this.answer = { message: response, exit: this.decode(response.exit) }
    Deferred.doneUnsafe(this.answered, this.answer.exit)
  }

  private endWith(response: messages.Response): void {
    if (this.state === "over") return
    this.end()
    this.guarded.respond(response)
  }

  private finish(exit: Exit.Exit<unknown, unknown>): void {
    if (this.state === "over") return
    const response = this.responseTo(exit)
    if (!isLive(response)) return this.endWith(response)
    this.state = "answered"
    this.guarded.respond(response)
    if (this.held !== undefined) this.endWith(this.held)
  }

  private responseTo(outcome: Exit.Exit<unknown, unknown>): messages.Response {
    const { answer, connection, guarded: { request } } = this
    const { id } = request
    const isInterrupted = Exit.hasInterrupts(outcome)
    if (answer !== undefined) {
      const isSame = outcome._tag === answer.exit._tag && contentOf(outcome) === contentOf(answer.exit)
      return isSame || isInterrupted ? answer.message : { ...answer.message, exit: this.encode(outcome) }
    }
    // The middleware has given up on a call that may still take effect.
    if (request._tag === "Call" && connection !== undefined) return messages.Unknown({ id })
    if (isInterrupted || (request._tag === "Watch" && Exit.isSuccess(outcome))) {
      return messages.Unavailable({ id, why: `the middleware of ${this.name} has ended the request` })
    }
    const exit = this.encode(outcome)
    // A denial tells the caller that nothing was done. That is known only of a first attempt.
    if (request._tag === "Call" && request.isFirst !== true && exit._tag !== "Success") {
      const reason = exit._tag === "Died" ? exit.defect : JSON.stringify(exit.error)
      return messages.Unavailable({ id, why: `its middleware denied a later attempt: ${reason}`, isFinal: true })
    }
    return messages.Answered({ id, exit: exit._tag === "Failure" ? { ...exit, isDenial: true } : exit, ageMs: 0 })
  }

  private decode(exit: messages.Exit): Exit.Exit<unknown, unknown> {
    if (exit._tag === "Died") return Exit.die(new Error(exit.defect))
    const { error, success } = this.guarded
    const decoded = exit._tag === "Success" ? success.decode(exit.value) : error.decode(exit.error)
    if (Exit.isFailure(decoded)) return Exit.die(Cause.squash(decoded.cause))
    return exit._tag === "Success" ? decoded : Exit.fail(decoded.value)
  }

  /** The message of a defect may quote credentials, so only the node's log shows it. */
  private encode(exit: Exit.Exit<unknown, unknown>): messages.Exit {
    const { error, success } = this.guarded
    try {
      if (Exit.isSuccess(exit)) return { _tag: "Success", value: success.encode(exit.value) }
      const failure = Cause.findErrorOption(exit.cause)
      if (Option.isNone(failure)) throw Cause.squash(exit.cause)
      return { _tag: "Failure", error: error.encode(failure.value) }
    } catch (defect) {
      this.with.onDefect(`the middleware of ${this.name}`, defect)
      return { _tag: "Died", defect: "its middleware has a defect; the node's log says which" }
    }
  }
}
