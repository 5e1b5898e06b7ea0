/** Node b forwards to node a, which leads. The test itself plays a proxy in front of b. */
import { expect, it } from "@effect/vitest"
import { Effect, Redacted, References } from "effect"
import { once } from "node:events"
import { get, type IncomingMessage } from "node:http"
import { connect, createServer, type Socket } from "node:net"
import { text } from "node:stream/consumers"
// @ts-types="@types/ws"
import { WebSocket } from "ws"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import { Unavailable } from "../../../src/replicated/client/errors.ts"
import { refusalOf } from "../../../src/connect/sockets/SocketProtocol.ts"
import { Replica } from "../../../src/replicated/replica/Replica.ts"
import { nameOf } from "../../../src/replicated/server/Guests.ts"
import { maxForwardedProbes } from "../../../src/replicated/server/limits.ts"
import * as Server from "../../../src/replicated/server/mod.ts"
import { makeAuthority, makeIdentity } from "../../network/websocket/certificates.ts"
import { Counter } from "../client/counter.ts"
import { FakeCluster } from "../client/FakeCluster.ts"
import { serve } from "./fixture.ts"

const token = "correct horse battery staple"
const authorization = `Bearer ${token}`
const visitor = { "x-forwarded-for": "192.0.2.1, 192.0.2.7" }
const listen = { hostname: "127.0.0.1", port: 0 }

const start = Effect.fnUntraced(function* (ofBoth: Partial<Server.Options> = {}, obstacle?: string) {
  const cluster = yield* FakeCluster.make("a", "b")
  const addresses = new Map<string, string>()
  for (const node of cluster.names) {
    const { url } = yield* Server.make({
      node,
      listen,
      token,
      operatorToken: `${token} of the operator`,
      peers: { addressOf: (node) => addresses.get(node), secret: Redacted.make("the nodes' secret") },
      nodePaths: ["/who", "/ready"],
      routes: (_request, _guest, address) => Promise.resolve(new Response(`${node} serves ${address}`)),
      ...node === "b" && { trustedProxies: ["127.0.0.0/8"] },
      ...ofBoth,
    }).pipe(
      Effect.provideService(References.MinimumLogLevel, "None"),
      Effect.provideService(Replica, {
        ...cluster.replica(node),
        isOpen: true,
        obstacle: () => obstacle,
        failure: Effect.never,
      }),
    )
    addresses.set(node, new URL(url).host)
  }
  const ask = (node: string, path: string, headers: Record<string, string>) =>
    Effect.promise(async () => {
      const answer = await new Promise<IncomingMessage>((resolve) =>
        get(`http://${addresses.get(node)}${path}`, { headers, agent: false }, resolve)
      )
      return `${answer.statusCode} ${await text(answer)}`
    })
  /** Opens a WebSocket through b to a, and returns the answer to one request. */
  const forward = (headers: Record<string, string>, request: object) =>
    Effect.promise(async () => {
      const socket = new WebSocket(`ws://${addresses.get("b")}/synod/v1?node=a`, { headers })
      await once(socket, "message")
      socket.send(JSON.stringify([{ id: 1, ...request }]))
      return `${(await once(socket, "message"))[0]}`
    })
  return { addresses, ask, cluster, forward }
})

/** Listens until the scope closes, and returns the address. */
const tcp = Effect.fnUntraced(function* (accept: (socket: Socket) => void) {
  const server = createServer((socket) => accept(socket.on("error", () => {}).resume())).listen(0, listen.hostname)
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
  yield* Effect.promise(() => once(server, "listening"))
  return `${listen.hostname}:${Object(server.address()).port}`
})

const handshake = { "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==", "sec-websocket-version": "13" }
const upgrade = { ...handshake, connection: "upgrade", upgrade: "websocket" }

it.live("a forwarded client keeps its address, and gains no rights", () =>
  Effect.gen(function* () {
    const { cluster, forward } = yield* start()
    expect(yield* forward(visitor, { _tag: "Open" })).toContain("Opened")
    expect(cluster.sent("Open")).toMatchObject([{ guest: { address: nameOf("192.0.2.7") } }])
    expect(yield* forward(visitor, { _tag: "AskStatus" })).toContain("only open services")
    expect(yield* forward({ authorization }, { _tag: "AskStatus" })).toContain(`"node":"a"`)
    const change = {
      _tag: "Query",
      service: "Synod.Members",
      procedure: "Advance",
      payload: null,
      consistency: "stale",
    }
    expect(yield* forward({ authorization }, change)).toContain("only the operator")
  }))

