/**
 * The routes of any service or type of actor: those of its procedures, and one for its changes.
 *
 * @module
 */
import { Context, Effect, type Layer, Result, Schema, Stream } from "effect"
import * as OpenApi from "effect/http-api/OpenApi"
import * as HttpRouter from "effect/http/HttpRouter"
import { HttpServerRequest, ParsedSearchParams } from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as ProblemDetails from "effect/http/ProblemDetails"
import { invariant, violated } from "../../internal/invariant.ts"
import type { ActorKey } from "../../model/ActorKey.ts"
import type { Procedure } from "../../replicated/client/calls.ts"
import { hasCode, Unavailable } from "../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { keysOf, keysOfService } from "../../replicated/machine/service/annotations.ts"
import { routingOf } from "../../replicated/machine/service/Placement.ts"
import type { Any } from "../../replicated/machine/service/Service.ts"
import type { DirectResponse } from "../../replicated/wire/http.ts"
import type * as messages from "../../replicated/wire/messages.ts"
import { blank } from "../../replicated/wire/problem.ts"
import { actorsRoot, formOf, isLivePath, keyIn, liveSegment, segmentsOf } from "./actors.ts"
import { compacted, EventId, eventIdOf, type Part, respond, startTimeout } from "./events.ts"
import {
  Access,
  callerOf,
  compileHttp,
  type Endpoint,
  type HttpService,
  noContent,
  ownEndpointsOf,
  problemOfExit,
  problemOfFailure,
  root,
} from "./HttpService.ts"
import { callWithKey } from "./idempotency.ts"
import { follow } from "./live.ts"
import * as LongJson from "./longJson.ts"
import * as LiveClients from "./LiveClients.ts"
import { check, type Cluster, jsonOf, mayOthersTake, payloadFor, type Posted, type Target } from "./payloads.ts"
import { clusterProblemOf, clusterResponseOf, shownTo } from "./problems.ts"
import { refusalOfBody, refusalOfHeaders } from "./refusals.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Calls a procedure for an HTTP request.

const responseTo = (
  service: string,
  endpoint: Endpoint,
  exit: messages.Exit,
): HttpServerResponse.HttpServerResponse => {
  if (exit._tag !== "Success") return ProblemDetails.toResponse(problemOfExit(service, endpoint, exit))
  const { status } = endpoint
  return status === noContent ? HttpServerResponse.empty() : HttpServerResponse.jsonUnsafe(exit.value, { status })
}

const longResponseTo = (
  { status }: Endpoint,
  value: Schema.Json,
): Effect.Effect<HttpServerResponse.HttpServerResponse> =>
  Effect.map(
    LongJson.encode(value),
    (bytes) => HttpServerResponse.uint8Array(bytes, { status, contentType: "application/json" }),
  )

const refusalOfPayload = (problem: string): HttpServerResponse.HttpServerResponse =>
  ProblemDetails.toResponse(blank(400, problem, "BadPayload"))

/** Calls the procedure with the request's payload, and answers with its result. */
const call = (
  cluster: Cluster,
  target: Target,
  posted: Posted,
): Effect.Effect<HttpServerResponse.HttpServerResponse> => {
  const { client, versions } = cluster
  const { endpoint, endpoint: { isReadOnly, rpc }, service: { service: { name: service } } } = target
  const { access, headers } = posted
  const mayBeTakenElsewhere = () => mayOthersTake(cluster, target)
  const payload = Result.flatMap(jsonOf(target, posted), (json) => payloadFor(target, json, mayBeTakenElsewhere))
  if (Result.isFailure(payload)) return Effect.succeed(ProblemDetails.toResponse(payload.failure))
  const caller = callerOf(rpc, access, headers)
  const asked: Procedure = {
    service,
    procedure: rpc._tag,
    payload: payload.success,
    bucketOf: routingOf(rpc)?.bucketOf,
    guest: caller.guest,
    headers: caller.headers,
  }
  /** `problem` is what this node has against the payload. */
  const ask = (problem?: string) =>
    Effect.matchEffect(
      isReadOnly
        ? Effect.map(client.query(asked, "linearizable"), ({ exit }) => exit)
        : callWithKey(client, versions, asked, headers),
      {
        onFailure: (error) =>
          Effect.succeed(
            problem !== undefined && hasCode(error, "BadPayload")
              ? refusalOfPayload(problem)
              : clusterResponseOf(shownTo(access, error)),
          ),
        onSuccess: (exit) =>
          exit._tag === "Success" && endpoint.status !== noContent && LongJson.isLong(exit.value)
            ? longResponseTo(endpoint, exit.value)
            : Effect.succeed(responseTo(service, endpoint, exit)),
      },
    )
  return Effect.flatMap(
    check(target, payload.success, access),
    ({ problem }) =>
      problem === undefined || mayBeTakenElsewhere() ? ask(problem) : Effect.succeed(refusalOfPayload(problem)),
  )
}

