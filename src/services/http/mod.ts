/**
 * An HTTP and JSON API for all services, for clients in any language. `/docs` describes it to people, and
 * `/openapi.json` to programs.
 *
 * @example Answer a request
 * ```ts
 * import { handler } from "@synod/synod/services/http"
 * import { Effect } from "effect"
 *
 * const response = Effect.map(handler, (handle) => handle(new Request("http://localhost/v1/kv/colour")))
 * ```
 * @module
 */
import { Context, Effect, Layer, Logger, type Scope } from "effect"
import { lazy } from "../../internal/lazy.ts"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { rest } from "../../internal/time/rest.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { Access } from "./HttpService.ts"
import type { Options } from "./router.ts"
import { CurrentSurvey } from "./status.ts"

export type { Versions } from "./idempotency.ts"
export { type Access, isOpen } from "./HttpService.ts"
export type { Options } from "./router.ts"

const forms: Forms<Options> = { readyMade: "array", own: "array", replica: "object", port: "number" }

const Router = lazy<typeof import("./router.ts")>(() => import("./router.ts" satisfies string))

/** Handles a request. */
export type Handler = (request: Request, access?: Access) => Promise<Response>

/**
 * Handles HTTP requests with the client from the context until the scope closes. It accepts bodies of any length, so
 * the server in front of it must limit them. A node's server does.
 */
export const make: (options: Options) => Effect.Effect<Handler, never, ReplicatedClient | Scope.Scope> = Effect
  .fnUntraced(function* (options) {
    checkOptions("the HTTP API", options, forms)
    const client = yield* ReplicatedClient
    const loggers = Layer.succeed(Logger.CurrentLoggers, yield* Logger.CurrentLoggers)
    const survey = Layer.succeed(CurrentSurvey, yield* CurrentSurvey)
    const load = () =>
      Router.pipe(
        // Loading and building both take a while. Let the node work between the two.
        Effect.tap(rest),
        Effect.map(({ build }) => build(options, client, Layer.merge(loggers, survey))),
        Effect.runPromise,
      )
    let router: ReturnType<typeof load> | undefined
    yield* Effect.addFinalizer(() => Effect.promise(async () => await (await router)?.dispose()))
    return async (request, access = {}) => (await (router ??= load())).handler(request, Context.make(Access, access))
  })

/** The HTTP API with only the endpoints for keys, locks, elections and members. */
export const handler: Effect.Effect<Handler, never, ReplicatedClient | Scope.Scope> = make({ readyMade: [], own: [] })
