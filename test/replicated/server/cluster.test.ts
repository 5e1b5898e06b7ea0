/** The header `Synod-Cluster`, in answers and in requests. */
import { connect } from "node:net"
import { expect, it } from "vitest"
import { Effect, Redacted } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Replica } from "../../../src/replicated/replica/Replica.ts"
import * as ReplicaServer from "../../../src/replicated/server/ReplicaServer.ts"
import { run } from "../../network/websocket/nodes.ts"
import { FakeCluster } from "../client/FakeCluster.ts"

const node = NodeId.make("a")
const token = "Authorization: Bearer correct horse battery staple"
const upgrade = ["Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13"]
const key = "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="

/** Serves a node of the cluster with this id. Returns a function that sends a request, and gives the head of its answer. */
const askerOf = Effect.fnUntraced(function* (id: string | null) {
  const replica = (yield* FakeCluster.make("a")).replica(node)
  const identity = () => ({ name: "payments", id, ancestors: [] })
  const { url } = yield* ReplicaServer.make({
    node,
    listen: { hostname: "127.0.0.1", port: 0 },
    token: Redacted.make("correct horse battery staple"),
    origins: ["https://console.example"],
    routes: () => Promise.resolve(new Response("data")),
  }).pipe(Effect.provideService(Replica, { ...replica, identity, failure: Effect.never }))
  return (start: string, ...headers: ReadonlyArray<string>) =>
    Effect.callback<string>((resume) => {
      const socket = connect(Number(new URL(url).port), "127.0.0.1")
      socket.write([`${start} HTTP/1.1`, "Host: localhost", ...headers, "", ""].join("\r\n"))
      socket.once("data", (bytes) => {
        socket.destroy()
        resume(Effect.succeed(bytes.toString()))
      })
    })
})

it("every answer of a node names its cluster", () =>
  run(Effect.gen(function* () {
    const ask = yield* askerOf("7e57")
    const answers = {
      200: ask("GET /v1/kv", token),
      401: ask("GET /v1/kv"),
      417: ask("GET /v1/kv", "Expect: more"),
      400: ask("GET /v1/kv", "not a header"),
      101: ask("GET /synod/v1", token, ...upgrade, key),
    }
    for (const [status, answer] of Object.entries(answers)) {
      expect(yield* answer).toMatch(new RegExp(`^HTTP/1.1 ${status} .*\r\nsynod-cluster: 7e57\r\n`, "s"))
    }
    expect(yield* ask("GET /v1/kv", token, "Origin: https://console.example"))
      .toMatch(/access-control-expose-headers: .*synod-cluster/)
  })))

it("a node refuses a request for another cluster, whatever its token", () =>
  run(Effect.gen(function* () {
    const ask = yield* askerOf("7e57")
    expect(yield* ask("GET /v1/kv", token, "Synod-Cluster: 7e57")).toMatch(/^HTTP\/1.1 200/)
    const other = "Synod-Cluster: 07e4"
    expect(yield* ask("GET /v1/kv", token, other)).toMatch(/^HTTP\/1.1 421/)
    expect(yield* ask("GET /v1/kv", "Authorization: Bearer theirs", other)).toMatch(/^HTTP\/1.1 421/)
    expect(yield* ask("GET /synod/v1", token, other, ...upgrade, key)).toMatch(/^HTTP\/1.1 421/)
  })))

it("a node that does not know its cluster's id names none, and serves no request that names one", () =>
  run(Effect.gen(function* () {
    const ask = yield* askerOf(null)
    expect(yield* ask("GET /v1/kv", token)).toMatch(/^HTTP\/1.1 200(?!.*synod-cluster)/s)
    expect(yield* ask("GET /v1/kv", token, "Synod-Cluster: 7e57")).toMatch(/^HTTP\/1.1 503/)
  })))
