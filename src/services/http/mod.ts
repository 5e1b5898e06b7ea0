/**
 * An HTTP and JSON API for all services, for clients in any language. `/docs` describes it to people, and
 * `/openapi.json` to programs.
 *
 * @module
 */
import { Context, Effect, Layer, Logger, type Scope } from "effect"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import { layerProblemDetails } from "effect/http-api/HttpApiMiddleware"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServer from "effect/http/HttpServer"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import type { Any } from "../../replicated/machine/Service.ts"
import { maxParamLength } from "../limits.ts"
import { api, layerExact } from "./api.ts"
import * as Docs from "./docs.ts"
import { handlers } from "./handlers.ts"
import { Access } from "./HttpService.ts"
import { keyedOnceUpgraded, type Versions } from "./idempotency.ts"
import * as Procedures from "./procedures.ts"
import * as Refusals from "./refusals.ts"
import { CurrentSurvey } from "./status.ts"

export type { Versions } from "./idempotency.ts"
export { type Access, isOpen } from "./HttpService.ts"

/** The services that the API offers under `/v1/services`. */
export interface Options {
  /** Services that come with Synod. They have endpoints or clients of their own, so the API's description omits them. */
  readonly readyMade: ReadonlyArray<Any>
  readonly own: ReadonlyArray<Any>
  /** Says whether the cluster can take calls with a key. Default: it can. */
  readonly replica?: Versions | undefined
  /** The node's own port. A request that names another has passed a proxy. Default: any request may have. */
  readonly port?: number
}

const forms: Forms<Options> = { readyMade: "array", own: "array", replica: "object", port: "number" }

const routesOf = ({ own, port, readyMade, replica = {} }: Options, client: ReplicatedClientService) =>
  Layer.mergeAll(
    HttpApiBuilder.layer(api).pipe(
      Layer.provide(handlers),
      Layer.provide(layerExact),
      Layer.provide(layerProblemDetails({ includeDetails: true })),
      Layer.provide(Layer.succeed(ReplicatedClient, keyedOnceUpgraded(client, replica))),
    ),
    Procedures.layer([...readyMade, ...own], { client, versions: replica }),
    Docs.layer(own, port),
    Refusals.layer,
  ).pipe(Layer.provide(HttpServer.layerServices))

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
    const build = () =>
      HttpRouter.toWebHandler(Layer.provide(routesOf(options, client), [loggers, survey]), {
        disableLogger: true,
        routerConfig: { maxParamLength, caseSensitive: true },
      })
    // The router takes long to build, and many nodes never get such a request.
    let router: ReturnType<typeof build> | undefined
    yield* Effect.addFinalizer(() => Effect.promise(async () => await router?.dispose()))
    return (request, access = {}) => (router ??= build()).handler(request, Context.make(Access, access))
  })

/** The same with only the endpoints for keys, locks, elections and members. */
export const handler: Effect.Effect<Handler, never, ReplicatedClient | Scope.Scope> = make({ readyMade: [], own: [] })
