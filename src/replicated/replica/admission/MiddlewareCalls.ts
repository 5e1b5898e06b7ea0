/**
 * Runs requests inside their middleware.
 *
 * The effect that a middleware wraps is the rest of the request: for a call, its way through the log and its handler.
 * That effect starts the request at most once. It is interrupted if the client must ask again, here or at another node.
 *
 * @module
 */
import {
  Cause,
  type Context,
  Deferred,
  Effect,
  Exit,
  type Fiber,
  Option,
  Result,
  Schema,
  type Scope,
  Tracer,
} from "effect"
import * as Headers from "effect/http/Headers"
import * as Rpc from "effect/rpc/Rpc"
import type { RequestId } from "effect/rpc/RpcMessage"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import { invariant, violated } from "../../../internal/invariant.ts"
import { once } from "../../../internal/memoize.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { Undecided, ValidUntil } from "../../machine/service/admitting.ts"
import { attributesOf, isTraced } from "../../machine/service/annotations.ts"
import type { Compiled, Procedure } from "../../machine/service/Procedure.ts"
import { badRequest } from "../../wire/codes.ts"
import { maxHeadersLength } from "../../wire/limits.ts"
import * as messages from "../../wire/messages.ts"
import { isLive, Outdated } from "../../wire/watches.ts"
import type { Leaders } from "../peers/cluster.ts"
import type { Core } from "../core.ts"
import { type Caller, type CallerParts, checkCaller } from "./callers.ts"
import type { Guard } from "./Guards.ts"
import { maxWatches, middlewareTimeoutMs } from "../limits.ts"
import type { Screen } from "../live/Feed.ts"
import type { Accepted } from "./payloads.ts"
import { type Check, type RecheckParts, Rechecks } from "./Rechecks.ts"
import { type Requester, type Respond, type SubscriptionParts, Subscriptions } from "./Requester.ts"

export interface MiddlewareParts
  extends SubscriptionParts, CallerParts, RecheckParts, Pick<Core, "self" | "onDefect" | "after" | "runFork"> {
  readonly leaders: Leaders
  /** Why the replica cannot serve clients now; `undefined` if it can. */
  readonly unavailable: () => string | undefined
  /** A number by which middleware can tell a connection from all others. */
  readonly nextClient: () => number
}

/** A request that has middleware, and the Schemas of its outcome. */
interface Guarded extends Pick<Procedure, "success" | "error"> {
  readonly request: messages.Call | messages.Query | messages.Watch
  readonly service: Compiled
  /** The payload as middleware sees it. */
  readonly payload: () => unknown
  readonly guard: Guard
  readonly client: Rpc.ServerClient
  /** Starts the rest of the request. */
  readonly proceed: (middleware: Requester) => void
}

type HeaderFields = NonNullable<messages.Query["headers"]>

/** The headers of a connection's latest renewal. Its requests share them, so that they take memory only once. */
interface Renewal {
  headers: HeaderFields
}

const refusalOfHeaders = (id: number, headers: HeaderFields): messages.Response | undefined =>
  JsonLength.of(headers) > maxHeadersLength
    ? badRequest(id, `its headers are longer than ${maxHeadersLength} characters; send fewer`)
    : undefined

const nothing = SchemaCodec.make<unknown>(Schema.Void)

/**
 * Middleware may change its payload, for example to mask it for a log. So it gets a copy, which is made when it first looks.
 * Encoding keeps what the Schema has filled in. If a Schema cannot encode, the copy comes from what the client has sent.
 */
const copyOf = (
  { located: { procedure: { payload: codec } }, payload }: Accepted,
  sent: Schema.Json,
): () => unknown => {
  const decode = (json: Schema.Json) => Effect.runSync(codec.decode(structuredClone(json)))
  const copy = once(() => Result.getOrElse(Result.try(() => [decode(codec.encode(payload))]), () => [decode(sent)]))
  return () => copy()[0]
}

