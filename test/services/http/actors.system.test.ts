/** Actors by HTTP, and what their guests can reach by any route. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem, Layer, References, Schema, Stream } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import {
  Actor,
  Internal,
  NeedsToken,
  ReadOnly,
  ReplicatedClient,
  ReplicatedService,
  WebSocketClient,
} from "@synod/synod"
import { CounterServer } from "../../../examples/actors/counter.ts"
import * as Admin from "../../../src/actors/admin.ts"
import { maxLaneLength } from "../../../src/actors/limits.ts"
import { directRoutes } from "../../../src/services/http/direct.ts"
import { freePorts } from "../../cli/program.ts"
import { deployed } from "../../serve/fixture.ts"
import { alone, requestOf, servedWith } from "./fixture.ts"

class Taken extends Schema.TaggedError<Taken>()("Taken", {}) {}

const Who = Rpc.make("Who", { success: Schema.Json }).annotate(ReadOnly, true)

const seat = Actor.implement(
  Actor.make("Seat", {
    key: Schema.Struct({ hall: Schema.String, row: Schema.Int, isBox: Schema.Boolean }),
    rpcs: RpcGroup.make(Who, Rpc.make("Take", { error: Taken }), Rpc.make("Free").annotate(Internal, true)),
  }),
  {
    handlers: { Who: (_, { key }) => Effect.succeed(key), Take: () => new Taken(), Free: () => Effect.void },
  },
)

const only = Actor.implement(Actor.make("Only", { rpcs: RpcGroup.make(Who) }), {
  handlers: { Who: (_, { key }) => Effect.succeed([key]) },
})

const Plain = ReplicatedService.make("Plain", {
  rpcs: RpcGroup.make(
    Rpc.make("Shown"),
    Rpc.make("Hidden").annotate(Internal, true),
    Rpc.make("Staff").annotate(NeedsToken, true),
  ),
  state: Schema.Null,
  initial: null,
  handlers: {
    Shown: () => Effect.succeed([null, undefined] as const),
    Hidden: () => Effect.succeed([null, undefined] as const),
    Staff: () => Effect.succeed([null, undefined] as const),
  },
})

const services = [CounterServer, seat, only, Plain]

const by = (by: unknown) => JSON.stringify({ by })
const problem = (detail: string) => expect.objectContaining({ detail: expect.stringContaining(detail) })
const texts = ["a/b", "100%", "%2F", "a.b", "...", "Zoë 🎭", "a+b;c?d#e", "__proto__", "\\"]

type Case = readonly [path: string, body: string, status: number, answer: unknown, headers?: Record<string, string>]

const once = { "idempotency-key": "k" }

/** Requests for which there is a direct route. */
const plain: ReadonlyArray<Case> = [
  ["Counter/a/Add", by(2), 200, 2],
  ["Counter/%61/Add", by(3), 200, 5],
  ["Counter/b/Add", by(1), 200, 1, once],
  ["Counter/b/Add", by(1), 200, 1, once],
  ["Counter/b/Add", by(1), 200, 2, { "content-type": "application/x-www-form-urlencoded" }],
  ["Counter/b/Add", by(1), 415, problem("application/json"), { "content-type": "text/plain" }],
  ["Counter/c/Add", by(1), 422, problem("key"), once],
  ["Counter/a/Add", by("x"), 400, problem(`the payload does not match its Schema: Expected number\n  at ["by"]`)],
  ["Only/Who", "", 200, [null]],
  ["Only/Who", by(1), 400, problem("takes no payload")],
  ["Seat/a/1/true/Take", "", 409, expect.objectContaining({ type: "urn:synod:problem:Seat:Taken" })],
  ["Seat/a/0.5/true/Who", "", 400, problem(`the key does not match its Schema: Expected an integer\n  at ["row"]`)],
  ...texts.map((hall): Case => [`Seat/${encodeURIComponent(hall)}/-7/false/Who`, "", 200, {
    hall,
    row: -7,
    isBox: false,
  }]),
]

