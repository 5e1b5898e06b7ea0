/** How a node answers HTTP requests: in order, each with a share of the memory, and for as long as the client reads. */
import { expect, it } from "vitest"
import { Effect, Redacted } from "effect"
import { connect as connectTcp, type Socket } from "node:net"
import { Timers } from "../../../src/internal/time/Timers.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import type { DirectRoute } from "../../../src/replicated/wire/http.ts"
import { counted, run, until } from "../../network/websocket/nodes.ts"
import { FakeCluster } from "../client/FakeCluster.ts"
import { serve } from "./fixture.ts"

const a = NodeId.make("a")
const host = Timers.defaultValue()

/** Makes time pass a hundred times as fast for a server. */
const hurry = Effect.provideService(Timers, { after: (delayMs, callback) => host.after(delayMs / 100, callback) })

/** A bare connection that reads only when the test resumes it. */
const dial = (url: string) =>
  Effect.acquireRelease(
    Effect.callback<Socket>((resume) => {
      const socket = connectTcp(Number(new URL(url).port), "127.0.0.1", () => resume(Effect.succeed(socket.pause())))
      socket.on("error", () => {})
    }),
    (socket) => Effect.sync(() => socket.destroy()),
  )

const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`

it("requests that do not wait for answers are answered one after the other, however many there are", () =>
  run(Effect.gen(function* () {
    const total = 1000
    const begun: Array<string> = []
    let running = 0
    const routes = async ({ url }: Request) => {
      begun.push(new URL(url).pathname)
      expect(++running).toBe(1)
      await new Promise((resolve) => queueMicrotask(() => resolve(undefined)))
      running--
      return new Response(new URL(url).pathname, { headers: { "content-length": `${new URL(url).pathname.length}` } })
    }
    const socket = yield* dial(yield* serve(yield* FakeCluster.make("a"), a, { routes }))
    const paths = Array.from({ length: total }, (_, n) => `/${n}`)
    socket.write(paths.map(get).join(""))
    let heard = ""
    socket.on("data", (part) => heard += part).resume()
    yield* until(() => begun.length === total && heard.endsWith(`/${total - 1}`))
    expect(begun).toEqual(paths)
    expect(heard.match(/^\/\d+(?=HTTP|$)/gm)).toEqual(paths)
  })))

it("a node prepares only one answer for a client that reads none, and closes the connection in time", () =>
  run(Effect.gen(function* () {
    let made = 0
    const body = "x".repeat(20 * 2 ** 20)
    const routes = () => {
      made++
      return Promise.resolve(new Response(body, { headers: { "content-length": `${body.length}` } }))
    }
    const url = yield* hurry(serve(yield* FakeCluster.make("a"), a, { routes }))
    const socket = yield* dial(url)
    socket.write(get("/").repeat(250))
    yield* until(() =>
      Effect.map(counted("synod_clients_refused_total", { why: "TooSlow" }), (refused) => refused === 1)
    )
    expect(made).toBe(1)
  })))

it("a node drops an answer whose client has left before it was ready", () =>
  run(Effect.gen(function* () {
    const asked = Promise.withResolvers<void>()
    const fate = Promise.withResolvers<string>()
    const routes = async ({ signal }: Request) => {
      asked.resolve()
      await new Promise((resolve) => signal.addEventListener("abort", resolve))
      const source = { pull: () => fate.resolve("sent"), cancel: () => fate.resolve("dropped") }
      return new Response(new ReadableStream(source, { highWaterMark: 0 }))
    }
    const socket = yield* dial(yield* serve(yield* FakeCluster.make("a"), a, { routes }))
    socket.write(get("/"))
    yield* Effect.promise(() => asked.promise)
    socket.destroy()
    expect(yield* Effect.promise(() => fate.promise)).toBe("dropped")
  })))

it("a client that is refused while it still sends can finish, and then reads the reason", () =>
  run(Effect.gen(function* () {
    const routes = (request: Request) => request.text().then((text) => new Response(text))
    const limits = { frameBytes: 2 ** 19 }
    const url = yield* serve(yield* FakeCluster.make("a"), a, { routes, limits })
    const chunk = `10000\r\n${"x".repeat(2 ** 16)}\r\n`
    const post = "POST / HTTP/1.1\r\nHost: localhost\r\n"
    for (
      const [head, body, status] of [
        [`${post}Transfer-Encoding: chunked\r\n\r\n`, `${chunk.repeat(300)}0\r\n\r\n`, 413],
        [`${post}Content-Length: ${20 * 2 ** 20}\r\n\r\n`, "x".repeat(20 * 2 ** 20), 413],
        [`${post}Origin: http://evil\r\nContent-Length: ${20 * 2 ** 20}\r\n\r\n`, "x".repeat(20 * 2 ** 20), 403],
      ] as const
    ) {
      const socket = yield* dial(url)
      const faults: Array<Error> = []
      let heard = ""
      socket.on("error", (error) => faults.push(error)).on("data", (part) => heard += part).resume()
      socket.write(head + body)
      yield* until(() => socket.destroyed)
      expect([heard.slice(0, 12), faults]).toEqual([`HTTP/1.1 ${status}`, []])
    }
  })))

