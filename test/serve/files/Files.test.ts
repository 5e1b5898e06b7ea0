/** The files that a node's routes answer with. */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { brotliDecompressSync, gunzipSync } from "node:zlib"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, Fiber, FileSystem, Layer } from "effect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as HttpStaticServer from "effect/http/HttpStaticServer"
import { TestClock } from "effect/testing"
import { makeDeferredClient } from "../../../src/serve/Application.ts"
import { hasHash } from "../../../src/serve/files/caching.ts"
import { compress } from "../../../src/serve/files/compression.ts"
import { makeRouter } from "../../../src/serve/ownRouter.ts"

const script = Array.from({ length: 3000 }, (_, at) => `export const value${at} = ${at * at}\n`).join("")
const asset = "/index-BxT3k_9a.js"

const site = Effect.fnUntraced(function* (options: { readonly cacheControl?: string } = {}) {
  const files = yield* FileSystem.FileSystem
  const root = yield* files.makeTempDirectoryScoped()
  /** As in a reproducible image, all files have one date. */
  const write = (name: string, text: string) =>
    Effect.andThen(files.writeFileString(root + name, text), files.utimes(root + name, 1, 1))
  yield* Effect.all([write(asset, script), write("/logo.png", script), write("/index.html", "<p>one</p>")])
  const openRoutes = Layer.merge(
    HttpStaticServer.layer({ root, spa: true, ...options }),
    HttpRouter.add("GET", "/text", HttpServerResponse.text(script)),
  )
  const find = yield* makeRouter({ openRoutes }, yield* makeDeferredClient)
  const get = (path: string, headers: Record<string, string> = {}) =>
    Effect.promise(async () => {
      const url = new URL(path, "http://localhost")
      const response = await find("GET", url)?.handler(new Request(url, { headers })) ?? expect.unreachable()
      const body = Buffer.from(await response.arrayBuffer())
      return { status: response.status, headers: Object.fromEntries(response.headers), body }
    })
  return { get, write }
})

const live = (name: string, test: () => Effect.Effect<void, unknown, Effect.Services<ReturnType<typeof site>>>) =>
  it.live(name, () => Effect.provide(test(), NodeFileSystem.layer))

live(
  "A file comes in the best encoding that the browser takes, and anew after a change",
  () =>
    Effect.gen(function* () {
      const { get, write } = yield* site()
      const brotli = yield* get(asset, { "accept-encoding": "gzip, deflate, br, zstd" })
      expect(brotliDecompressSync(brotli.body).toString()).toBe(script)
      expect(brotli.headers).toMatchObject({
        "content-encoding": "br",
        "content-length": `${brotli.body.length}`,
        "content-type": "text/javascript; charset=utf-8",
        vary: "Accept-Encoding",
      })
      const gzip = { "accept-encoding": "gzip, br;q=0" }
      expect(gunzipSync((yield* get(asset, gzip)).body).toString()).toBe(script)
      expect((yield* get(asset)).body.toString()).toBe(script)
      yield* write(asset, `${script}// more`)
      expect(gunzipSync((yield* get(asset, gzip)).body).toString()).toBe(`${script}// more`)
    }),
)

live("Images, ranges and other answers stay as they are", () =>
  Effect.gen(function* () {
    const { get } = yield* site()
    const headers = { "accept-encoding": "br" }
    expect((yield* get("/logo.png", headers)).body.toString()).toBe(script)
    expect((yield* get(asset, { ...headers, range: "bytes=0-1999" })).body.toString()).toBe(script.slice(0, 2000))
    const text = yield* get("/text", headers)
    expect([text.body.toString(), text.headers["cache-control"]]).toEqual([script, undefined])
  }))

live(
  "A file with a hash is kept for a year, and the page is revalidated by its content",
  () =>
    Effect.gen(function* () {
      const { get, write } = yield* site()
      expect((yield* get(asset)).headers["cache-control"]).toBe("max-age=31536000, immutable")
      expect((yield* get(asset, { cookie: "user=ada" })).headers["cache-control"]).toMatch(/^private, /)
      const missing = yield* get("/index-AAAA1bcd.js")
      expect([missing.status, missing.headers["cache-control"]]).toEqual([404, undefined])
      const { headers } = yield* get("/rooms/7", { accept: "text/html" })
      expect(headers["cache-control"]).toBe("no-cache")
      const known = { "if-none-match": `${headers["etag"]}` }
      expect(yield* get("/", known)).toMatchObject({ status: 304, headers: { "cache-control": "no-cache" } })
      yield* write("/index.html", "<p>two</p>")
      expect((yield* get("/", known)).body.toString()).toBe("<p>two</p>")
    }),
)

live("An author's own cache header stays", () =>
  Effect.gen(function* () {
    const { get } = yield* site({ cacheControl: "no-store" })
    expect((yield* get(asset)).headers["cache-control"]).toBe("no-store")
  }))

it.effect("Compression pauses between the slices of a file", () =>
  Effect.gen(function* () {
    const long = script.repeat(3)
    const fiber = yield* Effect.forkChild(compress(Buffer.from(long), "br"))
    let pauses = 0
    for (; fiber.pollUnsafe() === undefined; pauses++) yield* TestClock.adjust("1 millis")
    expect(pauses).toBeGreaterThanOrEqual(long.length / 32_768)
    expect(brotliDecompressSync(yield* Fiber.join(fiber)).toString()).toBe(long)
  }))

it("Names that people write have no hash, and nearly all of a bundler's have one", () => {
  const written = "my-settings.js Inter-SemiBold.woff2 hero-1024x768.png report-20270109.pdf icon-192x192.png " +
    "jquery-3.7.1.min.js app-main-app.css photo-summer24.jpg logo-dark_v12.svg sw.js page-BxT3k_9a.html " +
    "menu-Jan-2027.pdf user-guide-EN.pdf terms-v1-en-US.pdf photo-IMG_1234.jpg screenshot-iPhone15.png"
  expect(written.split(" ").filter(hasHash)).toEqual([])
  const built = [
    "main-7XQ4ZK2B.js",
    "main.3f2a9c1b.chunk.js",
    "a/index-D-8x_Qp2.js.map",
    "4.0c9d2e7f1a3b5c6d7e8f.css",
    "assets/logo-BxT3k_9a.svg",
    "logo.3f2a9c1b.png",
  ]
  expect(built.filter(hasHash)).toEqual(built)
  const hashOf = (seed: number) => createHash("sha256").update(`${seed}`).digest("base64url").slice(0, 8)
  const ofVite = Array.from({ length: 1000 }, (_, seed) => `index-${hashOf(seed)}.js`)
  expect(ofVite.filter(hasHash).length).toBeGreaterThan(980)
})