it.live("a forwarded guest takes two of the guests' connections", () =>
  Effect.gen(function* () {
    const { ask, forward } = yield* start({ limits: { connections: 4 } })
    yield* forward({}, { _tag: "Open" })
    expect(yield* ask("b", "/synod/v1", handshake)).toMatch(/^503 .*all the connections/)
  }))

it.live("only nodes and trusted proxies can report an address, and only listed routes and nodes are forwarded to", () =>
  Effect.gen(function* () {
    const { ask } = yield* start()
    const headers = { authorization, ...visitor, "synod-forwarded-for": "192.0.2.9 forged" }
    expect(yield* ask("a", "/who", headers)).toBe("200 a serves 127.0.0.1")
    expect(yield* ask("b", "/who?node=a", headers)).toBe("200 a serves 192.0.2.7")
    expect(yield* ask("b", "/who?node=b", headers)).toBe("200 b serves 192.0.2.7")
    expect(yield* ask("b", "/other?node=a", headers)).toBe("200 b serves 192.0.2.7")
    expect(yield* ask("b", "/who?node=a", {})).toMatch(/^401/)
    expect(yield* ask("b", "/who?node=z", headers)).toMatch(/^421 .*forwards to no node/)
    expect(yield* ask("b", "/synod/v1?node=z", upgrade)).toMatch(/^421 .*forwards to no node/)
  }))

it.live("a probe without a token gets the answer of the node that it names, and no address", () =>
  Effect.gen(function* () {
    const { addresses, ask } = yield* start({ routes: ({ url }) => Promise.resolve(new Response(url)) })
    for (const query of ["vote&node=a", "node=a&vote", "node=%61&vote&node=b"]) {
      expect(yield* ask("b", `/ready?${query}`, {})).toBe(`200 http://${addresses.get("a")}/ready?vote`)
    }
    for (const name of ["zz", "", "a%20"]) expect(yield* ask("b", `/ready?node=${name}`, {})).toMatch(/^421/)
    addresses.set("a", yield* tcp((socket) => socket.destroy()))
    expect(yield* ask("b", "/ready?node=a", {})).toMatch(/^502 (?!.*127)/)
  }))

it.live("only so many probes wait for a hung node", () =>
  Effect.gen(function* () {
    const { addresses, ask } = yield* start()
    const held: Array<Socket> = []
    addresses.set("hung", yield* tcp((socket) => held.push(socket)))
    const probes = Array.from({ length: maxForwardedProbes + 1 }, () => ask("b", "/ready?node=hung", {}))
    expect(yield* Effect.raceAll(probes)).toMatch(/^503 .*probes/)
    yield* Effect.promise(() => expect.poll(() => held.length).toBeGreaterThan(0))
    for (const socket of held) socket.destroy()
    yield* Effect.repeat(ask("b", "/ready?node=a", {}), { until: (answer) => answer.startsWith("200 a") })
  }))

it.live("a node without a secret forwards, and believes no reported address", () =>
  Effect.gen(function* () {
    const { addresses, ask } = yield* start({ peers: { addressOf: (node): string | undefined => addresses.get(node) } })
    expect(yield* ask("b", "/who?node=a", { authorization, ...visitor })).toBe("200 a serves 127.0.0.1")
  }))

it.live("a node survives an answer that it cannot pass on, and lets no forwarded page run", () =>
  Effect.gen(function* () {
    const { addresses, ask } = yield* start()
    for (const status of ["099", "200"]) {
      const answer = `HTTP/1.1 ${status} OK\r\ncontent-length: 0\r\nset-cookie: a=b\r\n\r\n`
      addresses.set(status, yield* tcp((socket) => socket.once("data", () => socket.end(answer))))
    }
    expect(yield* ask("b", "/ready?node=099", {})).toMatch(/^502/)
    const { headers } = yield* Effect.promise(() => fetch(`http://${addresses.get("b")}/ready?node=200`))
    expect([headers.get("content-security-policy"), headers.get("set-cookie")]).toEqual(["sandbox", null])
  }))

