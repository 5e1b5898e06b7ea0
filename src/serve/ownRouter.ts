/**
 * Builds an author's routes. Open and guarded routes have a router each, so a request without the token can never reach
 * a guarded one.
 *
 * @module
 */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import * as NodePath from "@effect/platform-node-shared/NodePath"
import { Cause, Context, Effect, Layer, Option, type Scope } from "effect"
import * as Etag from "effect/http/Etag"
import * as FindMyWay from "effect/http/FindMyWay"
import * as HttpEffect from "effect/http/HttpEffect"
import * as HttpPlatform from "effect/http/HttpPlatform"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerError from "effect/http/HttpServerError"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import { messageOf } from "../internal/messageOf.ts"
import type { ReplicatedClient } from "../replicated/mod.ts"
import type { Application, DeferredClient, Routes } from "./Application.ts"
import { makeFiles } from "./files/Files.ts"
import { isReserved, type OwnRoute, type OwnRoutes, reserved } from "./network/routes.ts"

const platform = Layer.mergeAll(HttpPlatform.layer, NodePath.layer, Etag.layerWeak).pipe(
  Layer.provideMerge(NodeFileSystem.layer),
)

/** Where a route answers. */
export interface Address {
  readonly method: string
  readonly path: string
}

/** Wraps a router so that it reports each route that it is given. */
const reporting = (router: HttpRouter.HttpRouter, report: (address: Address) => void): HttpRouter.HttpRouter => {
  const reportAll = (routes: ReadonlyArray<Address>) => Effect.sync(() => routes.forEach(report))
  return {
    ...router,
    add: (method, path, ...rest) => Effect.andThen(reportAll([{ method, path }]), router.add(method, path, ...rest)),
    addAll: (routes) => Effect.andThen(reportAll(routes), router.addAll(routes)),
    prefixed: (prefix) =>
      reporting(
        router.prefixed(prefix),
        ({ method, path }) => report({ method, path: HttpRouter.prefixPath(path, prefix) }),
      ),
  }
}

/** Effect answers a failure with an empty 500, and would tell nobody. */
const logFailure = Effect.fnUntraced(function* (cause: Cause.Cause<unknown>) {
  const [{ status }] = yield* HttpServerError.causeResponse(cause)
  if (status >= 500 && !Cause.hasInterruptsOnly(cause)) yield* Effect.logError("a route failed", cause)
})

/** The address of the caller. A web request has no place for it. */
const RemoteAddress = Context.Reference<Option.Option<string>>("@synod/synod/serve/RemoteAddress", {
  defaultValue: Option.none,
})

/** Builds routes. Returns their addresses and their handler, which runs `routed` with `services`. */
export const buildRoutes = Effect.fnUntraced(function* (routes: Routes) {
  const addresses: Array<Address> = []
  const router = yield* HttpRouter.make
  const plain = yield* Layer.build(platform)
  const files = yield* Effect.provideContext(makeFiles, plain)
  const services = Context.merge(
    yield* Effect.context<ReplicatedClient>(),
    Context.add(plain, HttpPlatform.HttpPlatform, files.platform),
  )
  // `HttpRouter.Request` only marks what the handlers need, and they get it below.
  const layer = Layer.fresh(routes) as Layer.Layer<never, unknown, HttpRouter.HttpRouter>
  const provided = yield* Layer.build(layer).pipe(
    Effect.provideService(HttpRouter.HttpRouter, reporting(router, (address) => addresses.push(address))),
    Effect.provideContext(services),
  )
  const routed = Effect.tapCause(Effect.flatMap(router.asHttpEffect(), files.compress), logFailure)
  const answer = Effect.flatMap(
    RemoteAddress,
    (remoteAddress) => Effect.updateService(routed, HttpServerRequest, (request) => request.modify({ remoteAddress })),
  )
  const all = Context.merge(services, provided)
  const handle = HttpEffect.toWebHandlerWith<never, HttpRouter.GlobalProvided>(all)(answer)
  const handler: OwnRoute["handler"] = (request, address) =>
    handle(request, Context.make(RemoteAddress, Option.fromUndefinedOr(address)))
  return { addresses, handler, routed, services: all }
})

const withoutSlash = (path: string): string => path.replace(/^\//, "")

/** Finds routes as one `HttpRouter` with all of them would. Throws if two have the same address. */
const indexOf = (routes: ReadonlyArray<Address & OwnRoute>): OwnRoutes => {
  const [index, bare] = [FindMyWay.make<OwnRoute>(), FindMyWay.make<OwnRoute>()]
  for (const route of routes) {
    const add = (to: FindMyWay.Router<OwnRoute>, path: string) =>
      route.method === "*"
        ? to.all(`/${withoutSlash(path)}`, route)
        : to.on(route.method, `/${withoutSlash(path)}`, route)
    add(index, route.path)
    // `/shop/*` also serves `/shop`, unless that has a route of its own.
    if (route.path.endsWith("/*")) add(bare, route.path.slice(0, -2))
  }
  const find = (method: string, path: string) => {
    const [found, atBare] = [index.find(method, path), bare.find(method, path)]
    return (found === undefined || "*" in found.params ? atBare ?? found : found)?.handler
  }
  return (method, { pathname }) =>
    isReserved(pathname) ? undefined : find(method, pathname) ?? (method === "HEAD" ? find("GET", pathname) : undefined)
}

const checkFree = ({ method, path }: Address) =>
  isReserved(path)
    ? Effect.fail(`${method} ${path} clashes with the node's own routes: use a path outside ${reserved.join(", ")}`)
    : Effect.void

const buildAll = Effect.fnUntraced(function* ({ openRoutes = Layer.empty, routes = Layer.empty }: Application) {
  const all: Array<Address & OwnRoute> = []
  for (const [layer, isOpen] of [[routes, false], [openRoutes, true]] as const) {
    const { addresses, handler } = yield* buildRoutes(layer)
    all.push(...addresses.map(({ method, path }) => ({ method, path, isOpen, handler })))
  }
  yield* Effect.forEach(all, checkFree)
  return indexOf(all)
})

/** Builds the routes. They answer until the scope closes. */
export const makeRouter = (
  application: Application,
  deferred: DeferredClient,
): Effect.Effect<OwnRoutes, Error, Scope.Scope> =>
  deferred.build(buildAll(application), (problem) => problem).pipe(
    Effect.catchDefect(Effect.fail),
    Effect.mapError((cause) => new Error(`your routes cannot start: ${messageOf(cause)}`, { cause })),
  )
