/** A client with short tokens at a replica, in virtual time. */
import { expect, it } from "@effect/vitest"
import {
  cannotDecide,
  Live,
  ReadOnly,
  ReplicatedClient,
  ReplicatedService,
  SignIn,
  Transaction,
  validUntil,
} from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { Clock, Context, DateTime, Effect, Fiber, Layer, Option, Schema, Stream } from "effect"
import { Headers } from "effect/http"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import type { ReplicatedLogService } from "../../src/protocols/ReplicatedLog.ts"
import { liveQueries } from "../../src/replicated/client/live/sources.ts"
import type { messages, ReplicaService } from "../../src/replicated/mod.ts"
import { replicaOn, world } from "../replicated/fixture.ts"
import { collect } from "../replicated/live/Board.ts"
import { Provider, saidBy, tokenOf } from "./Provider.ts"

class SignedOut extends Schema.TaggedError<SignedOut>()("SignedOut", {}) {}
class Caller extends Context.Service<Caller, string>()("Caller") {}
class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth", { error: SignedOut }) {}

const seen = { runs: 0 }

const Counter = ReplicatedService.make("Counter", {
  rpcs: RpcGroup.make(
    Rpc.make("Add", { success: Schema.String }),
    Rpc.make("Count", { success: Schema.String }).annotate(ReadOnly, true),
  ).middleware(Auth),
  state: Schema.Int,
  initial: 0,
  changes: Schema.Int,
  provided: { Caller: Schema.String },
  handlers: {
    *Add(count) {
      return [count + 1, yield* Caller, [count + 1]]
    },
    *Count(count) {
      seen.runs++
      return [count, `${count} for ${yield* Caller}`]
    },
  },
})

const add = Effect.flatMap(Counter.client, ({ Add }) => Add())

/** A replica whose middleware believes every token until it expires, and a client with a provider. */
const setUp = Effect.fnUntraced(function* (log: ReplicatedLogService, { isOld = false, hasProvider = true } = {}) {
  const clock = yield* Clock.Clock
  const provider = new Provider(() => clock.currentTimeMillisUnsafe())
  const node = { isUndecided: false, revokedUntil: -1, requests: new Array<messages.Request>() }
  const auth = Layer.succeed(Auth, (request, { headers }) => {
    if (node.isUndecided) return cannotDecide("the issuer is down")
    const said = saidBy(headers.authorization)
    const isValid = said && said.exp * 1000 > clock.currentTimeMillisUnsafe() && said.iat > node.revokedUntil
    if (!isValid) return Effect.fail(new SignedOut())
    const caller = said.role === "admin" ? `admin ${said.sub}` : said.sub
    return validUntil(Effect.provideService(request, Caller, caller), DateTime.makeUnsafe(said.exp * 1000))
  })
  const replica = yield* replicaOn(log, { services: [Counter.provide(auth)] })
  const a: ReplicaService = {
    ...replica,
    connect: (respond) => {
      const connection = replica.connect(respond)
      const request = (one: messages.Request) => {
        node.requests.push(one)
        connection.request(
          isOld && one._tag === "Query" && one.procedure === "Renew" ? { ...one, procedure: "?" } : one,
        )
      }
      return { request, close: () => connection.close() }
    },
  }
  const context = yield* Layer.build(
    ReplicatedClient.layerMemory({ a }, hasProvider ? { userToken: provider.getToken } : {}),
  )
  const sent = (procedure: string) => node.requests.filter((one) => "procedure" in one && one.procedure === procedure)
  return { node, provider, sent, withClient: Effect.provide(context) }
})

const failureOf = <A, E, R>(stream: Stream.Stream<A, E, R>) => Effect.forkChild(Effect.flip(Stream.runDrain(stream)))

world(
  "with tokens of one minute, a query and a watch stay live for an hour, and are asked once",
  (log) =>
    Effect.gen(function* () {
      const { node, sent, withClient } = yield* setUp(log)
      const counts = yield* withClient(collect(Counter.live.Count()))
      const changes = yield* withClient(collect(Stream.map(Counter.watch(), ({ changes }) => changes[0])))
      for (let round = 0; round < 6; round++) yield* withClient(Effect.delay(add, "10 minutes"))
      yield* Effect.sleep("1 second")
      expect(counts).toEqual([0, 1, 2, 3, 4, 5, 6].map((count) => `${count} for ann`))
      expect(changes).toEqual([1, 2, 3, 4, 5, 6])
      expect([sent("Count").length, node.requests.filter(({ _tag }) => _tag === "Watch").length]).toEqual([1, 1])
      expect(sent("Renew").length).toBe(90)
    }),
)