it("2,000 concurrent requests are all answered", () =>
  run(Effect.gen(function* () {
    const routes = (request: Request) => request.text().then((text) => new Response(text))
    const url = (yield* serve(yield* FakeCluster.make("a"), a, { routes })).replace("ws:", "http:")
    const texts = Array.from({ length: 2000 }, (_, n) => `${n}`)
    const answers = yield* Effect.promise(() =>
      Promise.all(texts.map((body) => fetch(url, { method: "POST", body }).then((response) => response.text())))
    )
    expect(answers).toEqual(texts)
  })))

it("a node slows down wrong tokens, but not the right one from the same address", () =>
  run(Effect.gen(function* () {
    const token = "correct horse battery staple"
    const routes = () => Promise.resolve(new Response("data"))
    const delays: Array<number> = []
    const slowed = Effect.provideService(Timers, {
      after: (delayMs, callback) => {
        if (delayMs === 1000) delays.push(delayMs)
        return host.after(delayMs / 100, callback)
      },
    })
    const options = { routes, token: Redacted.make(token) }
    const url = (yield* slowed(serve(yield* FakeCluster.make("a"), a, options))).replace("ws:", "http:")
    const ask = async (token: string) => {
      const response = await fetch(url, { headers: { authorization: `Bearer ${token}` } })
      await response.text()
      return response.status
    }
    expect(yield* Effect.promise(() => ask(token))).toBe(200)
    const statuses = yield* Effect.promise(() => Promise.all(Array.from({ length: 100 }, (_, n) => ask(`guess ${n}`))))
    expect(new Set(statuses)).toEqual(new Set([401]))
    expect(delays.length).toBeGreaterThanOrEqual(90)
    expect(yield* Effect.promise(() => ask(token))).toBe(200)
  })))

/** Sends a text, and returns all that comes back until the node closes the connection. */
const exchange = Effect.fnUntraced(function* (url: string, text: string) {
  const socket = yield* dial(url)
  let heard = ""
  socket.on("data", (part) => heard += part).resume().write(text)
  yield* until(() => socket.readableEnded || socket.destroyed)
  return heard
})

const last = (line: string, rest = "\r\n") => `${line} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n${rest}`

it.each([
  ["TRACE /health", "501", "the method TRACE"],
  ["GET http://ada:secret@localhost/health", "400", "a user name or a password"],
])(
  "%s, which no web request can stand for, is refused, and the node goes on",
  (line, status, words) =>
    run(Effect.gen(function* () {
      const url = yield* serve(yield* FakeCluster.make("a"), a)
      expect(yield* exchange(url, last(line))).toMatch(new RegExp(`^HTTP/1.1 ${status} .*${words}`, "s"))
      expect(yield* exchange(url, last("GET /"))).toContain("not found")
    })),
)

