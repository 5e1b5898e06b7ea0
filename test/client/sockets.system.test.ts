/** A page's client on real WebSockets, and as a bundle. */
import { expect, it } from "@effect/vitest"
import { Effect, Redacted, References } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { gzipSync } from "node:zlib"
import { type ClientOptions, createClient } from "../../src/client/mod.ts"
import { once } from "../../src/internal/memoize.ts"
import type { Options } from "../../src/replicated/server/settings.ts"
import { execute, temporaryDirectory } from "../cli/program.ts"
import type { Counter } from "../replicated/client/counter.ts"
import { FakeCluster } from "../replicated/client/FakeCluster.ts"
import { serve } from "../replicated/server/fixture.ts"
import { bundle } from "../support/bundle.ts"
import { useBrowser } from "../trace/browser.ts"

const open = useBrowser()
const token = "correct horse, 密码 & battery staple"
const quietly = Effect.provideService(References.MinimumLogLevel, "None")

const makeScript = once(async () => {
  const output = `${temporaryDirectory()}/client.mjs`
  await bundle("src/client/mod.ts", output)
  return readFileSync(output, "utf8")
})
const script = Effect.promise(() => makeScript())

const node = Effect.fnUntraced(function* (options: Partial<Options> = {}) {
  const cluster = yield* FakeCluster.make("a")
  return { cluster, url: yield* serve(cluster, cluster.leader ?? expect.unreachable(), options) }
})

const increment = (options: ClientOptions, payload: object = {}) =>
  Effect.promise(async () => {
    const synod = createClient<{ Counter: typeof Counter }>(options)
    const outcome = await synod.Counter.Increment.try({ by: 1, ...payload })
    await synod.close()
    return outcome
  })

it.live("takes at most 30 kB compressed, even unminified, and has neither Effect nor a node's code", () =>
  Effect.gen(function* () {
    const text = yield* script
    expect(gzipSync(text).length).toBeLessThanOrEqual(30_000)
    const sources = Array.from(text.matchAll(/^\/\/ (\S+\.[jt]s)$/gm), ([, path = ""]) => path)
    expect(sources.filter((path) => !path.startsWith("src/client/")).sort()).toEqual([
      "src/internal/Recent.ts",
      "src/internal/invariant.ts",
      "src/model/clusters.ts",
      "src/replicated/wire/limits.ts",
      "src/replicated/wire/refusals.ts",
      "src/replicated/wire/shapes.ts",
    ])
  }))

it.live("names a refused token, a request that is too long, and an address without a node", () =>
  Effect.gen(function* () {
    const { url } = yield* node({ token: Redacted.make(token) })
    expect(yield* increment({ url, nodeToken: token })).toEqual({ status: "success", data: 1 })
    expect((yield* increment({ url, nodeToken: "wrong" })).error?.code).toBe("TokenRefused")
    expect((yield* increment({ url })).error?.code).toBe("TokenRefused")
    const long = yield* increment({ url, nodeToken: token }, { text: "é".repeat(600_000) })
    expect([long.status, long.error?.code]).toEqual(["failure", "TooLarge"])

    const closed = yield* Effect.scoped(node())
    const { error } = yield* increment({ url: closed.url, timeoutMs: 1000 })
    expect([error?.code, error?.message]).toEqual([
      "Unavailable",
      expect.stringContaining("no node can be reached there"),
    ])
  }).pipe(quietly))

it.live.each([
  { runtime: "Node", program: "node", flags: [] },
  { runtime: "Deno", program: Deno.execPath(), flags: ["run", "--allow-net", "--no-config"] },
])(
  "lets a server's process end by itself, used or not: $runtime",
  ({ flags, program }) =>
    Effect.gen(function* () {
      const { cluster, url } = yield* node()
      const folder = temporaryDirectory()
      writeFileSync(`${folder}/client.mjs`, yield* script)
      const lines = [
        `import { createClient } from "./client.mjs"`,
        `createClient({ url: "${url}" }).Counter.Get.live()`,
        `const synod = createClient({ url: "${url}", token: () => "ann", timeoutMs: 3_600_000 })`,
        `console.log(await synod.Counter.Increment({ by: 2 }), (await synod.Counter.Get.live().ready()).data)`,
        `await synod.close()`,
      ]
      writeFileSync(`${folder}/server.mjs`, lines.join("\n"))
      const ended = yield* Effect.promise(() => execute(program, [...flags, `${folder}/server.mjs`]))
      expect(ended).toMatchObject({ code: 0, out: expect.stringMatching(/^2 2\s*$/), err: "" })
      expect(cluster.openSessions).toEqual([])
    }),
)

it.live("tells a page in a browser that its origin or its token is refused", () =>
  Effect.gen(function* () {
    const text = yield* script
    const answer = ({ url }: Request) =>
      url.endsWith(".js")
        ? new Response(text, { headers: { "content-type": "text/javascript; charset=utf-8" } })
        : new Response("<!doctype html>", { headers: { "content-type": "text/html" } })
    const server = yield* Effect.acquireRelease(
      Effect.sync(() => Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, answer)),
      (server) => Effect.promise(() => server.shutdown()),
    )
    const origin = `http://127.0.0.1:${server.addr.port}`
    const friendly = yield* node({ origins: [origin], token: Redacted.make(token) })
    const foreign = yield* node()
    const { page } = yield* Effect.promise(() => open(new URL(origin)))
    const inPage = (options: ClientOptions) =>
      Effect.promise(() =>
        page.evaluate(`import("/client.js").then(async ({ createClient }) => {
          const synod = createClient(${JSON.stringify(options)})
          const { data, error } = await synod.Counter.Increment.try({ by: 1 })
          const live = await synod.Counter.Get.live().ready()
          return [data ?? error.message, live.data ?? live.error.code, synod.connection.get().error?.code]
        })`)
      )
    expect(yield* inPage({ url: friendly.url, nodeToken: token })).toEqual([1, 1, undefined])
    expect(yield* inPage({ url: friendly.url, nodeToken: "wrong" }))
      .toEqual([expect.stringContaining("it wants the cluster's token"), "TokenRefused", "TokenRefused"])
    expect(yield* inPage({ url: foreign.url }))
      .toEqual([expect.stringContaining(`pages of ${origin} may not connect`), "OriginRefused", "OriginRefused"])
  }).pipe(quietly))