/** The requests of one connection that are inside their middleware. */
export class MiddlewareCalls {
  /** By the ids of their requests. Invariant: `calls.size <= maxWatches`, and none of them is over. */
  private readonly calls = new Map<number, MiddlewareCall>()
  private client: Rpc.ServerClient | undefined
  private readonly renewal: Renewal = { headers: {} }
  private readonly with: MiddlewareParts
  private readonly respond: Respond

  constructor(parts: MiddlewareParts, respond: Respond) {
    this.with = parts
    this.respond = respond
  }

  /** Middleware may count calls, or ask another server. So it must not run for a request that cannot succeed here. */
  refusalOf({ _tag, headers = {}, id }: Guarded["request"]): messages.Response | undefined {
    const { leaders: { leader }, self } = this.with
    if (_tag === "Call" && leader !== null && leader !== self) return messages.NotLeader({ id, leader })
    if (this.calls.has(id)) {
      return badRequest(id, `request ${id} has not ended; give each request a number of its own`)
    }
    const refusal = refusalOfHeaders(id, headers)
    if (refusal !== undefined || this.calls.size < maxWatches) return refusal
    const limit = `this connection has ${maxWatches} requests and watches behind middleware, the most that it may have`
    return messages.Unavailable({ id, why: `${limit}: end some, or use another client`, isFinal: true })
  }

  /** Runs the middleware of a call or a query that `refusalOf` has let pass. */
  invoke(request: messages.Call | messages.Query, accepted: Accepted, guard: Guard, proceed: Guarded["proceed"]): void {
    const { procedure: { error, success }, service: { service } } = accepted.located
    const payload = copyOf(accepted, request.payload)
    this.begin({ request, service, payload, guard, success, error, proceed })
  }

  /** Runs the middleware of a watch, or refuses it. */
  watch(request: messages.Watch, guard: Guard): void {
    const refusal = this.refusalOf(request)
    if (refusal !== undefined) return this.respond(refusal)
    const service = this.with.machine.services.get(request.service)?.service
    if (service === undefined) violated(`service "${request.service}" has guards, but does not run`)
    const payload = once(() => ({ topics: structuredClone(request.topics) }))
    const proceed = ({ services, subscriptions }: Requester) => subscriptions.watch(request, services)
    this.begin({ request, service, payload, guard, success: nothing, error: service.watchError, proceed })
  }

  /** Gives live queries and watches the headers of this request, in place of those of the same names. */
  renew({ headers = {}, id }: Guarded["request"], requests: ReadonlyArray<number>): void {
    const refusal = refusalOfHeaders(id, headers)
    if (refusal !== undefined) return this.respond(refusal)
    this.renewal.headers = headers
    for (const one of requests) this.calls.get(one)?.renew(this.renewal)
    this.respond(messages.Answered({ id, exit: { _tag: "Success", value: null }, ageMs: 0 }))
  }

  /** Ends a request without a response, if it is inside its middleware. */
  end(id: number): void {
    this.calls.get(id)?.end()
  }

  close(): void {
    for (const call of this.calls.values()) call.end()
  }