/** Requests that only the router answers. */
const others: ReadonlyArray<Case> = [
  ...["01", "1.0", "1e0", "0x1", "%201", "-0", "NaN", "Infinity"].map((
    row,
  ): Case => [`Seat/a/${row}/true/Who`, "", 400, problem(`the field "row" of the key cannot be`)]),
  ["Seat/a/1/1/Who", "", 400, problem("write true or false")],
  ["Seat/a/b/1/true/Who", "", 404, problem("/v1/actors/Seat/{hall}/{row}/{isBox}/PROCEDURE")],
  ["Only/a/Who", "", 404, problem("Only has no key")],
  ["Seat/a/1/true/Free", "", 404, expect.objectContaining({ detail: `there is no procedure "Free": use Who, Take` })],
  ["Only/_messages", "", 404, expect.objectContaining({ detail: `there is no procedure "_messages": use Who` })],
  ["Plain/Shown", "", 404, problem(`no type of actor "Plain": use Counter, Seat, Only`)],
  ["Counter//Add", by(1), 404, problem("/v1/services/TYPE/PROCEDURE")],
  ["Counter/./Add", by(1), 404, problem("/v1/services/TYPE/PROCEDURE")],
  ["Counter/%2e%2E/Add", by(1), 404, problem("no type of actor")],
  ["Counter/a;b/Add", by(1), 404, problem("%3B")],
  ["Counter/100%/Add", by(1), 404, problem("%25")],
  ["Counter/%E9/Add", by(1), 400, problem("not UTF-8")],
  ["Counter/a\\b/Add", by(1), 404, problem("%2F")],
  ["Counter/a/Add?by=1", "", 400, problem("no parameter")],
]

it.live("the path names the actor, and the body is the payload of its handler", () =>
  servedWith(services, ({ ask }) =>
    Effect.gen(function* () {
      for (const [path, body, status, answer, headers] of [...plain, ...others]) {
        const got = yield* ask(`POST /v1/actors/${path}`, body, headers)
        expect([path, got.status, got.body]).toEqual([path, status, answer])
      }
      expect((yield* ask("GET /v1/actors/Only/Who")).status).toBe(405)
      expect((yield* ask("POST /v1/services/Counter/Add", { key: "", payload: { by: 4 } })).body).toBe(4)
      expect((yield* ask("POST /v1/services/Only/Who", { key: null, payload: null })).body).toEqual([null])
      expect((yield* ask("POST /v1/services/Plain/Hidden")).body).toEqual(problem("use Shown, Staff"))
    })))

it.live("a key that is no finite number is the caller's fault on the path of the service too", () => {
  const gauge = Actor.implement(Actor.make("Gauge", { key: Schema.Number, rpcs: RpcGroup.make(Who) }), {
    handlers: { Who: (_, self) => Effect.as(self.state, self.key) },
  })
  return servedWith([gauge], ({ ask }) =>
    Effect.gen(function* () {
      for (const key of ['"NaN"', '"Infinity"', '"-Infinity"', "1e999"]) {
        const got = yield* ask("POST /v1/services/Gauge/Who", `{"key":${key},"payload":null}`)
        expect([key, got.status, got.body]).toEqual([key, 400, problem("use a finite number")])
      }
      expect((yield* ask("POST /v1/services/Gauge/Who", { key: 0.5, payload: null })).body).toBe(0.5)
    }))
})

