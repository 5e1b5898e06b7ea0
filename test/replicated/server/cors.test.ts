/** What a node allows pages of other origins. */
import { expect, it } from "vitest"
import { Effect, Redacted } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { makeAuthority, makeIdentity } from "../../network/websocket/certificates.ts"
import { run } from "../../network/websocket/nodes.ts"
import { FakeCluster } from "../client/FakeCluster.ts"
import { serve } from "./fixture.ts"
import * as http from "node:http"
import * as https from "node:https"

const a = NodeId.make("a")
const console = "https://console.example"
const token = Redacted.make("correct horse battery staple")

/** Sends a request as a browser would, with headers that `fetch` does not let a program set. */
const ask = (url: string, headers: Record<string, string> = {}, method = "GET") =>
  Effect.callback<http.IncomingMessage>((resume) => {
    const { request } = url.startsWith("https:") ? https : http
    const asking = request(url, { method, headers, rejectUnauthorized: false }, (response) => {
      response.resume()
      resume(Effect.succeed(response))
    })
    asking.end()
    return Effect.sync(() => asking.destroy())
  })

const preflight = (origin: string, method = "PUT") => ({
  origin,
  "access-control-request-method": method,
  "access-control-request-headers": "authorization,content-type",
})

it("a page of an allowed origin may ask which requests are allowed before it shows a token", () =>
  run(Effect.gen(function* () {
    const options = { origins: ["https://other.example", "https://Console.example:443/"], token }
    const url = (yield* serve(yield* FakeCluster.make("a"), a, options)).replace("ws:", "http:")
    for (const method of ["PUT", "DELETE", "POST"]) {
      const { headers, statusCode } = yield* ask(`${url}/v1/kv/a`, preflight(console, method), "OPTIONS")
      expect(statusCode).toBe(204)
      expect(headers).toMatchObject({
        "access-control-allow-origin": console,
        "access-control-allow-methods": method,
        "access-control-allow-headers": "authorization,content-type",
        "access-control-allow-credentials": "true",
        vary: "origin",
      })
    }
    for (const origin of ["http://console.example", "https://console.example:8443", "null", "https://evil.example"]) {
      const { headers, statusCode } = yield* ask(`${url}/v1/kv/a`, preflight(origin), "OPTIONS")
      expect([origin, statusCode, headers["access-control-allow-origin"]]).toEqual([origin, 403, undefined])
    }
  })))

it("a page of an allowed origin can read every answer, even a refusal, and caches keep its answers apart", () =>
  run(Effect.gen(function* () {
    const routes = () => Promise.resolve(new Response("data"))
    const url = (yield* serve(yield* FakeCluster.make("a"), a, { origins: [console], token, routes }))
      .replace("ws:", "http:")
    const authorization = `Bearer ${Redacted.value(token)}`
    for (const [headers, status] of [[{ authorization }, 200], [{}, 401]] as const) {
      const answer = yield* ask(`${url}/v1`, { origin: console, ...headers })
      expect(answer.statusCode).toBe(status)
      expect(answer.headers).toMatchObject({ "access-control-allow-origin": console, vary: "origin" })
    }
    const { headers } = yield* ask(`${url}/v1`, { authorization })
    expect([headers["access-control-allow-origin"], headers.vary]).toEqual([undefined, "origin"])
  })))

it("a node recognizes its own page by scheme, host and port, or by what the browser says about it", () =>
  run(Effect.gen(function* () {
    const authority = yield* Effect.promise(makeAuthority)
    const { certificate, key } = yield* Effect.promise(() => makeIdentity("a.test", authority))
    const routes = () => Promise.resolve(new Response("data"))
    const cluster = yield* FakeCluster.make("a")
    for (const tls of [undefined, { certificate, key: Redacted.make(key) }]) {
      const url = (yield* serve(cluster, a, { routes, ...tls === undefined ? {} : { tls } })).replace("ws", "http")
      const { host, protocol } = new URL(url)
      const other = protocol === "http:" ? "https:" : "http:"
      const origins = [url, `${other}//${host}`, `${protocol}//127.0.0.1`, "null"]
      const statuses = yield* Effect.forEach(origins, (origin) => ask(url, { origin }))
      expect(statuses.map(({ statusCode }) => statusCode)).toEqual([200, 403, 403, 403])
      // Behind a proxy that ends TLS, only the browser knows the address of the page.
      const { statusCode } = yield* ask(url, { origin: `${other}//${host}`, "sec-fetch-site": "same-origin" })
      expect(statusCode).toBe(200)
    }
  })))

it.each(["null", "*", "https://console.example/path", "console.example", ""])(
  "an invalid origin (%j) is refused at startup",
  (origin) =>
    run(Effect.gen(function* () {
      const refused = yield* Effect.flip(serve(yield* FakeCluster.make("a"), a, { origins: [origin] }))
      expect(refused.message).toContain(`"${origin}" is not an origin; write it like https://console.example`)
    })),
)
