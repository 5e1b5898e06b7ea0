/** How a client protects its token on connections without TLS. */
import { expect, it } from "vitest"
import { Effect, Redacted, type Scope } from "effect"
import { connect, createServer, type Server } from "node:net"
import { createServer as createTlsServer } from "node:tls"
import { NodeId } from "../../../src/model/NodeId.ts"
import { leavesMachine, withoutSecrets } from "../../../src/connect/sockets/inClear.ts"
import { ReplicatedClient } from "../../../src/replicated/client/ReplicatedClient.ts"
import * as WebSocketClient from "../../../src/connect/WebSocketClient.ts"
import { makeAuthority, makeIdentity } from "../../network/websocket/certificates.ts"
import { node, run } from "../../network/websocket/nodes.ts"
import { serve } from "../server/fixture.ts"
import { Counter } from "./counter.ts"
import { FakeCluster } from "./FakeCluster.ts"

const secret = "correct horse battery staple"

/** Starts a server on loopback and returns its port. */
const listening = (server: Server): Effect.Effect<number, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.callback<number>((resume) => {
      server.listen(0, "127.0.0.1", () => {
        const address = server.address()
        resume(Effect.succeed(typeof address === "object" && address !== null ? address.port : 0))
      })
    }),
    () => Effect.sync(() => server.close()),
  )

/** Forwards connections to a port, and records what clients send. */
const overheard = Effect.fnUntraced(function* (port: number) {
  const said: Array<string> = []
  const proxy = createServer((client) => {
    const server = connect(port, "127.0.0.1")
    client.on("data", (bytes) => said.push(bytes.toString("latin1")))
    client.on("error", () => server.destroy())
    server.on("error", () => client.destroy())
    client.pipe(server).pipe(client)
  })
  return { said, port: yield* listening(proxy) }
})

/** Calls a node with the token, through a URL without TLS. */
const increment = (url: string) =>
  Effect.flatMap(Counter.client, ({ Increment }) => Increment({ by: 1 })).pipe(
    Effect.provide(WebSocketClient.layer({ urls: [url], token: Redacted.make(secret), timeout: "5 seconds" })),
  )

it("a client never sends its token in clear to a node that uses TLS, whatever the node answers", () =>
  run(Effect.gen(function* () {
    const authority = yield* Effect.promise(makeAuthority)
    const { certificate: cert, key } = yield* Effect.promise(() => makeIdentity("localhost", authority))
    const tls = createTlsServer({ cert, key })
    tls.on("tlsClientError", () => {})
    // On a TLS port, nginx and Go's server answer plain HTTP with an error. Others redirect the client there.
    const answering = (status: string) =>
      createServer((socket) => {
        socket.on("error", () => {})
        socket.once("data", () => socket.end(`HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n`))
      })
    const servers = [tls, answering("400 Bad Request"), answering("301 Moved Permanently")]
    const tryOut = Effect.fnUntraced(function* (server: Server) {
      const { port, said } = yield* overheard(yield* listening(server))
      const { problem } = yield* Effect.flip(Effect.mapError(increment(`http://127.0.0.1:${port}`), (error) => {
        if (error._tag !== "Unavailable") throw error
        return error
      }))
      expect(problem).toContain("write its URL with https: or wss:")
      expect(said.join("")).toMatch(/^GET \/health HTTP/)
      expect(said.join("")).not.toContain(secret)
    })
    yield* Effect.forEach(servers, tryOut, { concurrency: "unbounded" })
  })))

it("a client sends its token without TLS only after the node has answered without TLS", () =>
  run(Effect.gen(function* () {
    const cluster = yield* FakeCluster.make("a")
    const url = yield* serve(cluster, NodeId.make("a"), { token: Redacted.make(secret) })
    const { port, said } = yield* overheard(Number(new URL(url).port))
    expect(yield* increment(`ws://127.0.0.1:${port}`)).toBe(1)
    const [first, ...others] = said
    expect(first).toMatch(/^GET \/health HTTP/)
    expect(first).not.toContain(secret)
    expect(others.join("")).toContain(`Bearer ${secret}`)
  })))

it("a client and a server take tokens and keys as plain text too", () =>
  run(Effect.gen(function* () {
    const [cluster, a] = [yield* FakeCluster.make("a"), NodeId.make("a")]
    expect((yield* Effect.flip(serve(cluster, a, { token: "" }))).message).toContain("the token is empty")
    const { certificate, key } = yield* Effect.promise(async () => makeIdentity("localhost", await makeAuthority()))
    const url = yield* serve(cluster, a, { token: secret, operatorToken: `${secret}!` })
    yield* serve(cluster, a, { tls: { certificate, key } })
    const client = WebSocketClient.layer({ urls: [url], token: secret, tls: { certificate, key } })
    expect(yield* Effect.provide(Effect.flatMap(Counter.client, ({ Increment }) => Increment({ by: 1 })), client)).toBe(
      1,
    )
  })))

it.each(["with", "without"])(
  "a client %s a token says that it was given a port for peers",
  (has) =>
    run(Effect.gen(function* () {
      const { url } = yield* node("a")
      const [found] = yield* Effect.provide(
        Effect.flatMap(ReplicatedClient, ({ status }) => status),
        WebSocketClient.layer({ urls: [url], ...has === "with" && { token: Redacted.make(secret) } }),
      )
      expect(found?.status).toMatchObject({
        failure: { problem: expect.stringMatching(/it is a port for peers: give the node's port for clients$/) },
      })
    })),
)

it("a connection leaves the machine only if it leads to another one", () => {
  const local = ["127.0.0.1", "127.0.1.1", "::1", "::ffff:127.0.0.1"]
  for (const remoteAddress of local) expect(leavesMachine({ localAddress: "127.0.0.9", remoteAddress })).toBe(false)
  expect(leavesMachine({ localAddress: "10.0.0.1", remoteAddress: "10.0.0.1" })).toBe(false)
  expect(leavesMachine({ localAddress: "10.0.0.1", remoteAddress: "10.0.0.2" })).toBe(true)
  expect(leavesMachine({ localAddress: "fd00::1", remoteAddress: "fd00::2" })).toBe(true)
})

it("a client never shows the password in a URL, valid or not", async () => {
  expect(withoutSecrets("https://ada:sesame@node:7200/a@b")).toBe("https://node:7200/a@b")
  expect(withoutSecrets("ada:sesame@node")).toBe("node")
  expect(withoutSecrets("http://node:7200")).toBe("http://node:7200")
  const status = Effect.flatMap(ReplicatedClient, ({ status }) => status)
  const [node] = await run(
    Effect.provide(status, WebSocketClient.layer({ urls: ["http://ada:sesame@127.0.0.1:1"], timeout: "5 seconds" })),
  )
  expect(node?.address).toBe("http://127.0.0.1:1")
  expect(`${node?.status}`).not.toContain("sesame")
})