it.live("a call that sends to a full lane gets 429 and Retry-After, and other actors can still send", () => {
  const Sender = Actor.make("Sender", {
    key: Schema.String,
    rpcs: RpcGroup.make(Rpc.make("Send", { payload: { count: Schema.Int } }), Rpc.make("Jam")),
  })
  const sender = Actor.implement(Sender, {
    handlers: {
      Send: ({ count }, { key }) => Effect.replicateEffect(Sender.send(key).Jam(), count, { discard: true }),
      Jam: () => Effect.die("a bug"),
    },
  })
  return servedWith([sender], ({ ask, handle }) =>
    Effect.gen(function* () {
      expect((yield* ask("POST /v1/actors/Sender/ann/Send", { count: maxLaneLength })).status).toBe(204)
      const refusal = yield* Effect.promise(() => handle(requestOf("POST /v1/actors/Sender/ann/Send", { count: 1 })))
      expect([refusal.status, refusal.headers.get("retry-after")]).toEqual([429, "1"])
      expect(yield* Effect.promise(() => refusal.json()))
        .toMatchObject({ type: "urn:synod:problem:NoRoom", error: { code: "NoRoom" } })
      expect((yield* ask("POST /v1/actors/Sender/bob/Send", { count: 1 })).status).toBe(204)
    }))
})

it.live("a direct route gives the same answers, and leaves all doubtful paths to the router", () =>
  Effect.gen(function* () {
    const find = directRoutes(services, { client: yield* ReplicatedClient, versions: {} }, () => ({}))
    for (const [path, text, status, answer, more] of plain) {
      const [body, headers] = [new TextEncoder().encode(text), { "content-type": "application/json", ...more }]
      const got = yield* find("POST", `/v1/actors/${path}`)!({ body, headers, guest: undefined })
      expect([path, got.status, JSON.parse(got.text)]).toEqual([path, status, answer])
    }
    expect(others.filter(([path]) => find("POST", `/v1/actors/${path}`) !== undefined)).toEqual([])
    expect(find("POST", "/v1/services/Plain/Hidden")).toBeUndefined()
  }).pipe(Effect.provide(alone(services))))

it.live("/openapi.json describes actors by their paths, and omits what no client can call", () =>
  servedWith(services, ({ ask }) =>
    Effect.map(ask("GET /openapi.json"), ({ body }) => {
      const { paths } = Object(body)
      expect(Object.keys(paths).filter((path) => /^\/v1\/(actors|services)/.test(path))).toEqual([
        "/v1/actors/Counter/{key}/Add",
        "/v1/actors/Seat/{hall}/{row}/{isBox}/Who",
        "/v1/actors/Seat/{hall}/{row}/{isBox}/Who/live",
        "/v1/actors/Seat/{hall}/{row}/{isBox}/Take",
        "/v1/actors/Only/Who",
        "/v1/actors/Only/Who/live",
        "/v1/services/Plain/Shown",
        "/v1/services/Plain/Staff",
      ])
      const { parameters, requestBody, responses } = paths["/v1/actors/Counter/{key}/Add"].post
      expect(parameters).toMatchObject([{ name: "key", in: "path" }, { name: "Idempotency-Key" }])
      expect(requestBody.content["application/json"].schema.required).toEqual(["by"])
      expect(JSON.stringify(responses[500])).toContain("The handler or its middleware died")
      expect(paths["/v1/actors/Only/Who"].post).not.toHaveProperty("requestBody")
      expect(paths["/v1/services/Plain/Shown"].post.security).toEqual([{ token: [] }, {}])
      expect(paths["/v1/services/Plain/Staff"].post.security).toEqual([{ token: [] }])
    })))

class Stranger extends Schema.TaggedError<Stranger>()("Stranger", {}) {}
class Door extends RpcMiddleware.Service<Door>()("Door", { error: Stranger }) {}

const Shop = Actor.make("Shop", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Enter", { success: Schema.Int }),
    Rpc.make("Restock", { success: Schema.Int }).annotate(Internal, true),
    Rpc.make("Close", { success: Schema.Int }).annotate(NeedsToken, true),
  ).middleware(Door),
})

const count = (_: void, shop: Actor.Own<string, number, never>) => shop.update((calls) => calls + 1)

