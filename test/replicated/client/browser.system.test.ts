/** The typed client in a real browser, on a page of another origin than the nodes'. */
import { expect, it } from "@effect/vitest"
import { Effect, Redacted, References } from "effect"
import { readFileSync } from "node:fs"
import type { WebSocketClient } from "../../../src/mod.ts"
import { temporaryDirectory } from "../../cli/program.ts"
import { bundle } from "../../support/bundle.ts"
import { useBrowser } from "../../trace/browser.ts"
import { serve } from "../server/fixture.ts"
import { FakeCluster } from "./FakeCluster.ts"

const open = useBrowser()
const token = "correct horse, 密码 & battery staple"

/** Serves an empty page and a script, and returns the origin. */
const host = (script: string) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.sync(() =>
        Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, ({ url }) =>
          url.endsWith(".js")
            ? new Response(script, { headers: { "content-type": "text/javascript; charset=utf-8" } })
            : new Response("<!doctype html>", { headers: { "content-type": "text/html" } }))
      ),
      (server) =>
        Effect.promise(() =>
          server.shutdown()
        ),
    ),
    ({ addr }) => `http://127.0.0.1:${addr.port}`,
  )

it.live("a page calls and watches with a token that stands in no URL, and learns why a node refuses it", () =>
  Effect.gen(function* () {
    const output = `${temporaryDirectory()}/page.js`
    yield* Effect.promise(() => bundle("test/replicated/client/page.ts", output))
    const script = readFileSync(output, "utf8")
    expect(script).not.toMatch(/(from |import ?\(?)"node:/)

    const origin = yield* host(script)
    const cluster = yield* FakeCluster.make("a", "b")
    const serveAll = (origins: ReadonlyArray<string>) =>
      Effect.forEach(cluster.names, (node) => serve(cluster, node, { origins, token: Redacted.make(token) }))
    const [urls, closed] = [yield* serveAll([origin]), yield* serveAll([])]
    const { page, requests } = yield* Effect.promise(() => open(new URL(origin)))
    page.on("websocket", (socket) => requests.push(socket.url()))
    const increment = (options: WebSocketClient.Options) =>
      Effect.promise(() => page.evaluate(`import("/page.js").then((it) => it.increment(${JSON.stringify(options)}))`))

    cluster.change(7)
    expect(yield* increment({ urls, token })).toMatchObject({ total: 1, seen: [{ changes: [7] }] })
    expect(yield* increment({ urls, token: "wrong" })).toContain("does not take the token that it was shown")
    expect(yield* increment({ urls })).toContain("wants a token, and was shown none")
    expect(yield* increment({ urls: closed, token })).toContain("its setting allowOrigin")
    expect(yield* increment({ urls, tls: { optional: true } })).toContain(`remove the option "tls"`)
    const paths = new Set(requests.map((url) => url.replace(/^\w+:\/\/127\.0\.0\.1:\d+/, "")))
    expect(paths.difference(new Set(["/", "/page.js", "/health", "/synod"]))).toEqual(new Set(["/synod/v1"]))
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))
