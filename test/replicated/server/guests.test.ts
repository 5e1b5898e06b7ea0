/** Callers without the node's token, at a node with an open service. */
import { Socket } from "node:net"
import { Effect, Layer, Result, Stream } from "effect"
import { describe, expect, it } from "vitest"
import * as memory from "../../../src/protocols/log/client/memory.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import { transports } from "../../../src/connect/WebSocketClient.ts"
import { Members, type ReplicaService, ReplicatedClient } from "../../../src/replicated/mod.ts"
import type { Options as ReplicaOptions } from "../../../src/replicated/replica/options.ts"
import { Replica } from "../../../src/replicated/replica/Replica.ts"
import { Allowance, Guests, nameOf } from "../../../src/replicated/server/Guests.ts"
import * as ReplicaServer from "../../../src/replicated/server/ReplicaServer.ts"
import type { Options } from "../../../src/replicated/server/settings.ts"
import { AwaitLeader, type Request, type Response, Watch } from "../../../src/replicated/wire/messages.ts"
import { run } from "../../network/websocket/nodes.ts"
import { other, replicaOn, self } from "../fixture.ts"
import { as, Till } from "../gate/till.ts"
import { ScriptedClient } from "../ScriptedClient.ts"
import { Counter } from "../services.ts"

const token = "correct horse battery staple"

const serve = Effect.fnUntraced(function* (options: Partial<Options> = {}, more: Partial<ReplicaOptions> = {}) {
  const replica = yield* replicaOn(yield* memory.make(self), { services: [{ ...Till, open: true }, Counter], ...more })
  const server = ReplicaServer.make({ node: self, listen: { hostname: "127.0.0.1", port: 0 }, token, ...options })
  return (yield* Effect.provideService(server, Replica, replica)).url
})

/** A WebSocket that sends what the test says, or the reason why it was refused. */
const dial = Effect.fnUntraced(function* (url: string, shown = "") {
  const [transport] = yield* transports({ urls: [url], token: shown })
  let respond: (response: Response) => void = () => {}
  let close: (() => void) | undefined
  yield* Effect.addFinalizer(() => Effect.sync(() => close?.()))
  const request = yield* Effect.callback<(request: Request) => void, string>((resume) => {
    close = transport?.connect({
      opened: (_, send) => resume(Effect.succeed(send)),
      responded: (response) => respond(response),
      silent: () => {},
      lost: (problem) => resume(Effect.fail(`${problem}`)),
    })
  })
  const replica: ReplicaService = {
    connect: (hear) => {
      respond = hear
      return { request, close: () => {} }
    },
  }
  return new ScriptedClient(replica)
})

