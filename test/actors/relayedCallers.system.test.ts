/** A type without `provided` passes on the callers of types that have different Schemas under one key. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import * as Admin from "../../src/actors/admin.ts"

class Caller extends Context.Service<Caller, object>()("Caller") {}
class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth") {}

const seen: Record<string, unknown> = {}
const Hub = Actor.make("Hub", { key: Schema.String, rpcs: RpcGroup.make(Rpc.make("In"), Rpc.make("Later")) })
const hub = Actor.implement(Hub, {
  handlers: {
    In: (_, self) => self.timer("later", { after: 100 }).Later(),
    Later: (_, { key }) =>
      Effect.map(Effect.context<never>(), (all) => void (seen[key] = Context.getOrUndefined(all, Caller))),
  },
})

const callers = { Guest: { name: "bob" }, Team: { name: "ann", tenant: "acme" }, Robot: { serial: "7" } }

const fronts = Object.entries(callers).map(([name, caller]) => {
  const Front = Actor.make(name, { key: Schema.String, rpcs: RpcGroup.make(Rpc.make("Go")).middleware(Auth) })
  const server = Actor.implement(Front, {
    uses: [Hub],
    provided: { Caller: Schema.Struct(Object.fromEntries(Object.keys(caller).map((key) => [key, Schema.String]))) },
    handlers: { Go: () => Hub.send(name).In() },
  }).provide(Layer.succeed(Auth, (call) => Effect.provideService(call, Caller, caller)))
  return { server, go: Effect.flatMap(Front.client, (at) => at("one").Go()) }
})

it.effect("each timer gets its whole caller", () =>
  Effect.gen(function* () {
    for (const { go } of fronts) yield* go
    yield* Effect.sleep("1 second")
    expect(seen).toEqual(callers)
  }).pipe(Effect.provide(TestCluster.layer({ services: [...fronts.map(({ server }) => server), hub] }))))

const Book = Actor.make("Book", { rpcs: RpcGroup.make(Rpc.make("Post")) })
const book = Actor.implement(Book, {
  provided: { Caller: Schema.Struct({ name: Schema.String, tenant: Schema.String }) },
  handlers: {
    Post: () => Effect.map(Effect.context<never>(), (all) => void ({ ...Context.getUnsafe(all, Caller) })),
  },
})

const Narrow = Actor.make("Narrow", { rpcs: RpcGroup.make(Rpc.make("Go")).middleware(Auth) })
const narrow = Actor.implement(Narrow, {
  uses: [Book],
  provided: { Caller: Schema.Struct({ name: Schema.String }) },
  handlers: { Go: () => Book.send().Post() },
}).provide(Layer.succeed(Auth, (call) => Effect.provideService(call, Caller, callers.Team)))

it.effect("a handler is stuck if it reads a field that its own type requires, and its sender's has left out", () =>
  Effect.gen(function* () {
    yield* (yield* Narrow.client)().Go()
    const { _messages } = yield* Admin.contractOf("Narrow").client
    const { rows } = yield* Effect.delay(_messages({ limit: 10, onlyFaulty: true }), 100)
    expect(rows.map(({ fault }) => fault?.error)).toEqual([expect.stringContaining("it has read Caller.tenant")])
  }).pipe(Effect.provide(TestCluster.layer({ services: [narrow, book] }))))

const Bulky = Actor.make("Bulky", { rpcs: RpcGroup.make(Rpc.make("Go")).middleware(Auth) })
const bulky = Actor.implement(Bulky, {
  provided: { Caller: Schema.Struct({ name: Schema.String }) },
  handlers: { Go: () => Effect.void },
}).provide(Layer.succeed(Auth, (call) => Effect.provideService(call, Caller, { name: "x".repeat(2_000_000) })))

it.effect("a caller that is too large is refused by that name", () =>
  Effect.gen(function* () {
    const { message } = yield* Effect.flip((yield* Bulky.client)().Go())
    expect(message).toMatch(/the caller .* is about 20000\d\d characters of JSON.* let middleware provide less/)
  }).pipe(Effect.provide(TestCluster.layer({ services: [bulky] }))))