world("new tokens of the same user rerun no query", (log) =>
  Effect.gen(function* () {
    const runsWith = Effect.fnUntraced(function* (options: { readonly headers?: { readonly authorization: string } }) {
      const before = seen.runs
      yield* Effect.scoped(
        Effect.andThen(withClient(collect(Counter.live.Count(undefined, options))), Effect.sleep("5 minutes")),
      )
      return seen.runs - before
    })
    const { sent, withClient } = yield* setUp(log)
    const withRenewals = yield* runsWith({})
    expect(sent("Renew").length).toBe(7)
    // The node probes each procedure now and then, whatever its callers do.
    const lasting = tokenOf({ sub: "ann", iat: 0, exp: 10 ** 10 })
    expect(withRenewals).toBeLessThanOrEqual(1 + (yield* runsWith({ headers: { authorization: lasting } })))
    expect(sent("Renew").length).toBe(7)
  }))

world("a query and a watch end when their token expires, although nothing changes", (log) =>
  Effect.gen(function* () {
    const { withClient } = yield* setUp(log, { hasProvider: false })
    const startMs = yield* Clock.currentTimeMillis
    const headers = { authorization: tokenOf({ sub: "ann", iat: 0, exp: startMs / 1000 + 60 }) }
    const query = yield* withClient(failureOf(Counter.live.Count(undefined, { headers })))
    const watch = yield* withClient(failureOf(Counter.watch({ headers })))
    expect([yield* Fiber.join(query), yield* Fiber.join(watch)]).toEqual([new SignedOut(), new SignedOut()])
    expect(Math.floor(((yield* Clock.currentTimeMillis) - startMs) / 1000)).toBe(60)
  }))

it.effect("a query ends when the date jumps past the expiry of its token", () => {
  const expiry = DateTime.makeUnsafe(86_400_000)
  const auth = Layer.succeed(Auth, (request) =>
    Effect.flatMap(
      DateTime.isPast(expiry),
      (isPast) =>
        isPast ? Effect.fail(new SignedOut()) : validUntil(Effect.provideService(request, Caller, "ann"), expiry),
    ))
  return Effect.gen(function* () {
    const query = yield* failureOf(Counter.live.Count())
    yield* Effect.delay(TestCluster.skip("2 days"), "3 seconds")
    expect(yield* Effect.timeout(Fiber.join(query), "1 second")).toEqual(new SignedOut())
  }).pipe(Effect.provide(TestCluster.layer({ services: [Counter.provide(auth)] })))
})

world(
  "a query waits while no token can be had, and goes on without an error or a repeat",
  (log) =>
    Effect.gen(function* () {
      const { provider, withClient } = yield* setUp(log)
      const counts = yield* withClient(collect(Counter.live.Count()))
      yield* Effect.sleep("1 second")
      provider.isDown = true
      yield* Effect.sleep("5 minutes")
      expect(yield* withClient(Effect.flip(add))).toMatchObject({
        _tag: "Unavailable",
        problem: expect.stringContaining("offline"),
      })
      const stall = Stream.unwrap(Effect.map(liveQueries, ({ stall }) => stall))
      expect(Option.getOrThrow(yield* withClient(Stream.runHead(stall)))).toContain("offline")
      provider.isDown = false
      yield* withClient(Effect.andThen(Effect.delay(add, "15 seconds"), Live.caughtUp))
      expect(counts).toEqual(["0 for ann", "1 for ann"])
    }),
)

world(
  "a refused token is replaced: the call takes effect once, and the query goes on",
  (log) =>
    Effect.gen(function* () {
      const { node, withClient } = yield* setUp(log)
      const counts = yield* withClient(collect(Counter.live.Count()))
      yield* Effect.sleep("5 seconds")
      node.revokedUntil = (yield* Clock.currentTimeMillis) / 1000 - 2
      yield* withClient(Effect.andThen(add, Live.caughtUp))
      expect(counts).toEqual(["0 for ann", "1 for ann"])
    }),
)

world("if a fresh token is refused too, the client gives up", (log) =>
  Effect.gen(function* () {
    const { node, provider, withClient } = yield* setUp(log)
    yield* withClient(add)
    yield* Effect.sleep("5 seconds")
    node.revokedUntil = Infinity
    expect(yield* Fiber.join(yield* withClient(failureOf(Counter.live.Count())))).toEqual(new SignedOut())
    expect(yield* withClient(Effect.flip(add))).toEqual(new SignedOut())
    expect(provider.asked).toEqual([false, true])
  }))

