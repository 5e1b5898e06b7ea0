/** An author's routes on the port of a node. */
import { fileURLToPath } from "node:url"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem, Layer, Logger, Schema } from "effect"
import { HttpApi, HttpApiBuilder, HttpApiEndpoint, HttpApiGroup } from "effect/http-api"
import * as HttpRouter from "effect/http/HttpRouter"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as HttpStaticServer from "effect/http/HttpStaticServer"
import { KeyValue } from "../../../src/mod.ts"
import { makeDeferredClient } from "../../../src/serve/Application.ts"
import type { Application } from "../../../src/serve/mod.ts"
import { makeRouter } from "../../../src/serve/ownRouter.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import { freePorts } from "../../cli/program.ts"
import { deployed } from "../fixture.ts"

const { text } = HttpServerResponse
const token = "a token that is long enough"

const api = HttpApi.make("shop").add(
  HttpApiGroup.make("keys").add(HttpApiEndpoint.get("count", "/api/count", { success: Schema.Int })),
)
const count = Effect.flatMap(KeyValue.client, ({ Range }) => Effect.orDie(Range({})))
const keys = HttpApiBuilder.group(
  api,
  "keys",
  (group) => group.handle("count", () => Effect.map(count, ({ entries }) => entries.length)),
)

const routes = Layer.mergeAll(
  Layer.provide(HttpApiBuilder.layer(api), keys),
  HttpRouter.add(
    "POST",
    "/admin/:key",
    Effect.gen(function* () {
      const { key = "" } = yield* HttpRouter.params
      yield* (yield* KeyValue.client).Put({ key, value: "set by a route" })
      return text("done")
    }),
  ),
  HttpRouter.add("GET", "/reports/*", text("secret")),
)

const openRoutes = Layer.mergeAll(
  HttpStaticServer.layer({ root: fileURLToPath(new URL(".", import.meta.url)) }),
  HttpRouter.add("GET", "/ip", HttpServerRequest.use(({ remoteAddress }) => HttpServerResponse.json(remoteAddress))),
  HttpRouter.add("GET", "/broken", Effect.die(new Error("a bug in a route"))),
  HttpRouter.add("GET", "/cookies", HttpServerResponse.setCookiesUnsafe(text(""), [["a", "1"], ["b", "2"]])),
)

it.live("A node serves guarded and open routes beside its own, and only the open ones without the token", () =>
  Effect.gen(function* () {
    const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
    const port = freePorts()
    const settings = { node: "a", members: `a=127.0.0.1:0:${port}`, secret: token, token, directory, disk: "new" }
    const logged: Array<unknown> = []
    const logger = Logger.layer([Logger.make(({ message }) => logged.push(message))])
    yield* Layer.build(Layer.provide(deployed(settings, { routes, openRoutes }), logger))
    const send = (path: string, init?: RequestInit) => fetch(`http://127.0.0.1:${port}${path}`, init)
    const headers = { authorization: `Bearer ${token}` }
    yield* Effect.promise(async () => {
      expect(await (await send("/router.test.ts")).text()).toContain("An author's routes")
      expect(await (await send("/ip")).json()).toMatchObject({ value: "127.0.0.1" })
      expect((await send("/cookies")).headers.getSetCookie()).toEqual(["a=1", "b=2"])
      for (const path of ["/reports", "/reports/1", "//Reports/1", "/%72eports/1", "/v1/kv/colour", "/metrics"]) {
        expect([path, (await send(path)).status]).toEqual([path, 401])
      }
      expect((await send("/admin/colour", { method: "POST" })).status).toBe(401)
      expect(await (await send("/reports", { headers })).text()).toBe("secret")
      expect(await (await send("/admin/colour", { method: "POST", headers })).text()).toBe("done")
      expect(await (await send("/v1/kv/colour", { headers })).json()).toMatchObject({ value: "set by a route" })
      expect(await (await send("/api/count", { headers })).json()).toBe(1)
      expect((await send("/broken")).status).toBe(500)
    })
    expect(logged).toContainEqual(["a route failed"])
  }).pipe(Effect.provide(NodeFileSystem.layer)))

const page = (path: HttpRouter.PathInput) => HttpRouter.add("GET", path, text(""))

it.effect.each<readonly [string, Application, string]>([
  ["a path of the API", { routes: page("/v1/orders") }, "GET /v1/orders clashes with the node's own routes"],
  ["a probe in another case", { openRoutes: page("/Health") }, "GET /Health clashes"],
  [
    "a prefix of the node",
    { routes: HttpRouter.use((router) => router.prefixed("/docs").add("GET", "/shop", text(""))) },
    "GET /docs/shop clashes",
  ],
  ["a path that is both open and guarded", { routes: page("/a"), openRoutes: page("/a") }, "already declared"],
  ["a layer that fails", { routes: Layer.effectDiscard(Effect.fail(new Error("no page"))) }, "cannot start: no page"],
])("Routes with %s are refused", ([, application, words]) =>
  Effect.gen(function* () {
    expect((yield* Effect.flip(makeRouter(application, yield* makeDeferredClient))).message).toContain(words)
  }))

it.live("A first start that fails for its routes leaves no disk, so that it can be repeated", () =>
  Effect.gen(function* () {
    const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
    const settings = { node: "a", members: `a=127.0.0.1:0:${freePorts()}`, secret: token, directory, disk: "new" }
    const start = Layer.build(deployed(settings, { routes: page("/v1/orders") }))
    expect((yield* Effect.flip(start)).message).toContain("clashes")
    expect(yield* (yield* FileSystem.FileSystem).readDirectory(directory)).toEqual([])
  }).pipe(Effect.provide(NodeFileSystem.layer)))

it.effect("A node refuses routes whose Layer waits for the cluster", () => {
  const start = Effect.flip(Layer.build(TestCluster.layer({ routes: Layer.effectDiscard(count) })))
  return Effect.map(
    start,
    ({ message }) => expect(message).toMatch(/your routes cannot start: .*waits for the cluster/),
  )
})