const shop = Actor.implement(Shop, {
  state: Schema.Int,
  initial: 0,
  open: true,
  handlers: { Enter: count, Restock: count, Close: count },
}).provide(Layer.succeed(Door, (effect, { headers }) => "x-stranger" in headers ? new Stranger() : effect))

const token = "a token that is long enough"

const entry = ['"a"', "timer", "t", 0]

/** What a guest must not reach, with payloads that match. */
const closed = {
  Restock: { key: "a", payload: null },
  Close: { key: "a", payload: null },
  _list: { limit: 1 },
  _messages: { limit: 1, onlyFaulty: false },
  _retry: { entry },
  _discard: { entry },
  _isRunning: { entry, id: "a" },
  _finish: { entry, id: "a", result: "null", error: null },
  "~rows.List": { table: "Shop.actors" },
  "~rows.Delete": { table: "Shop.actors", key: "a" },
  "~rows.State": null,
}

const byHttp = async (port: number) => {
  const send = async (what: string, headers: Record<string, string> = {}, body?: unknown) => {
    const [method = "", path] = what.split(" ")
    const response = await fetch(`http://127.0.0.1:${port}/v1/${path}`, {
      method,
      headers: { "content-type": "application/json", ...headers },
      ...body !== undefined && { body: JSON.stringify(body) },
    })
    const json = await response.json()
    return response.ok ? json : `${response.status}`
  }
  expect(await send("POST actors/Shop/a/Enter")).toBe(1)
  expect(await send("POST actors/Shop/a/Enter", { "x-stranger": "yes" })).toBe("403")
  const form = { origin: "https://other.example", "content-type": "application/x-www-form-urlencoded" }
  expect(await send("POST actors/Shop/a/Enter", form, {})).toBe("403")
  for (const [procedure, payload] of Object.entries(closed)) {
    const status = /^(_|Close)/.test(procedure) ? "401" : "404"
    expect(await send(`POST actors/Shop/a/${procedure}`), procedure).toBe(status)
    expect(await send(`POST services/Shop/${procedure}`, {}, payload), procedure).toBe(status)
  }
  expect(await send("GET services/Shop/watch")).toBe("404")
  expect(await send("GET tables/Shop.actors/rows")).toBe("401")
  expect(await send("POST actors/Counter/a/Add", {}, { by: 1 })).toBe("401")
  expect(await send("POST actors/Shop/a/Close", { authorization: `Bearer ${token}` })).toBe(2)
}

const byWebSocket = Effect.gen(function* () {
  const client = yield* ReplicatedClient
  const refusal = /is internal|needs the node's token|has no procedure/
  for (const [procedure, payload] of Object.entries(closed)) {
    const asked = { service: "Shop", procedure, payload }
    expect((yield* Effect.flip(client.call(asked))).message).toMatch(refusal)
    expect((yield* Effect.flip(client.query(asked, "linearizable"))).message).toMatch(refusal)
  }
  const live = Admin.contractOf("Shop").live._list({ limit: 1 })
  expect(yield* Effect.flip(Stream.runHead(live))).toHaveProperty("message", expect.stringMatching(refusal))
  const watch = client.watch("Shop", 0, { progress: true })
  expect((yield* Effect.flip(Stream.runHead(watch)))._tag).toBe("Rejected")
  // No refused call has reached a handler.
  expect(yield* (yield* Shop.client)("a").Enter()).toBe(3)
})

it.live("a guest of an open actor reaches only the procedures that are meant for clients", () =>
  Effect.gen(function* () {
    const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
    const port = freePorts()
    const settings = { node: "a", members: `a=127.0.0.1:0:${port}`, secret: token, token, directory, disk: "new" }
    yield* Layer.build(deployed(settings, { services: [shop, CounterServer] }))
    yield* Effect.promise(() => byHttp(port))
    yield* Effect.provide(byWebSocket, WebSocketClient.layer({ urls: [`ws://127.0.0.1:${port}`] }))
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"), Effect.provide(NodeFileSystem.layer)))