// ---------------------------------------------------------------------------------------------------------------------
// Streams the changes of a service as server-sent events.

const text = Schema.optional(Schema.String)

/** The parameters of a watch: one topic or a range of topics, and the index of the first changes. */
export const watchQuery = { topic: text, prefix: text, from: text, to: text, index: Schema.optional(Schema.Natural) }

export const watchHeaders = { "last-event-id": Schema.optional(EventId) }

const decodeQuery = Schema.decodeUnknownEffect(Schema.toCodecStringTree(Schema.Struct(watchQuery)), {
  onExcessProperty: "error",
})
const decodeHeaders = Schema.decodeUnknownEffect(Schema.Struct(watchHeaders))

const malformed = ({ message }: { readonly message: string }) => blank(400, message)

const partOf = ({ changes, epoch, index }: messages.Changed): Part => {
  const id = eventIdOf({ index, epoch })
  return changes.length === 0 ? { id } : { event: "changes", id, data: JSON.stringify({ index, changes }) }
}

/** What the request asks to watch. */
const askedOf = Effect.fnUntraced(function* (service: HttpService["service"]) {
  const { index, topic, ...range } = yield* Effect.mapError(decodeQuery(yield* ParsedSearchParams), malformed)
  const { "last-event-id": last } = yield* Effect.mapError(decodeHeaders((yield* HttpServerRequest).headers), malformed)
  const hasRange = Object.keys(range).length > 0
  if (hasRange && topic !== undefined) return yield* Effect.fail(blank(400, "give a topic or a range, not both"))
  const topics = hasRange ? range : topic
  if (topics !== undefined && service.topics === undefined) {
    return yield* Effect.fail(blank(400, `${service.name} names no topics: watch all its changes`))
  }
  return { topics, epoch: last?.epoch, from: last === undefined ? index ?? null : last.index + 1 }
})

/** Streams the changes after an event, from an index on, or from now on. */
const watch = Effect.fnUntraced(function* ({ service, watch }: HttpService) {
  if (watch === undefined) return yield* Effect.fail(blank(404, `${service.name} declares no changes to watch`))
  const { from, ...asked } = yield* askedOf(service)
  const options = {
    ...asked,
    ...callerOf(watch.rpc, yield* Access, (yield* HttpServerRequest).headers),
    progress: true,
  }
  const pull = yield* (yield* ReplicatedClient).watch(service.name, from, options).pipe(
    Stream.map(partOf),
    Stream.catchTag("ChangesCompacted", (error) => Stream.succeed(compacted(error))),
    Stream.toPull,
  )
  // A watch with progress begins at once. Until then, a refusal can still set the status.
  const first = yield* pull.pipe(
    Effect.catchTag("Done", Effect.die),
    Effect.timeoutOrElse({
      duration: startTimeout,
      orElse: () => Effect.fail(new Unavailable({ problem: "no node started the watch in time" })),
    }),
    Effect.mapError((error) =>
      error._tag === "Rejected" && error.denial !== undefined
        ? problemOfFailure(service.name, watch.denials, error.denial)
        : clusterProblemOf(error)
    ),
  )
  return respond(Stream.concat(Stream.fromArray(first), Stream.fromPull(Effect.succeed(pull))))
})

// ---------------------------------------------------------------------------------------------------------------------
// The routes.

const missing = (what: string, name: string, known: Iterable<string>) =>
  Effect.fail(
    blank(
      404,
      `there is no ${what} "${name}": use ${[...known].join(", ") || "another name"}`,
      what === "procedure" ? "NoProcedure" : "NoService",
    ),
  )

/** The procedures that `/docs` lists. */
const shownOf = (service: HttpService): ReadonlyArray<string> =>
  ownEndpointsOf(service).flatMap(({ rpc }) => Context.get(rpc.annotations, OpenApi.Exclude) ? [] : [rpc._tag])

const only = (method: string, detail: string) =>
  HttpServerResponse.setHeader(ProblemDetails.toResponse(blank(405, detail)), "allow", method)

const onlyPost = only(
  "POST",
  `a procedure takes only POST, even if it only reads: use that method. To follow it, add /${liveSegment} to the path`,
)

const onlyGet = only("GET", `a live query takes only GET: use that method, with the payload in the parameter "payload"`)

const refuse = (detail: string) => Effect.fail(blank(400, detail))

/** Reads the current request. */
const posted = Effect.gen(function* () {
  const [parameter] = Object.keys(yield* ParsedSearchParams)
  if (parameter !== undefined) {
    return yield* refuse(`there is no parameter "${parameter}": send the payload as the body`)
  }
  const { arrayBuffer, headers } = yield* HttpServerRequest
  const buffer = yield* Effect.catch(arrayBuffer, () => refuse("the body did not arrive completely: send it again"))
  return { headers, body: new Uint8Array(buffer), access: yield* Access } satisfies Posted
})

/** What a path leads to. */
interface Located extends Target {
  readonly isLive: boolean
}

