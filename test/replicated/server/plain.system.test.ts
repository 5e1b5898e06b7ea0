/** Short calls that a node answers right on their socket, beside the same calls through Node's server. */
import { expect, it, onTestFinished, vi } from "vitest"
import { Deferred, Effect, Exit, Scope } from "effect"
import { Buffer } from "node:buffer"
import { connect as connectTcp, Socket } from "node:net"
import { connect as connectTls } from "node:tls"
import { Timers } from "../../../src/internal/time/Timers.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { SeededRandom } from "../../../src/replicated/machine/run/EntryContext.ts"
import type { DirectRoute } from "../../../src/replicated/wire/http.ts"
import { makeAuthority, makeIdentity } from "../../network/websocket/certificates.ts"
import { counted, run, until } from "../../network/websocket/nodes.ts"
import { FakeCluster } from "../client/FakeCluster.ts"
import { serve } from "./fixture.ts"

const host = Timers.defaultValue()
const hurry = Effect.provideService(Timers, { after: (delayMs, callback) => host.after(delayMs / 100, callback) })

const dice = (seed: number) => {
  const random = new SeededRandom()
  random.reseed(seed, 0)
  return (bound: number) => Math.floor(random.nextDouble() * bound)
}

const serveDirectly = (route: DirectRoute, options: Parameters<typeof serve>[2] = {}) =>
  Effect.flatMap(
    FakeCluster.make("a"),
    (cluster) =>
      serve(cluster, NodeId.make("a"), {
        ...options,
        directRoutes: (method, target) => method === "POST" && target.startsWith("/call") ? route : undefined,
      }),
  )

/** Answers with all that it has got. */
const echo: DirectRoute = ({ body, guest, headers }) => {
  const text = JSON.stringify({ headers, guest, body: new TextDecoder().decode(body) })
  return Effect.succeed({ status: 200, headers: { "content-length": `${Buffer.byteLength(text)}` }, text })
}

const portOf = (url: string) => Number(new URL(url).port)

const listenTo = (socket: Socket) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const line = { socket, heard: "", isOver: () => socket.readableEnded || socket.destroyed }
      socket.setNoDelay().setEncoding("utf8").on("error", () => {}).on("data", (part) => line.heard += part)
      return line
    }),
    () => Effect.sync(() => socket.destroy()),
  )

const dial = (url: string) => listenTo(connectTcp(portOf(url), "127.0.0.1"))

const call = (body: string, lines = "") =>
  `POST /call HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${Buffer.byteLength(body)}\r\n${lines}\r\n${body}`

/** Node's server spells this header with capitals. */
const plainAnswers = (heard: string) => heard.split("\r\nconnection: keep-alive\r\n").length - 1
const answers = (heard: string) => heard.split("HTTP/1.1 ").length - 1

const token = "a token that is long enough"
const origin = "https://app.example"

const oddLines = [
  "Content-Length: 2",
  "Content-Length: 02",
  "content-length:2 ",
  "Content-Length : 2",
  "Content-Length: +2",
  "Content-Length: 2, 2",
  "Transfer-Encoding: chunked",
  "Transfer_Encoding: chunked",
  "Connection: close",
  "Connection: Keep-Alive",
  "Proxy-Connection: close",
  "Upgrade: websocket",
  "Expect: 100-continue",
  "Expect: nothing",
  "Host: other",
  "X-Empty:",
  "X-Spaces:   a  b  ",
  "X-Tab:\ta",
  "X-Latin: é",
  " folded",
  "X-Bare: a\nX-More: b",
  "X-Null: a\0",
  "Constructor: a",
  "__proto__: a",
  "Set-Cookie: a=1",
  "Cookie: a=1",
  `Origin: ${origin}`,
  "Origin: https://other.example",
  "Synod-Cluster: other",
  "Sec-WebSocket-Key: a",
  `X-Long: ${"x".repeat(5000)}`,
]

const firstLines = ["POST /call?a=%20 HTTP/1.1", "POST /call HTTP/1.0", "post /call HTTP/1.1", "POST  /call HTTP/1.1"]

