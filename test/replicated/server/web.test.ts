import { expect, it } from "@effect/vitest"
import { Deferred, Effect, Stream } from "effect"
import { createServer, IncomingMessage, type Server, ServerResponse } from "node:http"
import { type AddressInfo, Socket } from "node:net"
import { bodyOf, requestOf, send, urlOf } from "../../../src/replicated/server/web.ts"

/** Serves this response until the scope closes. Returns the server's address. */
const serving = (answer: () => Response, onUnread: (bytes: number) => void = () => {}) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.callback<Server>((resume) => {
        const server = createServer((_, outgoing) => {
          const response = answer()
          void bodyOf(response, "GET").then((body) => send(response, body, outgoing, onUnread))
        })
        server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
      }),
      (server) => Effect.callback<void>((resume) => void server.close(() => resume(Effect.void))),
    ),
    (server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  )

it.live("web: the head of a response arrives before any of its body", () =>
  Effect.gen(function* () {
    const arrived = yield* Deferred.make<void>()
    const body = yield* Stream.toReadableStreamEffect(
      Stream.fromEffect(Effect.as(Deferred.await(arrived), new TextEncoder().encode("soup"))),
    )
    const url = yield* serving(() => new Response(body, { status: 203, headers: { "content-type": "text/plain" } }))
    const response = yield* Effect.promise(() => fetch(url))
    expect([response.status, response.headers.get("content-type")]).toEqual([203, "text/plain"])
    yield* Deferred.succeed(arrived, undefined)
    expect(yield* Effect.promise(() => response.text())).toBe("soup")
  }).pipe(Effect.scoped))

it.live("web: a long body is sent in parts, and each reports how much is left, which shows that the client reads", () =>
  Effect.gen(function* () {
    const length = 20 * 2 ** 20
    const left: Array<number> = []
    const answer = () => new Response("x".repeat(length), { headers: { "content-length": `${length}` } })
    const url = yield* serving(answer, (bytes) => left.push(bytes))
    const response = yield* Effect.promise(() => fetch(url))
    // This is more than the system buffers for a client that reads nothing, so the rest waits.
    const before = left.at(-1) ?? 0
    expect(before).toBeGreaterThan(0)
    expect((yield* Effect.promise(() => response.text())).length).toBe(length)
    expect(left).toEqual(Array.from({ length: length / 65_536 }, (_, part) => length - part * 65_536))
  }).pipe(Effect.scoped))

it("web: a path that starts with two slashes does not name a host", () => {
  for (const path of ["/v1/kv/a?b=/c", "//x/v1/kv/a", "/", "//"]) {
    const incoming = new IncomingMessage(new Socket())
    Object.assign(incoming, { method: "GET", url: path, headers: { host: "a.example:7200" } })
    const bounds = { scheme: "http", bodyBytes: 0, tooLong: () => {} }
    expect(requestOf(incoming, new ServerResponse(incoming), bounds).url).toBe(`http://a.example:7200${path}`)
  }
})

it.each([
  ["/v1/actors/Counter/x\\..\\admin/Add", "/v1/actors/Counter/x%5C..%5Cadmin/Add"],
  ["http://node/v1/kv/a\\b?c=\\", "/v1/kv/a%5Cb"],
])("a backslash in %s separates nothing", (url, path) => {
  const incoming = { url, headers: { host: "node" }, socket: {} }
  expect(new URL(urlOf(incoming as never)).pathname).toBe(path)
})
