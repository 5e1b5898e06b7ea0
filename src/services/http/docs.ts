/**
 * Serves the description of the API: as OpenAPI, and as a page on which readers can try it.
 *
 * @module
 */
import { Array as Arr, Context, Effect, type Layer } from "effect"
import * as HttpApi from "effect/http-api/HttpApi"
import type * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiScalar from "effect/http-api/HttpApiScalar"
import * as OpenApi from "effect/http-api/OpenApi"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import { violated } from "../../internal/invariant.ts"
import { messageOf } from "../../internal/messageOf.ts"
import type { Any } from "../../replicated/machine/Service.ts"
import { api } from "./api.ts"
import { prepare } from "./examples.ts"
import { groupOf } from "./procedures/describe.ts"
import { compileHttp } from "./procedures/Offer.ts"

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
  customFetch: `async (...request) => fetch(await (${prepare})(new Request(...request)))`,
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

/** The page is made for its first reader, because its script takes 40 MiB of memory that most nodes never need. */
export const layer = (services: ReadonlyArray<Any>): Layer.Layer<never, never, HttpRouter.HttpRouter> =>
  HttpRouter.use(
    Effect.fnUntraced(function* (router) {
      const described = yield* apiWith(services)
      const spec = yield* Effect.cached(Effect.sync(() => HttpServerResponse.jsonUnsafe(OpenApi.fromApi(described))))
      yield* router.add("GET", "/openapi.json", Effect.uninterruptible(spec))
      const page = yield* Effect.cached(Effect.setContext(render(described), Context.empty()))
      const answer = Effect.map(
        // A reader who leaves must not leave an interruption in the cache.
        Effect.uninterruptible(page),
        ({ body, contentType }) => HttpServerResponse.raw(streamOf(body), { contentType, headers }),
      )
      yield* router.add("GET", path, answer)
    }),
  )