  private begin(guarded: Omit<Guarded, "client">): void {
    const { id } = guarded.request
    invariant(!this.calls.has(id), "two requests with one id are inside middleware")
    const client = this.client ??= new Rpc.ServerClient(this.with.nextClient())
    const call = new MiddlewareCall(this.with, { ...guarded, client }, this.respond, () => this.calls.delete(id))
    this.calls.set(id, call)
    if (guarded.request._tag === "Watch" || isLive(guarded.request)) call.keepChecking()
    call.begin()
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// One request on its way through middleware.

/** The replica's answer, as a message for the client and as an exit for middleware. */
interface Answer {
  readonly message: messages.Answered
  readonly exit: Exit.Exit<unknown, unknown>
}

/** The value of an exit, or the reason why it has none. */
const contentOf = (exit: Exit.Exit<unknown, unknown>): unknown =>
  Exit.isSuccess(exit) ? exit.value : Cause.squash(exit.cause)

/** A request that passes middleware. */
class MiddlewareCall {
  /** Set when the middleware lets the request in. Until then the request has had no effect. */
  private requester: Requester | undefined
  private fiber: Fiber.Fiber<unknown, unknown> | undefined
  private readonly answered = Deferred.makeUnsafe<unknown, unknown>()
  private answer: Answer | undefined
  /** A response after the answer, which must not overtake it. */
  private held: messages.Response | undefined
  /** Only a live query is ever "answered": it has sent its first answer. */
  private state: "passing" | "answered" | "over" = "passing"
  /** When its credential expires, as the middleware has said. */
  private validUntilMs = Infinity
  private renewal: Renewal | undefined
  private rechecks: Rechecks | undefined
  private cancelTimeout: () => void = () => {}
  private readonly with: MiddlewareParts
  private readonly guarded: Guarded
  private readonly respond: Respond
  private readonly onEnd: () => void

  /** Calls `onEnd` once, when no further response will come. */
  constructor(parts: MiddlewareParts, guarded: Guarded, respond: Respond, onEnd: () => void) {
    this.with = parts
    this.guarded = guarded
    this.respond = respond
    this.onEnd = onEnd
  }

  begin(): void {
    this.cancelTimeout = this.with.after(middlewareTimeoutMs, () => this.timeOut())
    this.fiber = this.with.runFork(this.withMiddleware())
    if (this.state === "over") this.fiber.interruptUnsafe()
    this.fiber.addObserver((exit) => this.finish(exit))
  }

  /** Has it pass its middleware again whenever its credential expires, or is renewed. Call it before `begin`. */
  keepChecking(): void {
    this.rechecks = new Rechecks(this.with, (onAdmitted) => this.recheck(onAdmitted))
  }

  renew(renewal: Renewal): void {
    this.renewal = renewal
    if (this.requester !== undefined) this.rechecks?.renewed()
  }

  /** Interrupts the middleware, and ends a watch. A call that is on its way to the log continues. */
  end(): void {
    if (this.state === "over") return
    this.state = "over"
    this.cancelTimeout()
    this.rechecks?.end()
    this.requester?.subscriptions.close()
    this.fiber?.interruptUnsafe()
    this.onEnd()
  }

  private timeOut(): void {
    const { request } = this.guarded
    // Watches and live queries have no deadline, so their clients ask again.
    const isFinal = request._tag !== "Watch" && !isLive(request)
    const why = `the middleware of ${this.name} did not decide within ${middlewareTimeoutMs} ms`
    this.endWith(messages.Unavailable({ id: request.id, why, isFinal }))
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
    const options = {
      client,
      requestId,
      remoteParentSpan,
      rpc,
      headers: Headers.fromInput(headers),
      get payload() {
        return payload()
      },
      set payload(value) {
        Object.defineProperty(this, "payload", { value, writable: true })
      },
    }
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
    const answered = Deferred.await(this.answered)
    if (this.requester !== undefined) return answered
    const { client, guard, request, service } = this.guarded
    guard.check?.(outside, fiber.context)
    this.validUntilMs = fiber.getRef(ValidUntil)
    return Effect.flatMap(checkCaller(this.with, service, fiber.context, request.guest ?? `${client.id}`), (caller) => {
      if (this.state === "over") return Effect.interrupt
      if (this.requester === undefined) this.proceed(caller)
      return answered
    })
  }

  /** Starts the rest of the request with what the middleware has provided. */
  private proceed(caller: Caller): void {
    const { proceed, request: { id } } = this.guarded
    const respond: Respond = (response) => this.onResponse(response)
    const subscriptions = new Subscriptions(this.with, respond, (exit, then) => this.screen(exit, then))
    this.requester = { respond, subscriptions, ...caller }
    this.cancelTimeout()
    this.rechecks?.admitted(this.validUntilMs)
    // The replica may have stopped serving while the middleware ran.
    const why = this.with.unavailable()
    if (why === undefined) proceed(this.requester)
    else this.endWith(messages.Unavailable({ id, why }))
  }

  /** Runs the middleware again, around a later answer of a live query. That answer is only for the caller that it had. */
  private screen(exit: messages.Exit, then: Parameters<Screen>[1]): () => void {
    const { id } = this.guarded.request
    return this.runAgain(
      (again) => again.onResponse(messages.Answered({ id, exit, ageMs: 0, isLive: true })),
      (response) => then(response._tag === "Answered" && isLive(response) ? response.exit : undefined),
    )
  }

  /** Runs the middleware again, without an answer. If that does not admit it, the client must ask again. */
  private recheck(onAdmitted: Parameters<Check>[0]): () => void {
    const { _tag, id } = this.guarded.request
    const why = `the middleware of ${this.name} no longer lets it pass`
    const onEntered = (again: MiddlewareCall) => {
      again.end()
      onAdmitted(again.validUntilMs)
    }
    return this.runAgain(
      onEntered,
      () => this.endWith(_tag === "Watch" ? messages.Unavailable({ id, why, isPause: true }) : Outdated({ id })),
    )
  }

  /** Runs the middleware with the latest headers. Only the same caller enters. Returns a function that gives up. */
  private runAgain(onEntered: (again: MiddlewareCall) => void, then: Respond): () => void {
    const { guarded, renewal, requester } = this
    const request = { ...guarded.request, headers: { ...guarded.request.headers, ...renewal?.headers } }
    const proceed = ({ respond, values }: Requester) =>
      JSON.stringify(values) === JSON.stringify(requester?.values)
        ? onEntered(again)
        : respond(Outdated({ id: request.id }))
    const respond: Respond = (response) => {
      again.end()
      then(response)
    }
    const again = new MiddlewareCall(this.with, { ...guarded, request, proceed }, respond, () => {})
    again.begin()
    return () => again.end()
  }

  private onResponse(response: messages.Response): void {
    if (this.state === "over") return
    if (response._tag === "Watching" || response._tag === "Changed") return this.respond(response)
    if (this.answer !== undefined && this.state === "passing") return void (this.held = response)
    if (response._tag !== "Answered") return this.endWith(response)
    this.answer = { message: response, exit: this.decode(response.exit) }
    Deferred.doneUnsafe(this.answered, this.answer.exit)
  }

  private endWith(response: messages.Response): void {
    if (this.state === "over") return
    this.end()
    this.respond(response)
  }

  private finish(exit: Exit.Exit<unknown, unknown>): void {
    if (this.state === "over") return
    const response = this.responseTo(exit)
    if (!isLive(response)) return this.endWith(response)
    this.state = "answered"
    this.respond(response)
    if (this.held !== undefined) this.endWith(this.held)
  }

  private responseTo(outcome: Exit.Exit<unknown, unknown>): messages.Response {
    const { answer, guarded: { request }, requester } = this
    const { id } = request
    const isInterrupted = Exit.hasInterrupts(outcome)
    if (answer !== undefined) {
      const isSame = outcome._tag === answer.exit._tag && contentOf(outcome) === contentOf(answer.exit)
      return isSame || isInterrupted ? answer.message : { ...answer.message, exit: this.encode(outcome) }
    }
    // The middleware has given up on a call that may still take effect.
    if (request._tag === "Call" && requester !== undefined) return messages.Unknown({ id })
    if (isInterrupted || (request._tag === "Watch" && Exit.isSuccess(outcome))) {
      return messages.Unavailable({ id, why: `the middleware of ${this.name} has ended the request` })
    }
    const reason = contentOf(outcome)
    if (reason instanceof Undecided) return messages.Unavailable({ id, why: reason.message, isPause: true })
    const exit = this.encode(outcome)
    // A denial tells the caller that nothing was done. That is known only of a first attempt.
    if (request._tag === "Call" && request.isFirst !== true && exit._tag !== "Success") {
      const denial = exit._tag === "Died" ? exit.defect : JSON.stringify(exit.error)
      return messages.Unavailable({ id, why: `its middleware denied a later attempt: ${denial}`, isFinal: true })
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