describe("a guest", () => {
  it("uses an open service through its middleware, and nothing else", () =>
    run(Effect.gen(function* () {
      const context = yield* Layer.build(WebSocketClient.layer({ urls: [yield* serve()] }))
      yield* Effect.gen(function* () {
        const { Pay } = yield* Till.client
        expect(yield* Pay({ amount: 2 }, as("ann"))).toBe("ann paid 2")
        expect(yield* Effect.flip(Pay({ amount: 2 }))).toMatchObject({ _tag: "Denied" })
        expect(yield* Stream.runHead(Till.live.Total(undefined, as("bob")))).toMatchObject({ value: "2, bob" })
        const { call, query, status, watch } = yield* ReplicatedClient
        const closed: ReadonlyArray<Effect.Effect<unknown, unknown, ReplicatedClient>> = [
          call({ service: "Counter", procedure: "Add", payload: null }),
          query({ service: "Missing", procedure: "Get", payload: null }, "stale"),
          Stream.runDrain(watch("Counter", null)),
          Members.list,
        ]
        for (const use of closed) expect(yield* Effect.flip(use)).toMatchObject({ _tag: "TokenRefused" })
        const [node] = yield* status
        expect(node && Result.merge(node.status)).toMatchObject({ problem: expect.stringContaining("node's token") })
      }).pipe(Effect.provide(context))
    })))

  it("is refused with a wrong token, without an open service, and while a node is older", () =>
    run(Effect.gen(function* () {
      expect(yield* Effect.flip(dial(yield* serve(), "wrong"))).toContain("TokenRefused")
      expect(yield* Effect.flip(dial(yield* serve({}, { services: [Till] })))).toContain("TokenRefused")
      const others = Effect.succeed([{ node: other, keptBytes: 0, mostBytes: 0, rules: 1 }])
      expect(yield* Effect.flip(dial(yield* serve({}, { others })))).toContain("older version")
    })))

  it("neither touches the sessions of others, nor uses them up", () =>
    run(Effect.gen(function* () {
      const url = yield* serve({}, { limits: { sessions: 2 } })
      const [guest, member] = [yield* dial(url), yield* dial(url, token)]
      const session = yield* member.open
      expect(yield* guest.close(session)).toMatchObject({ _tag: "NoSession" })
      yield* Effect.replicateEffect(guest.open, 5)
      expect(yield* member.open).not.toBe(session)
      expect(yield* member.close(session)).toMatchObject({ _tag: "Answered" })
    })))

  it("leaves half of the connections to others", () =>
    run(Effect.gen(function* () {
      const url = yield* serve({ limits: { connections: 4 } })
      yield* Effect.replicateEffect(dial(url), 2)
      expect(yield* Effect.flip(dial(url))).toContain("all the connections that they may")
      yield* Effect.flatMap(dial(url, token), (member) => member.open)
    })))

  it("cannot make more requests wait than its share, and others still get theirs", () =>
    run(Effect.gen(function* () {
      const url = yield* serve()
      const [greedy, modest] = [yield* dial(url), yield* dial(url)]
      const waits = Array.from({ length: 3000 }, () => greedy.ask((id) => AwaitLeader({ id, other: self })))
      expect(yield* Effect.raceAll(waits)).toMatchObject({ _tag: "Unavailable", id: 2048 })
      yield* modest.open
      const long = yield* modest.ask((id) => Watch({ id, service: "Till", from: null, topics: "x".repeat(40_000) }))
      expect(long).toMatchObject({ _tag: "Invalid" })
    })))

  it("is named to the routes that are open", () =>
    run(Effect.gen(function* () {
      const url = yield* serve({
        isOpen: (_, { pathname }) => pathname === "/open",
        routes: (_, guest) => Promise.resolve(new globalThis.Response(`${guest}`)),
      })
      const get = (path: string) =>
        Effect.promise(async () => {
          const headers = { authorization: `Bearer ${token}`, connection: "close" }
          return await (await fetch(`${url.replace("ws", "http")}${path}`, { headers })).text()
        })
      expect([yield* get("/open"), yield* get("/closed")]).toEqual([nameOf("127.0.0.1"), "undefined"])
    })))
})

it("guests of one IPv6 network have one name", () => {
  expect(nameOf("2001:db8::1")).toBe(nameOf("2001:db8:0:0:ffff::2"))
  expect(nameOf("2001:db8::1")).not.toBe(nameOf("2001:db8:0:1::1"))
  expect(nameOf("::ffff:10.0.0.1")).not.toBe(nameOf("::ffff:10.0.0.2"))
})

it("guests that hold too much memory lose their connections, the most silent first", () => {
  const dropped: Array<string> = []
  const guests = new Guests(100, ({ address }) => dropped.push(address))
  const hold = (address: string, bytes: number) => guests.hold({ address, socket: new Socket(), isIdle: false }, bytes)
  hold("modest", 1000)
  for (const address of ["first", "second", "third"]) hold(address, 10 * 2 ** 20)
  expect(dropped).toEqual(["first"])
})

it("an allowance keeps the assured amount for each connection", () => {
  const allowance = new Allowance(2, 10)
  expect([allowance.take(10, 0), allowance.take(3, 0), allowance.take(2, 0)]).toEqual([true, false, true])
  allowance.give(10)
  expect(allowance.take(3, 0)).toBe(true)
})