const drawnRequest = (draw: ReturnType<typeof dice>) => {
  const usual = ["Host: localhost", `Authorization: Bearer ${token}`, "Content-Length: 2"].filter(() => draw(12) > 0)
  const odd = Array.from({ length: draw(3) }, () => oddLines[draw(oddLines.length)])
  const first = firstLines[draw(20)] ?? (draw(4) === 0 ? "POST /call/open HTTP/1.1" : "POST /call HTTP/1.1")
  const lines = [...usual, ...odd].map((line) => [draw(100), line] as const).sort(([a], [b]) => a - b)
  const body = lines.some(([, line]) => /^content-length/i.test(line!)) ? "ab" : ""
  return `${first}\r\n${lines.map(([, line]) => `${line}\r\n`).join("")}\r\n${body}`
}

/** The first answer, without its date, and whatever the order and the case of its headers. */
const firstIn = (heard: string) => {
  const end = heard.indexOf("\r\n\r\n")
  const lines = heard.slice(0, end).toLowerCase().split("\r\n").filter((line) => !line.startsWith("date:")).sort()
  const length = Number(/content-length: (\d+)/.exec(lines.join())?.[1] ?? 0)
  const body = Buffer.from(heard.slice(end + 4))
  return end < 0 || body.length < length ? undefined : { lines, body: body.subarray(0, length).toString() }
}

it("a drawn request gets the same answer on a new connection as on one that Node's server reads", () =>
  run(Effect.gen(function* () {
    const isOpen = (_: string, { pathname }: URL) => pathname === "/call/open"
    const url = yield* serveDirectly(echo, { token, origins: [origin], isOpen })
    const ask = Effect.fnUntraced(function* (request: string, isPassed: boolean) {
      const line = yield* dial(url)
      if (isPassed) {
        line.socket.write(call("", `Authorization: Bearer ${token}\r\nX-Tab:\ta\r\n`))
        yield* until(() => firstIn(line.heard) !== undefined)
        line.heard = ""
      }
      line.socket.write(request)
      yield* until(() => firstIn(line.heard) !== undefined || line.isOver())
      return line.heard
    }, Effect.scoped)
    let plain = 0
    for (let seed = 0; seed < 250; seed++) {
      const request = drawnRequest(dice(seed))
      // Without its end, a body in chunks gets no answer.
      const whole = /Transfer-Encoding/.test(request) ? `${request}0\r\n\r\n` : request
      const [first, later] = yield* Effect.all([ask(whole, false), ask(whole, true)], { concurrency: 2 })
      expect(firstIn(first), JSON.stringify(whole)).toEqual(firstIn(later))
      expect(plainAnswers(later)).toBe(0)
      plain += plainAnswers(first)
    }
    expect(plain).toBeGreaterThan(60)
  })))

