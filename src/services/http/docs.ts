/**
 * Serves the description of the API: as OpenAPI, and as a page on which readers can try it.
 *
 * @module
 */
import { Array as Arr, Context, Effect, identity, type Layer, Schema, SchemaAST } from "effect"
import * as HttpApi from "effect/http-api/HttpApi"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiScalar from "effect/http-api/HttpApiScalar"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as OpenApi from "effect/http-api/OpenApi"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import { violated } from "../../internal/invariant.ts"
import { messageOf } from "../../internal/messageOf.ts"
import type { ActorKeys } from "../../model/ActorKey.ts"
import { accessOf } from "../../replicated/machine/service/annotations.ts"
import type { Any } from "../../replicated/machine/service/Service.ts"
import { actorsRoot, liveSegment } from "./actors.ts"
import { api } from "./api.ts"
import { withEventData, withParameters } from "./corrections.ts"
import { prepare } from "./description.ts"
import { Compacted, Ended } from "./events.ts"
import {
  compileHttp,
  type Endpoint,
  type Failure,
  type HttpService,
  noContent,
  ownEndpointsOf,
  root,
} from "./HttpService.ts"
import { liveEventsOf } from "./live.ts"
import { detailsOf, ofCluster, ofProcedures, sentAsProblem } from "./problems.ts"
import { watchHeaders, watchQuery } from "./procedures.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Describes the routes of a service for OpenAPI.

const escaped = (name: string): string => encodeURIComponent(name).replaceAll("*", "%2A")

const pathOf = (...names: ReadonlyArray<string>): `/${string}` => `${root}/${names.map(escaped).join("/")}`

/** The parameters of a path for the fields of a key, in their order. */
const paramsOf = ({ fields, schema: { ast } }: ActorKeys): Record<string, Schema.Codec<unknown, unknown>> =>
  Object.fromEntries(fields.map(({ name = "key" }, at) => [
    /^[a-z_]\w*$/i.test(name) ? name : `field${at + 1}`,
    Schema.make<Schema.Codec<unknown, unknown>>((SchemaAST.isObjects(ast) && ast.propertySignatures[at]?.type) || ast),
  ]))

const pathToActor = (type: string, params: object, procedure: string): `/${string}` =>
  `${actorsRoot}/${[escaped(type), ...Object.keys(params).map((name) => `:${name}`), escaped(procedure)].join("/")}`

const problemSchemaOf = (failure: Failure) =>
  sentAsProblem(detailsOf(failure, failure.schema).annotate({ description: failure.title }), failure.status)

const errorsOf = (
  own: ReadonlyArray<Failure>,
  common: ReadonlyArray<Schema.Top>,
): ReadonlyArray<Schema.Top> => [...own.map(problemSchemaOf), ...common]

type Params = ReturnType<typeof paramsOf>

const pathToProcedure = (service: string, params: Params | undefined, { rpc }: Endpoint): `/${string}` =>
  params ? pathToActor(service, params, rpc._tag) : pathOf(service, rpc._tag)

const securityOf = ({ rpc }: Endpoint) => accessOf(rpc) === "token" && { override: { security: [{ token: [] }] } }

/** The author's own annotations of the procedure, such as `OpenApi.Description`, come last and win. */
const ofProcedure = (service: string, params: Params | undefined, endpoint: Endpoint) => {
  const { body, denials, failures, isReadOnly, rpc, status } = endpoint
  const ownTransform = Context.getOrUndefined(rpc.annotations, OpenApi.Transform) ?? identity
  return HttpApiEndpoint.post(rpc._tag, pathToProcedure(service, params, endpoint), {
    ...params === undefined ? {} : { params },
    ...body === undefined ? {} : { payload: HttpApiSchema.asJson()(body) },
    success: status === noContent
      ? HttpApiSchema.NoContent.annotate({ description: "Success" })
      : rpc.successSchema.pipe(HttpApiSchema.asJson(), HttpApiSchema.status(status)),
    error: errorsOf([...failures, ...denials], isReadOnly ? ofCluster : ofProcedures),
  }).annotateMerge(Context.merge(
    OpenApi.annotations({
      summary: rpc._tag,
      description: isReadOnly
        ? "Only reads. The answer includes every call that was acknowledged before the request."
        : `May change the state of ${service}.`,
      ...securityOf(endpoint),
    }),
    rpc.annotations,
  )).annotate(OpenApi.Transform, (operation) => ownTransform(withParameters(operation, params)))
}