/** Finds the procedure and the actor that the segments after its type name. */
const locateActor = Effect.fnUntraced(function* (service: HttpService, all: ReadonlyArray<string>) {
  const { endpoints, keys = violated("a type of actor has no keys") } = service
  const isLive = isLivePath(keys.fields.length, all)
  const segments = isLive ? all.slice(0, -1) : all
  if (segments.length !== keys.fields.length + 1) {
    return yield* Effect.fail(blank(404, formOf(service.service.name, keys)))
  }
  const procedure = segments.at(-1) ?? ""
  const endpoint = endpoints.get(procedure)
  if (endpoint === undefined || keysOf(endpoint.rpc) === undefined) {
    return yield* missing("procedure", procedure, shownOf(service))
  }
  const key = yield* Effect.catch(Effect.fromResult(keyIn(keys, segments)), refuse)
  return { service, endpoint, key, isLive } satisfies Located
})

const answer = Effect.fnUntraced(
  function* (cluster: Cluster, clients: LiveClients.LiveClients, method: string, target: Located) {
    if (target.isLive) return method === "GET" ? yield* follow(cluster, clients, target) : onlyGet
    return method === "POST" ? yield* call(cluster, target, yield* posted) : onlyPost
  },
)

/** Serves these services. Each is prepared for its first request. */
export const layer = (
  services: ReadonlyArray<Any>,
  cluster: Cluster,
): Layer.Layer<never, never, HttpRouter.HttpRouter> =>
  HttpRouter.use(Effect.fnUntraced(function* (router) {
    const withClient = Effect.provideService(ReplicatedClient, cluster.client)
    const liveClients = yield* LiveClients.make(cluster.client)
    const compiled = new Map<string, Effect.Effect<HttpService>>()
    for (const service of services) {
      compiled.set(service.name, yield* Effect.cached(Effect.sync(() => compileHttp(service))))
    }
    const named = Effect.flatMap(
      HttpRouter.params,
      ({ service = "" }) => compiled.get(service) ?? missing("service", service, compiled.keys()),
    )
    const ofService = Effect.fnUntraced(function* (isLive: boolean) {
      const [service, { procedure = "" }] = [yield* named, yield* HttpRouter.params]
      const endpoint = service.endpoints.get(procedure) ?? (yield* missing("procedure", procedure, shownOf(service)))
      return { service, endpoint, isLive }
    })
    const types = services.filter((service) => keysOfService(service) !== undefined).map(({ name }) => name)
    const ofActor = Effect.gen(function* () {
      // The router's own parameter is decoded as a whole, so it cannot tell "/" from %2F.
      const [path = ""] = (yield* HttpServerRequest).url.split("?", 1)
      const [type = "", ...rest] = segmentsOf(actorsRoot, path) ?? []
      const found = types.includes(type) ? compiled.get(type) : undefined
      return yield* locateActor(yield* found ?? missing("type of actor", type, types), rest)
    })
    const respond = (problem: ProblemDetails.ProblemDetails) => Effect.succeed(ProblemDetails.toResponse(problem))
    const serve = Effect.fnUntraced(
      function* <R>(path: `/${string}`, located: Effect.Effect<Located, ProblemDetails.ProblemDetails, R>) {
        for (const method of ["POST", "GET", "PUT", "PATCH", "DELETE"] as const) {
          const answered = Effect.flatMap(located, (target) => answer(cluster, liveClients, method, target))
          yield* router.add(method, path, Effect.catch(answered, respond))
        }
      },
    )
    yield* serve(`${root}/:service/:procedure`, ofService(false))
    yield* serve(`${root}/:service/:procedure/${liveSegment}`, ofService(true))
    yield* serve(`${actorsRoot}/*`, ofActor)
    yield* router.add("GET", `${root}/:service/watch`, withClient(Effect.catch(Effect.flatMap(named, watch), respond)))
  }))

// ---------------------------------------------------------------------------------------------------------------------
// The same checks and the same `call`, without the router.

const toDirect = ({ body, headers, status }: HttpServerResponse.HttpServerResponse): DirectResponse => {
  if (body._tag === "Empty") return { status, headers, text: "" }
  invariant(body._tag === "Uint8Array", "the answer of a procedure is not complete")
  return body.text === undefined
    ? { status, headers, text: "", bytes: body.body }
    : { status, headers, text: body.text }
}

/** Answers a request that came by a direct route. */
export const answerDirectly = (
  cluster: Cluster,
  service: HttpService,
  procedure: string,
  key: ActorKey | undefined,
  posted: Posted,
): Effect.Effect<DirectResponse> => {
  const refusal = refusalOfHeaders("POST", posted.headers) ?? refusalOfBody(posted.body, posted.headers)
  if (refusal !== undefined) return Effect.succeed(toDirect(refusal))
  const endpoint = service.endpoints.get(procedure) ?? violated(`${procedure} is declared, but has no endpoint`)
  return Effect.map(call(cluster, { service, endpoint, key }, posted), toDirect)
}
