/**
 * The router of the whole API. It takes much time and memory, and many nodes never get a request for it.
 *
 * @module
 */
import { Layer } from "effect"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import { layerProblemDetails } from "effect/http-api/HttpApiMiddleware"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServer from "effect/http/HttpServer"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import type { Any } from "../../replicated/machine/service/Service.ts"
import type { ReplicaService } from "../../replicated/wire/Connection.ts"
import { maxParamLength } from "../limits.ts"
import { api, layerExact } from "./api.ts"
import * as Docs from "./docs.ts"
import { handlers } from "./handlers.ts"
import { keyedOnceUpgraded, type Versions } from "./idempotency.ts"
import * as Procedures from "./procedures.ts"
import * as Refusals from "./refusals.ts"

/** The services that the API offers under `/v1/services`. */
export interface Options {
  /** Services that come with Synod. They have endpoints or clients of their own, so the API's description omits them. */
  readonly readyMade: ReadonlyArray<Any>
  readonly own: ReadonlyArray<Any>
  /** Says whether the cluster can take calls with a key. Default: it can. It also tells when data changes. */
  readonly replica?: Versions & Pick<ReplicaService, "dataVersion"> | undefined
  /** The node's own port. A request that names another has passed a proxy. Default: any request may have. */
  readonly port?: number
}

const routesOf = ({ own, port, readyMade, replica = {} }: Options, client: ReplicatedClientService) =>
  Layer.mergeAll(
    HttpApiBuilder.layer(api).pipe(
      Layer.provide(handlers(replica)),
      Layer.provide(layerExact),
      Layer.provide(layerProblemDetails({ includeDetails: true })),
      Layer.provideMerge(Layer.succeed(ReplicatedClient, keyedOnceUpgraded(client, replica))),
    ),
    Procedures.layer([...readyMade, ...own], { client, versions: replica }),
    Docs.layer(own, port),
    Refusals.layer,
  ).pipe(Layer.provide(HttpServer.layerServices))

/** Builds it. Its handlers get what `context` provides. */
export const build = (options: Options, client: ReplicatedClientService, context: Layer.Layer<never>) =>
  HttpRouter.toWebHandler(Layer.provide(routesOf(options, client), context), {
    disableLogger: true,
    routerConfig: { maxParamLength, caseSensitive: true },
  })