/** Only the description of these routes is made from their Schemas. `corrections.ts` then says which parts are texts. */
const asTexts = <Encoded>(schema: Schema.Top) => schema as Schema.Codec<unknown, Encoded>

const streamOfEvents = (events: Schema.Top) =>
  HttpApiSchema.StreamSse({ events: asTexts<{ readonly event: string; readonly data: string }>(events) })

/** Like a body, the parameter may be left out if it would be `{}`. */
const payloadParameterOf = (body: Schema.Top): Schema.Top => {
  const payload = Schema.toCodecJson(body)
  return Schema.is(Schema.toEncoded(payload))({}) ? Schema.optionalKey(payload) : payload
}

const ofLiveQuery = (group: string, service: string, params: Params | undefined, endpoint: Endpoint) => {
  const { body, denials, rpc } = endpoint
  const path = `${pathToProcedure(service, params, endpoint)}/${liveSegment}` as const
  return HttpApiEndpoint.get(`/${rpc._tag}/${liveSegment}`, path, {
    disableCodecs: true,
    ...params && { params: asTexts<Record<string, string>>(Schema.Struct(params)) },
    ...body && { query: { payload: asTexts<string>(payloadParameterOf(body)) } },
    success: streamOfEvents(liveEventsOf(endpoint)),
    error: errorsOf(denials, ofCluster),
  }).annotateMerge(OpenApi.annotations({
    identifier: `${group}.${rpc._tag}.${liveSegment}`,
    summary: `Follow ${rpc._tag}`,
    description:
      "Streams the present answer, and later ones that differ. A slow reader skips some, but gets the latest.",
    exclude: Context.get(rpc.annotations, OpenApi.Exclude),
    transform: (operation) => withEventData(withParameters(operation, params)),
    ...securityOf(endpoint),
  }))
}

const ofChanges = ({ changes, name, topics }: HttpService["service"], denials: ReadonlyArray<Failure>) => {
  const data = Schema.toCodecJson(Schema.Struct({ index: Schema.Natural, changes: Schema.Array(changes) }))
  const changed = Schema.Struct({ event: Schema.Literal("changes"), id: Schema.String, data })
  // A procedure may be called "watch" too.
  return HttpApiEndpoint.get("/watch", pathOf(name, "watch"), {
    query: topics === undefined ? { index: watchQuery.index } : watchQuery,
    headers: watchHeaders,
    success: streamOfEvents(Schema.Union([changed, Compacted, Ended])),
    error: errorsOf(denials, ofCluster),
  }).annotateMerge(OpenApi.annotations({
    identifier: `services.${name}.changes.watch`,
    summary: "Watch the changes",
    description:
      "Streams the changes, each exactly once. The stream starts at `index`, after `Last-Event-ID`, or now. " +
      "After an event `compacted`, read the state again.",
    transform: withEventData,
  }))
}

/** The endpoints of a service, under its name. */
const groupOf = (compiled: HttpService): HttpApiGroup.Constraint => {
  const { keys, service, service: { name }, watch } = compiled
  const identifier = `${keys === undefined ? "services" : "actors"}.${name}`
  const params = keys && paramsOf(keys)
  const all = [
    ...ownEndpointsOf(compiled).flatMap((one) => [
      ofProcedure(name, params, one),
      ...one.isReadOnly ? [ofLiveQuery(identifier, name, params, one)] : [],
    ]),
    ...watch === undefined ? [] : [ofChanges(service, watch.denials)],
  ]
  const group = HttpApiGroup.make(identifier).annotate(OpenApi.Title, name)
  const [first, ...rest] = all
  return first === undefined ? group : group.add(first, ...rest)
}

// ---------------------------------------------------------------------------------------------------------------------
// The page.

/**
 * The page may run its own scripts and styles and send requests to its own node, nothing else. No other page may frame
 * it.
 */
const policy = [
  "default-src 'none'",
  "script-src 'unsafe-inline'",
  "style-src 'unsafe-inline'",
  "img-src 'self' data:",
  "font-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ")

const headers = {
  "content-security-policy": policy,
  // Links from the page do not reveal the node's address.
  "referrer-policy": "same-origin",
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
}

/** How many bytes of the page are sent at a time. */
const partBytes = 65_536

/** The page has 5 MB. All readers share one copy, however slowly they read. */
const streamOf = (page: Uint8Array): ReadableStream<Uint8Array> => {
  let at = 0
  return new ReadableStream({
    pull: (controller) => {
      controller.enqueue(page.subarray(at, at + partBytes))
      at += partBytes
      if (at >= page.length) controller.close()
    },
  })
}

