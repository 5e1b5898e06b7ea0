import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Schema, Stream } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { KeyValue, ReplicatedService } from "@synod/synod"
import { Pbft } from "@synod/synod/protocols"
import { TestCluster, type TestClusterOptions } from "@synod/synod/testing"
import { Counter } from "../../replicated/services.ts"

const inCluster = (options: TestClusterOptions = {}) =>
  Effect.provide(TestCluster.layer({ protocol: "pbft", protocols: [Pbft.pbft], services: [Counter], ...options }))

it.effect("four nodes keep calls and a watch through the loss of their primary, and a crash of all", () =>
  Effect.gen(function* () {
    const [{ crash, leader, nodes, restart }, { Add, Get }] = [yield* TestCluster, yield* Counter.client]
    const changes = yield* Effect.forkChild(Stream.runCollect(Stream.take(Counter.watch({ from: 1 }), 3)))
    yield* Add({ by: 1 })
    const first = yield* leader
    yield* crash(first)
    expect(yield* Add({ by: 2 })).toBe(3)
    expect(yield* leader).not.toBe(first)
    yield* Effect.forEach(nodes, crash)
    yield* Effect.forEach(nodes, restart)
    expect([yield* Add({ by: 3 }), yield* Get(), nodes]).toEqual([6, 6, ["a", "b", "c", "d"]])
    expect((yield* Fiber.join(changes)).flatMap(({ changes }) => changes)).toEqual([1, 2, 3])
  }).pipe(inCluster()))

it.effect("a call needs three of the four nodes", () =>
  Effect.gen(function* () {
    const [{ heal, partition }, { Get, Put }] = [yield* TestCluster, yield* KeyValue.client]
    yield* Put({ key: "k", value: "1" })
    yield* partition(["a", "b"])
    expect(yield* Effect.flip(Put({ key: "other", value: "2" }))).toMatchObject({ _tag: "OutcomeUnknown" })
    yield* heal
    expect(yield* Get({ key: "k" })).toMatchObject({ value: "1" })
  }).pipe(inCluster()))

class Doorman extends RpcMiddleware.Service<Doorman>()("Doorman") {}

const Guarded = ReplicatedService.make("Guarded", {
  rpcs: RpcGroup.make(Rpc.make("Enter")).middleware(Doorman),
  state: Schema.Null,
  initial: null,
  handlers: {
    *Enter() {
      return [null, undefined]
    },
  },
}).provide(Layer.succeed(Doorman, (effect) => effect))

it.effect.each<readonly [string, TestClusterOptions]>([
  ["middleware", { services: [Guarded] }],
  ['the singleton "outbox"', { singletons: { outbox: () => Effect.void } }],
])(
  "a node refuses %s, which would trust it alone",
  ([what, options]) =>
    Effect.map(Effect.flip(Effect.void.pipe(inCluster(options))), ({ message }) => {
      expect(message).toContain(what)
      expect(message).toContain("would trust a single node")
    }),
)

const Traced = ReplicatedService.make("Traced", {
  rpcs: RpcGroup.make(Rpc.make("Enter").annotate(Rpc.TracingEnabled, "both")),
  state: Schema.Null,
  initial: null,
  handlers: {
    *Enter() {
      return [null, undefined]
    },
  },
})

it.effect("a node refuses to record spans for calls, since no single node serves one", () =>
  Effect.map(Effect.flip(Effect.void.pipe(inCluster({ services: [Traced] }))), ({ message }) => {
    expect(message).toContain("trace it at the client only")
  }))