world("users sign in, change and sign out on one client", (log) =>
  Effect.gen(function* () {
    const { provider, withClient } = yield* setUp(log)
    const signIn = (user: string | null) =>
      withClient(Effect.andThen(Effect.sync(() => provider.user = user), SignIn.refresh))
    provider.user = null
    const users = yield* withClient(collect(SignIn.users))
    expect(yield* withClient(Effect.flip(add))).toEqual(new SignedOut())
    yield* signIn("ann")
    const counts: Array<string> = []
    const query = yield* withClient(
      failureOf(Stream.tap(Counter.live.Count(), (one) => Effect.sync(() => counts.push(one)))),
    )
    yield* Effect.sleep(50)
    yield* signIn("bob")
    yield* Effect.sleep(50)
    expect(yield* withClient(Effect.tap(add, Live.caughtUp))).toBe("bob")
    yield* signIn(null)
    expect(yield* Fiber.join(query)).toEqual(new SignedOut())
    yield* Effect.sleep(50)
    expect([counts, users]).toEqual([["0 for ann", "0 for bob", "1 for bob"], [0, 1, 2, 3]])
  }))

world("a transaction does not go on as the next user", (log) =>
  Effect.gen(function* () {
    const { provider, withClient } = yield* setUp(log)
    const twice = Transaction.run(Effect.all([add, Effect.delay(add, "1 second")]))
    const ofAnn = yield* Effect.forkChild(withClient(Effect.flip(twice)))
    yield* Effect.sleep(500)
    provider.user = "bob"
    yield* withClient(SignIn.refresh)
    expect((yield* Fiber.join(ofAnn)).message).toContain("another user signed in")
    expect(yield* withClient(Effect.flatMap(Counter.client, ({ Count }) => Count()))).toBe("0 for bob")
    expect(yield* withClient(twice)).toEqual(["bob", "bob"])
  }))

world("a renewal that changes the caller's role brings a new answer at once", (log) =>
  Effect.gen(function* () {
    const { provider, withClient } = yield* setUp(log)
    const counts = yield* withClient(collect(Counter.live.Count()))
    yield* Effect.sleep("1 second")
    provider.role = "admin"
    yield* Effect.sleep("40 seconds")
    expect(counts).toEqual(["0 for ann", "0 for admin ann"])
  }))

world("a query stays live at a node that knows no renewals", (log) =>
  Effect.gen(function* () {
    const { withClient } = yield* setUp(log, { isOld: true })
    const counts = yield* withClient(collect(Counter.live.Count()))
    yield* withClient(Effect.andThen(Effect.delay(add, "5 minutes"), Live.caughtUp))
    expect(counts).toEqual(["0 for ann", "1 for ann"])
  }))

world("while middleware cannot decide, calls are unavailable and queries wait", (log) =>
  Effect.gen(function* () {
    const { node, withClient } = yield* setUp(log)
    const counts = yield* withClient(collect(Counter.live.Count()))
    yield* Effect.sleep("1 second")
    node.isUndecided = true
    const error = yield* withClient(Effect.flip(Effect.delay(add, "1 minute")))
    expect([error._tag, error.message]).toEqual(["Unavailable", expect.stringContaining("the issuer is down")])
    node.isUndecided = false
    yield* withClient(Effect.andThen(add, Live.caughtUp))
    expect(counts).toEqual(["0 for ann", "1 for ann"])
  }))

world(
  "queries and watches whose token comes from the client's middleware get a new one when they are denied",
  (log) =>
    Effect.gen(function* () {
      const { provider, withClient } = yield* setUp(log, { hasProvider: false })
      const withToken = RpcMiddleware.layerClient(Auth, ({ next, request }) =>
        next({
          ...request,
          headers: Headers.set(request.headers, "authorization", `${provider.getToken({ fresh: true })}`),
        }))
      yield* Effect.gen(function* () {
        const one = yield* collect(Counter.live.Count())
        const changes = yield* collect(Stream.map(Counter.watch(), ({ changes }) => changes[0]))
        const both = yield* collect(Live.all({ a: Counter.live.Count(), b: Counter.live.Count() }))
        yield* Effect.andThen(Effect.delay(add, "150 seconds"), Live.caughtUp)
        expect(one).toEqual(["0 for ann", "1 for ann"])
        expect(both).toEqual(one.map((count) => ({ a: count, b: count })))
        expect(changes).toEqual([1])
        const query = yield* failureOf(Counter.live.Count())
        const watch = yield* failureOf(Counter.watch())
        yield* Effect.sleep("1 second")
        provider.user = null
        expect(yield* Fiber.join(query)).toEqual(new SignedOut())
        expect(yield* Fiber.join(watch)).toEqual(new SignedOut())
      }).pipe(Effect.provide(withToken), withClient)
    }),
)