const scalar = {
  // Fonts and services from the page's vendor would reveal the node's address.
  withDefaultFonts: false,
  hideClientButton: true,
  showDeveloperTools: "never",
  telemetry: false,
  agent: { disabled: true },
  favicon: "data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg'/>",

  defaultOpenAllTags: true,
  authentication: { preferredSecurityScheme: "token" },
  // Scalar would send requests to the origin, without a proxy's path. Only this option may contain code.
  customFetch: `async (...request) => fetch(await (${prepare})(new Request(...request))),
    servers: [{ url: new URL(".", location.href).href.slice(0, -1) }]`,
}

const path = "/docs"

type Described = HttpApi.HttpApi<string, HttpApiGroup.Constraint>

/** The API with these services. One that OpenAPI cannot describe is left out, and still answers. */
const apiWith = Effect.fnUntraced(function* (services: ReadonlyArray<Any>) {
  const groups: Array<HttpApiGroup.Constraint> = []
  for (const service of services) {
    try {
      const group = groupOf(compileHttp(service))
      OpenApi.fromApi(HttpApi.make(service.name).add(group))
      groups.push(group)
    } catch (error) {
      yield* Effect.logWarning(`/docs and /openapi.json leave out the service "${service.name}": ${messageOf(error)}`)
    }
  }
  const all = [...groups, ...Object.values(api.groups)]
  const empty = HttpApi.make(api.identifier).annotateMerge(api.annotations)
  return Arr.isArrayNonEmpty(all) ? empty.add(...all) : violated("the API has no groups")
})

/** Effect offers the page only as a route, so this asks a router of its own for it. */
const render = (described: Described) =>
  Effect.gen(function* () {
    const answer = yield* HttpRouter.toHttpEffect(HttpApiScalar.layer(described, { path, scalar }))
    // Loading the script and encoding the page both take a while. Let the node work between the two.
    yield* Effect.yieldNow
    const request = HttpServerRequest.fromWeb(new Request(`http://localhost${path}`))
    const { body } = yield* Effect.provideService(answer, HttpServerRequest.HttpServerRequest, request)
    return body._tag === "Uint8Array" ? body : violated(`the page has a body of kind ${body._tag}`)
  }).pipe(Effect.scoped, Effect.orDie)

const proxyHeaders = ["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"]

/**
 * The URL of the API for the sender of a request. Behind a proxy that does not name its path, it is relative to the
 * document. That is always right, but some generators ignore it.
 */
const serverFor = (
  { headers, originalUrl }: HttpServerRequest.HttpServerRequest,
  ownPort: number | undefined,
): string => {
  const { host, origin, port, protocol } = new URL(originalUrl)
  const first = (name: string) => headers[`x-forwarded-${name}`]?.split(",")[0]
  const prefix = first("prefix")
  if (prefix !== undefined) {
    const url = URL.parse(`${first("proto") ?? protocol.slice(0, -1)}://${first("host") ?? host}${prefix}`)
    return url?.href.replace(/\/$/, "") ?? "."
  }
  // By default, nginx shows itself only by the header Connection.
  const isProxied = proxyHeaders.some((name) => name in headers) || /close|upgrade/i.test(headers["connection"] ?? "")
  return Number(port) === ownPort && !isProxied ? origin : "."
}

/** The page is made for its first reader, because its script takes 40 MiB of memory that most nodes never need. */
export const layer = (
  services: ReadonlyArray<Any>,
  port: number | undefined,
): Layer.Layer<never, never, HttpRouter.HttpRouter> =>
  HttpRouter.use(
    Effect.fnUntraced(function* (router) {
      const described = yield* apiWith(services)
      const members = yield* Effect.cached(Effect.sync(() => JSON.stringify(OpenApi.fromApi(described)).slice(1)))
      yield* router.add("GET", "/openapi.json", (request) =>
        Effect.map(Effect.uninterruptible(members), (rest) =>
          HttpServerResponse.text(`{"servers":${JSON.stringify([{ url: serverFor(request, port) }])},${rest}`, {
            contentType: "application/json",
            headers: { "cache-control": "no-store" },
          })))
      const page = yield* Effect.cached(Effect.setContext(render(described), Context.empty()))
      const answer = Effect.map(
        // A reader who leaves must not leave an interruption in the cache.
        Effect.uninterruptible(page),
        ({ body, contentType }) =>
          HttpServerResponse.raw(streamOf(body), { contentType, headers }),
      )
      yield* router.add("GET", path, answer)
    }),
  )