it("calls that do not wait are answered in order, however their bytes are cut, also once Node's server has taken over", () =>
  run(Effect.gen(function* () {
    const url = yield* serveDirectly((request) => Effect.andThen(Effect.yieldNow, echo(request)))
    for (let seed = 0; seed < 12; seed++) {
      const [draw, line] = [dice(seed), yield* dial(url)]
      const bodies = Array.from({ length: 150 }, (_, number) => `#${number}${"é".repeat(draw(draw(8) ? 9 : 3000))}`)
      const odd = draw(200)
      const bytes = Buffer.from(bodies.map((body, at) => call(body, at === odd ? "X-Tab:\ta\r\n" : "")).join(""))
      for (let at = 0, length; at < bytes.length; at += length) {
        line.socket.write(bytes.subarray(at, at + (length = 1 + draw(seed % 2 === 0 ? 3000 : 300_000))))
        yield* Effect.yieldNow
      }
      yield* until(() => line.heard.endsWith(`${bodies.at(-1)}"}`))
      expect(line.heard.match(/#\d+é*/g), `seed ${seed}`).toEqual(bodies)
    }
  })))

it("no bytes overtake others when Node's server takes over a connection with a backlog", () =>
  run(Effect.gen(function* () {
    const url = yield* serveDirectly((request) => Effect.andThen(Effect.yieldNow, echo(request)))
    const long = Array.from({ length: 100_000 }, (_, number) => `#${number}`).join("")
    const bodies = ["#first", "#odd", ...Array.from({ length: 70 }, (_, number) => `#${number}`), long]
    for (let round = 0; round < 8; round++) {
      const line = yield* dial(url)
      line.socket.write(bodies.map((body) => call(body, body === "#odd" ? "X-Tab:\ta\r\n" : "")).join(""))
      yield* until(() => line.isOver() || (answers(line.heard) === bodies.length && line.heard.endsWith('"}')))
      expect(line.heard.match(/#[^"]*/g)?.join() === bodies.join()).toBe(true)
    }
  })))

it.each([["plain calls", ""], ["requests for Node's server", "X-Tab:\ta\r\n"]])(
  "a node reads little ahead of the %s that it has answered",
  (_, lines) =>
    run(Effect.gen(function* () {
      const pause = vi.spyOn(Socket.prototype, "pause")
      onTestFinished(() => pause.mockRestore())
      const one = call("x".repeat(8000), lines)
      let [begun, mostAhead] = [0, 0]
      const url = yield* serveDirectly(() => {
        const own = pause.mock.contexts.find((socket) => socket instanceof Socket && socket.localPort === portOf(url))
        if (own instanceof Socket) mostAhead = Math.max(mostAhead, own.bytesRead - begun * one.length)
        begun++
        return Effect.as(Effect.repeat(Effect.yieldNow, { times: 5 }), { status: 204, headers: {}, text: "" })
      })
      const line = yield* dial(url)
      line.socket.write(one.repeat(1000))
      yield* until(() => answers(line.heard) === 1000)
      expect(mostAhead).toBeGreaterThan(0)
      expect(mostAhead).toBeLessThan(2 ** 20)
    })),
)

it("a body that ends too early is refused", () =>
  run(Effect.gen(function* () {
    const line = yield* dial(yield* serveDirectly(echo))
    line.socket.end(call("abc").slice(0, -1))
    yield* until(line.isOver)
    expect(line.heard).toMatch(/^HTTP\/1.1 400 .*ends before its Content-Length/s)
  })))

it("thousands of calls in one piece are answered, although none of them has to wait", () =>
  run(Effect.gen(function* () {
    const line = yield* dial(yield* serveDirectly(() => Effect.succeed({ status: 204, headers: {}, text: "lost" })))
    line.socket.write(call("").repeat(5000))
    yield* until(() => answers(line.heard) === 5000)
    expect(plainAnswers(line.heard)).toBeGreaterThan(1000)
    expect(line.heard).not.toContain("lost")
  })))

it("a body may follow its head, but not too late", () =>
  run(Effect.gen(function* () {
    let heads = 0
    const isOpen = () => ++heads > 0
    const line = yield* dial(yield* serveDirectly(echo, { token, isOpen }))
    line.socket.write(call("abc").slice(0, -2))
    yield* until(() => heads === 1)
    line.socket.write("bc")
    yield* until(() => line.heard.endsWith('"body":"abc"}'))
    expect(plainAnswers(line.heard)).toBe(1)

    const slow = yield* dial(yield* hurry(serveDirectly(echo)))
    slow.socket.write(call("abc").slice(0, -2))
    yield* until(slow.isOver)
    expect([slow.heard, yield* counted("synod_clients_refused_total", { why: "TooSlow" })]).toEqual(["", 1])
  })))

it("a long answer arrives whole, and the next call follows it", () =>
  run(Effect.gen(function* () {
    const text = "€".repeat(3_000_000)
    const line = yield* dial(yield* serveDirectly(() => Effect.succeed({ status: 200, headers: {}, text })))
    line.socket.write(call("").repeat(2))
    yield* until(() => line.heard.length > 2 * text.length && line.heard.endsWith(text))
    expect([plainAnswers(line.heard), firstIn(line.heard)?.body === text]).toEqual([2, true])
  })))

it.each([20 * 2 ** 20, 60_000])(
  "a client that reads no answers of %i characters is closed in time",
  (length) =>
    run(Effect.gen(function* () {
      let made = 0
      const route = () => Effect.sync(() => (made++, { status: 200, headers: {}, text: "x".repeat(length) }))
      const line = yield* dial(yield* hurry(serveDirectly(route)))
      line.socket.pause().write(call("").repeat(1000))
      yield* until(() => Effect.map(counted("synod_clients_refused_total", { why: "TooSlow" }), (count) => count === 1))
      expect((made - 1) * length).toBeLessThan(20 * 2 ** 20)
    })),
)

it.each(["destroy", "end"] as const)(
  "a call is interrupted when its client calls %s",
  (how) =>
    run(Effect.gen(function* () {
      const events: Array<string> = []
      const note = (event: string) => Effect.sync(() => void events.push(event))
      const route = () => Effect.onInterrupt(Effect.andThen(note("begun"), Effect.never), () => note("interrupted"))
      const { socket } = yield* dial(yield* serveDirectly(route))
      socket.write(call("").repeat(2))
      yield* until(() => events.length === 1)
      socket[how]()
      yield* until(() => events.length === 2)
      expect(events).toEqual(["begun", "interrupted"])
    })),
)

it.each<readonly [string, DirectRoute]>([
  ["dies", () => Effect.die("a secret")],
  ["gives an invalid header", () => Effect.succeed({ status: 200, headers: { name: "a\r\nsecret: 1" }, text: "" })],
])("a route that %s gives 500 without the reason, and ends the connection", (_, route) =>
  run(Effect.gen(function* () {
    const line = yield* dial(yield* serveDirectly(route))
    line.socket.write(call("").repeat(2))
    yield* until(line.isOver)
    expect([line.heard.split(" ")[1], answers(line.heard), line.heard.includes("secret")]).toEqual(["500", 1, false])
  })))

it("a node that stops closes an idle connection at once, and still answers a first call, and one under way", () =>
  run(Effect.gen(function* () {
    const [scope, begun, goesOn] = [yield* Scope.make(), yield* Deferred.make<void>(), yield* Deferred.make<void>()]
    const held = Effect.andThen(Deferred.succeed(begun, undefined), Deferred.await(goesOn))
    const route: DirectRoute = (request) => Effect.andThen(request.body.length > 0 ? held : Effect.void, echo(request))
    const never = Effect.provideService(Timers, { after: () => () => {} })
    const url = yield* never(Scope.provide(serveDirectly(route), scope))
    const [fresh, idle, busy] = [yield* dial(url), yield* dial(url), yield* dial(url)]
    idle.socket.write(call(""))
    busy.socket.write(call("wait"))
    yield* Effect.andThen(Deferred.await(begun), until(() => answers(idle.heard) === 1))
    yield* Effect.forkChild(Scope.close(scope, Exit.void))
    yield* Effect.andThen(until(idle.isOver), Deferred.succeed(goesOn, undefined))
    yield* until(() => answers(busy.heard) === 1 || busy.isOver())
    fresh.socket.write(call(""))
    yield* until(() => answers(fresh.heard) === 1 || fresh.isOver())
    expect([busy.heard.includes('"body":"wait"'), answers(fresh.heard)]).toEqual([true, 1])
  })))

it.each([false, true])("calls over TLS are plain too (optional: %s)", (optional) =>
  run(Effect.gen(function* () {
    const authority = yield* Effect.promise(makeAuthority)
    const { certificate, key } = yield* Effect.promise(() => makeIdentity("localhost", authority))
    const url = yield* serveDirectly(echo, { tls: { certificate, key, optional } })
    const options = { host: "127.0.0.1", port: portOf(url), servername: "localhost", ca: authority.certificate }
    for (const line of [yield* listenTo(connectTls(options)), ...optional ? [yield* dial(url)] : []]) {
      for (const [at, lines] of ["", "", "X-Tab:\ta\r\n", ""].entries()) {
        line.socket.write(call(`#${at}`, lines))
        yield* until(() => line.heard.endsWith(`#${at}"}`))
      }
      expect([answers(line.heard), plainAnswers(line.heard)]).toEqual([4, 2])
    }
  })))