const serveDirectly = (route: DirectRoute, options: Parameters<typeof serve>[2] = {}) =>
  Effect.flatMap(FakeCluster.make("a"), (cluster) => serve(cluster, a, { ...options, directRoutes: () => route }))

const echo: DirectRoute = ({ body }) =>
  Effect.succeed({ status: 200, headers: { "content-length": `${body.length}` }, text: new TextDecoder().decode(body) })

it("a direct route gets the whole body, and its whole answer arrives, however long they are", () =>
  run(Effect.gen(function* () {
    const url = (yield* serveDirectly(echo)).replace("ws", "http")
    for (const body of ["", "é", "€".repeat(200_000)]) {
      expect(yield* Effect.promise(async () => (await fetch(url, { method: "POST", body })).text())).toBe(body)
    }
  })))

it("a direct route gets no request without the token, none that is too long, and none of unknown length", () =>
  run(Effect.gen(function* () {
    const url = yield* serveDirectly(echo, { token: "a token that is long enough" })
    const statusOf = (rest: string) => Effect.map(exchange(url, last("POST /", rest)), (text) => text.split(" ")[1])
    const shown = "Authorization: Bearer a token that is long enough\r\n"
    const tooLong = "x".repeat(2 ** 23)
    expect(yield* statusOf(`${shown}Content-Length: 3\r\n\r\nabc`)).toBe("200")
    expect(yield* statusOf("Content-Length: 3\r\n\r\nabc")).toBe("401")
    expect(yield* statusOf(`${shown}Content-Length: ${tooLong.length}\r\n\r\n${tooLong}`)).toBe("413")
    expect(yield* statusOf(`${shown}Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n`)).toBe("404")
  })))

it("a direct route is interrupted when its client leaves", () =>
  run(Effect.gen(function* () {
    const events: Array<string> = []
    const note = (event: string) => Effect.sync(() => void events.push(event))
    const route = () => Effect.onInterrupt(Effect.andThen(note("begun"), Effect.never), () => note("interrupted"))
    const socket = yield* dial(yield* serveDirectly(route))
    socket.write(get("/"))
    yield* until(() => events.length === 1)
    socket.destroy()
    yield* until(() => events.length === 2)
    expect(events).toEqual(["begun", "interrupted"])
  })))

it.each<readonly [string, DirectRoute]>([
  ["dies", () => Effect.die("a secret")],
  ["gives an invalid header", () => Effect.succeed({ status: 200, headers: { name: "a\nsecret" }, text: "" })],
])("a direct route that %s gives 500, without the reason", (_, route) =>
  run(Effect.gen(function* () {
    const heard = yield* exchange(yield* serveDirectly(route), last("GET /"))
    expect([heard.split(" ")[1], heard.includes("secret")]).toEqual(["500", false])
  })))

it("a node closes the connection of a client that does not read the answer of a direct route", () =>
  run(Effect.gen(function* () {
    let made = 0
    const route = () => Effect.sync(() => ({ status: 200, headers: {}, text: `${made++}`.repeat(20 * 2 ** 20) }))
    const socket = yield* dial(yield* hurry(serveDirectly(route)))
    socket.write(get("/").repeat(9))
    yield* until(() => Effect.map(counted("synod_clients_refused_total", { why: "TooSlow" }), (count) => count === 1))
    expect(made).toBe(1)
  })))

it("an answer beyond the room of all unread ones arrives whole, although other clients are answered meanwhile", () =>
  run(Effect.gen(function* () {
    const length = 100 * 2 ** 20
    const route: DirectRoute = ({ body }) =>
      Effect.succeed({ status: 200, headers: {}, text: "x".repeat(body.length * length) })
    const url = (yield* serveDirectly(route)).replace("ws", "http")
    const long = yield* Effect.promise(() => fetch(url, { method: "POST", body: "1" }))
    yield* Effect.promise(async () => (await fetch(url)).text())
    expect((yield* Effect.promise(() => long.arrayBuffer())).byteLength).toBe(length)
  })))