it.live.each<readonly [string, (socket: Socket) => void]>([
  ["hangs", () => {}],
  ["is closed", (socket) => socket.destroy()],
  ["gets 502", (socket) => socket.end("HTTP/1.1 502 Bad Gateway\r\ncontent-length: 0\r\n\r\n")],
])(
  "a client with a token gets through a balancer at which every second connection %s",
  ([, fail]) =>
    Effect.gen(function* () {
      const { hostname, port } = new URL(`http://${(yield* start()).addresses.get("a")}`)
      let turn = 0
      const front = yield* tcp((socket) => {
        if (turn++ % 2 === 0) socket.pipe(connect(Number(port), hostname).on("error", () => {})).pipe(socket)
        else fail(socket)
      })
      const increment = Effect.flatMap(Counter.client, (counter) => counter.Increment({ by: 1 }))
      expect(yield* Effect.provide(increment, WebSocketClient.layer({ urls: [`http://${front}`], token }))).toBe(1)
    }),
)

it.live("a client whose URL or proxy is wrong learns the cure, and is not told to wait", () =>
  Effect.gen(function* () {
    const { ask } = yield* start()
    const errorOf = (answer: string) =>
      new Unavailable({ problem: refusalOf(parseInt(answer), answer.slice(4)) }).message
    const errors = [yield* ask("b", "/v1", upgrade), yield* ask("b", "/synod/v1", handshake)].map(errorOf)
    expect(errors[0]).toContain("end the client's URL with /synod/")
    expect(errors.join()).not.toContain("try again later")
  }))

it.live("a guest whose proxy drops a part of the upgrade is told so, and reaches no route", () =>
  Effect.gen(function* () {
    const { ask } = yield* start()
    for (const path of ["/synod/v1", "/synod/v1?node=a", "/prefix/synod/v1"]) {
      for (const headers of [handshake, { ...handshake, upgrade: "websocket" }]) {
        expect(yield* ask("b", path, headers)).toMatch(/^426 .*a proxy must forward the header Upgrade/)
      }
    }
  }))

it.live.each(["required", "optional"])("a node forwards while TLS is %s", (mode) =>
  Effect.gen(function* () {
    const issuer = yield* Effect.promise(() => makeAuthority())
    const { certificate, key } = yield* Effect.promise(() => makeIdentity("a.test", issuer))
    const [authority, tls] = [issuer.certificate, { certificate, key, optional: mode === "optional" }]
    const cluster = yield* FakeCluster.make("a", "b")
    const leader = new URL(yield* serve(cluster, NodeId.make("a"), tls.optional ? {} : { tls }))
    const peers = { addressOf: () => leader.host, secret: Redacted.make("the nodes' secret"), authority }
    const urls = [yield* serve(cluster, NodeId.make("b"), { tls, peers })]
    const increment = Effect.flatMap(Counter.client, (counter) => counter.Increment({ by: 1 }))
    expect(yield* Effect.provide(increment, WebSocketClient.layer({ urls, tls: { authority } }))).toBe(1)
  }))

it.live("a client shows no token at an address that has not named its cluster", () =>
  Effect.gen(function* () {
    const { addresses } = yield* start()
    const [transport] = yield* WebSocketClient.transports({ urls: [`http://${addresses.get("a")}`], token })
    const { promise, resolve } = Promise.withResolvers()
    transport?.connect({ opened: resolve, lost: resolve, responded: () => {}, silent: () => {} }, "own")
    expect(yield* Effect.promise(() => promise)).toBe("it is not a node of this cluster")
  }))

it.live("the port lets an EventSource try again after a refusal that will pass", () =>
  Effect.gen(function* () {
    const { ask } = yield* start({ isOpen: () => true }, "not yet")
    expect(yield* ask("a", "/watch", {})).toMatch(/^503/)
    expect(yield* ask("a", "/watch", { accept: "text/event-stream", "last-event-id": "7" }))
      .toBe(`200 retry: 1000\nid: 7\nevent: ended\ndata: {"detail":"not yet"}\n\n`)
  }))

it.effect.each(["proxy.example", "10.0.0.0/33", "10.0.0.0/", ""])(
  `"%s" is refused as a trusted proxy`,
  (range) =>
    Effect.map(
      Effect.flip(Server.check({ node: NodeId.make("a"), listen, trustedProxies: ["::1", range] })),
      ({ message }) => expect(message).toContain(`"${range}" in trustedProxies is not an IP address`),
    ),
)
