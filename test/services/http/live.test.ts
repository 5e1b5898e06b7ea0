/** Live queries as server-sent events. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { OpenApi } from "effect/http-api"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, Forbidden, Internal, NeedsToken, ReadOnly, ReplicatedService, Unavailable } from "@synod/synod"
import { retryOfEventSource } from "../../../src/replicated/wire/http.ts"
import { blank } from "../../../src/replicated/wire/problem.ts"
import { isOpen } from "../../../src/services/http/mod.ts"
import { shownTo } from "../../../src/services/http/problems.ts"
import { requestOf, type Served, servedWith } from "./fixture.ts"
import { readerOf } from "./sse.ts"

class Empty extends Schema.TaggedError<Empty>()("Empty", {}) {}
class Stranger extends Schema.TaggedError<Stranger>()("Stranger", { since: Schema.Date }) {}
class Door extends RpcMiddleware.Service<Door>()("Door", { error: Stranger }) {}

const Count = Rpc.make("Count", { payload: { times: Schema.Int }, success: Schema.Int, error: Empty })
  .annotate(ReadOnly, true)

const Shelf = Actor.make("Shelf", {
  key: Schema.Int,
  rpcs: RpcGroup.make(
    Rpc.make("Set", { payload: Schema.Int }),
    Count,
    Rpc.make("live").annotate(ReadOnly, true),
    Rpc.make("Audit").annotate(ReadOnly, true).annotate(NeedsToken, true).annotate(OpenApi.Exclude, true),
    Rpc.make("Hidden").annotate(ReadOnly, true).annotate(Internal, true),
  ).middleware(Door),
})

const shelfFor = (users: ReadonlySet<string | undefined>) =>
  Actor.implement(Shelf, {
    state: Schema.Int,
    initial: 0,
    open: true,
    handlers: {
      Set: (count, shelf) => shelf.set(count),
      Count: ({ times }, { state }) =>
        Effect.flatMap(state, (count) =>
          count === 0 ? new Empty() : count < 0 ? Effect.die("a secret") : Effect.succeed(count * times)),
      live: () =>
        Effect.void,
      Audit: () => Effect.void,
      Hidden: () => Effect.void,
    },
  }).provide(Layer.succeed(
    Door,
    (effect, { headers }) => users.has(headers["x-user"]) ? effect : new Stranger({ since: new Date(0) }),
  ))

const shelf = shelfFor(new Set([undefined]))

const Sign = ReplicatedService.make("Sign", {
  rpcs: RpcGroup.make(
    Rpc.make("Write", { payload: Schema.String }),
    Rpc.make("Read", { success: Schema.String }).annotate(ReadOnly, true),
  ),
  state: Schema.String,
  initial: "",
  handlers: {
    Write: (_, text) => Effect.succeed([text, undefined] as const),
    Read: (text) => Effect.succeed([text, text] as const),
  },
})

const count = `/v1/actors/Shelf/7/Count/live?payload=${encodeURIComponent('{"times":2}')}`

const follow = (handle: Served["handle"], path: string, headers?: Record<string, string>) =>
  Effect.promise(async () => {
    const next = readerOf(await handle(requestOf(`GET ${path}`, undefined, headers)))
    return Effect.promise(next)
  })

it.live("A stream goes on after a handler's error, and ends at a defect, which it does not quote", () =>
  servedWith([shelf], ({ ask, handle }) =>
    Effect.gen(function* () {
      const next = yield* follow(handle, count)
      expect(yield* next).toMatchObject(["failure", { status: 409, error: { _tag: "Empty" } }])
      yield* ask("POST /v1/actors/Shelf/8/Set", 5)
      yield* ask("POST /v1/actors/Shelf/7/Set", 3)
      expect(yield* next).toEqual(["answer", 6])
      yield* ask("POST /v1/actors/Shelf/7/Set", -1)
      expect(yield* next).toMatchObject(["ended", { status: 500, detail: "Shelf.Count died: the log says why" }])
      expect(yield* next).toBeUndefined()
    })))

it.live("Middleware refuses a stream by its status, and ends one whose caller it no longer lets in", () => {
  const users = new Set([undefined, "ada"])
  return servedWith([shelfFor(users)], ({ ask, handle }) =>
    Effect.gen(function* () {
      const denial = { status: 403, error: { _tag: "Stranger" } }
      expect(yield* ask(`GET ${count}`, undefined, { "x-user": "eve" })).toMatchObject({ status: 403, body: denial })
      yield* ask("POST /v1/actors/Shelf/7/Set", 1)
      const next = yield* follow(handle, count, { "x-user": "ada" })
      expect(yield* next).toEqual(["answer", 2])
      users.delete("ada")
      yield* ask("POST /v1/actors/Shelf/7/Set", 2)
      expect(yield* next).toMatchObject(["ended", denial])
      expect(yield* next).toBeUndefined()
    }))
})

class Gate extends RpcMiddleware.Service<Gate>()("Gate", { error: Forbidden }) {}

const Safe = Actor.make("Safe", {
  rpcs: RpcGroup.make(Rpc.make("Lock"), Rpc.make("Peek").annotate(ReadOnly, true)).middleware(Gate),
})

const safe = Actor.implement(Safe, {
  mayReach: (self) => Effect.map(self.exists, (isLocked) => !isLocked),
  handlers: { Lock: (_, self) => self.set({}), Peek: () => Effect.void },
}).provide(Layer.succeed(Gate, (request) => request))

it.live("An actor's mayReach ends and refuses a stream as middleware does", () =>
  servedWith([safe], ({ ask, handle }) =>
    Effect.gen(function* () {
      const next = yield* follow(handle, "/v1/actors/Safe/Peek/live")
      expect(yield* next).toEqual(["answer", null])
      yield* ask("POST /v1/actors/Safe/Lock")
      expect(yield* next).toMatchObject(["ended", { status: 403, error: { _tag: "Forbidden" } }])
      expect((yield* ask("GET /v1/actors/Safe/Peek/live")).status).toBe(403)
    })))

it.live("For a reader that has paused, the node keeps a few answers and the latest", () =>
  servedWith([Sign], ({ ask, handle }) =>
    Effect.gen(function* () {
      const [slow, quick] = yield* Effect.replicateEffect(follow(handle, "/v1/services/Sign/Read/live"), 2)
      expect(yield* quick!).toEqual(["answer", ""])
      for (let at = 1; at <= 20; at++) {
        yield* ask("POST /v1/services/Sign/Write", JSON.stringify(`line\n${at}`))
        expect(yield* quick!).toEqual(["answer", `line\n${at}`])
      }
      let older = 0
      while ((yield* slow!)?.[1] !== "line\n20") older++
      expect(older).toBeLessThan(8)
    })))

it.live("A wrong request gets a problem that names its fault", () =>
  servedWith([shelf, Sign], ({ ask, handle }) =>
    Effect.gen(function* () {
      const cases = [
        ["GET /v1/actors/Shelf/7/Set/live", 400, "only a ReadOnly procedure"],
        ["GET /v1/actors/Shelf/7/Count/live", 400, "does not match its Schema"],
        ["GET /v1/actors/Shelf/7/Count/live?payload={", 400, '"payload" is not JSON'],
        ["GET /v1/actors/Shelf/7/Count/live?times=2", 400, 'no parameter "times"'],
        [`GET ${count}&payload=1`, 400, "only once"],
        ["GET /v1/actors/Shelf/07/Count/live", 400, "without padding"],
        ["GET /v1/actors/Shelf/7/Hidden/live", 404, "no procedure"],
        ["GET /v1/services/Sign/Read/live?payload=1", 400, "takes no payload"],
        ["POST /v1/services/Sign/Read/live", 405, "only GET"],
        ["GET /v1/actors/Shelf/7/live", 405, "add /live"],
      ] as const
      for (const [what, status, words] of cases) {
        expect(yield* ask(what), what).toMatchObject({ status, body: { detail: expect.stringContaining(words) } })
      }
      expect(yield* yield* follow(handle, "/v1/actors/Shelf/7/live/live")).toEqual(["answer", null])
    })))

it("A guest may follow what it may read", () => {
  const paths = [
    "actors/Shelf/7/Count",
    "services/Shelf/Count",
    "actors/Shelf/7/Audit",
    "services/Shelf/Audit",
    "services/Sign/Read",
  ]
  expect(paths.map((path) => isOpen([shelf, Sign], `/v1/${path}/live`))).toEqual([true, true, false, false, false])
})

const Spot = Actor.implement(
  Actor.make("Spot", {
    key: Schema.Struct({
      name: Schema.String,
      row: Schema.Int.check(Schema.isGreaterThan(0)).annotate({ identifier: "Row" }),
      depth: Schema.Number,
      floor: Schema.Literals([1, 2]),
      isBox: Schema.Boolean,
    }),
    rpcs: RpcGroup.make(Rpc.make("Take")),
  }),
  { handlers: { Take: () => Effect.void } },
)

it.live("/openapi.json describes keys, errors and streams as the routes take them", () =>
  servedWith([shelf, Spot], ({ ask }) =>
    Effect.map(ask("GET /openapi.json"), ({ body }) => {
      const { components, paths } = Object(body)
      const take = paths["/v1/actors/Spot/{name}/{row}/{depth}/{floor}/{isBox}/Take"].post
      expect(take.parameters.slice(0, 5).map(Object).map(({ schema }: { schema: unknown }) => schema)).toEqual([
        { type: "string" },
        { type: "integer", exclusiveMinimum: 0, maximum: Number.MAX_SAFE_INTEGER },
        { type: "number" },
        { type: "number", enum: [1, 2] },
        { type: "boolean" },
      ])
      expect(take.responses).toHaveProperty("404")
      const { parameters, responses } = paths["/v1/actors/Shelf/{key}/Count/live"].get
      expect(parameters).toMatchObject([
        { name: "key", schema: { type: "integer" } },
        { name: "payload", required: true, content: { "application/json": { schema: { required: ["times"] } } } },
      ])
      const event = (name: string, contentSchema: object) => ({
        properties: { event: { enum: [name] }, data: { type: "string", contentSchema } },
      })
      expect(responses[200].content["text/event-stream"].schema.anyOf).toMatchObject([
        event("answer", { type: "integer" }),
        event("failure", { properties: { status: { enum: [409] } } }),
        event("ended", { type: "object" }),
      ])
      expect(responses[403]).toEqual(paths["/v1/actors/Shelf/{key}/Count"].post.responses[403])
      expect(Object.keys(components.schemas).filter((name) => name.startsWith("Stranger"))).toHaveLength(1)
      expect(JSON.stringify(Object.keys(paths))).not.toMatch(/Audit|Hidden|Set\/live/)
    })))

it("A guest learns no address from an outage, and an EventSource gets a whole problem", () => {
  const error = new Unavailable({ problem: "ws://10.0.0.2:7200: connect ECONNREFUSED" })
  expect([{}, { guest: "visitor" }].map((access) => shownTo(access, error).message.includes("10.0.0.2")))
    .toEqual([true, false])
  const request = { headers: { accept: "text/event-stream" }, url: count }
  expect(retryOfEventSource(request, blank(503, "not yet"))?.text).toMatch(/event: ended\ndata: .*"status":503/)
})

it("a guest learns the code of a refusal that has outlasted its call, but no address", () => {
  const error = new Unavailable({ problem: "ws://10.0.0.2: partition 1 has no actors yet", code: "CannotServe" })
  expect(shownTo({ guest: "visitor" }, error)).toMatchObject({
    code: "CannotServe",
    problem: expect.not.stringContaining("10.0.0.2"),
  })
})
