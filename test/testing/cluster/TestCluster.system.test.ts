import { setImmediate } from "node:timers"
import { expect, it, layer } from "@effect/vitest"
import { Clock, Deferred, Effect, Layer, Option, Random, Result, Schema } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"
import { WebCrypto } from "effect/crypto/WebCrypto"
import { Workflow } from "effect/workflow"
import { KeyValue, ReplicatedClient, ReplicatedService } from "@synod/synod"
import { type LogProtocol, Pbft, Raft } from "@synod/synod/protocols"
import { Simulation, TestCluster, type TestClusterOptions } from "@synod/synod/testing"
import { sequencer } from "../../../examples/fixed-sequencer.ts"

const simulate = <A, E>(options: TestClusterOptions, program: Effect.Effect<A, E, ReplicatedClient | TestCluster>) =>
  Effect.map(
    Simulation.run(Effect.provide(program, TestCluster.layer(options)), { seed: 1 }),
    ({ value }) => Option.getOrThrow(value),
  )

const defectOf = (effect: Effect.Effect<unknown>) => Effect.catchDefect(effect, (defect) => Effect.succeed(`${defect}`))

const put = Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "colour", value: "green" }))

it.effect.each(["multi-paxos", "raft", "viewstamped", sequencer.name])(
  "the nodes run %s, and keep a write through a crash of all of them",
  (protocol) =>
    simulate(
      { protocol, protocols: [sequencer] },
      Effect.gen(function* () {
        const { crash, nodes, restart } = yield* TestCluster
        yield* put
        yield* Effect.forEach(nodes, crash)
        yield* Effect.forEach(nodes, restart)
        expect(yield* (yield* KeyValue.client).Get({ key: "colour" })).toMatchObject({ value: "green" })
        yield* Effect.sleep("5 seconds")
        const statuses = yield* (yield* ReplicatedClient).status
        expect(statuses.map(({ status }) => Result.getOrThrow(status).view?.protocol)).toEqual(
          nodes.map(() => protocol),
        )
      }),
    ),
)

const inCluster = Effect.provide(TestCluster.layer())

it.effect("a write needs two of the three nodes", () =>
  Effect.gen(function* () {
    const { crash, leader, restart } = yield* TestCluster
    yield* crash("a")
    expect(yield* put).toMatchObject({ revision: 1 })
    yield* crash("b")
    expect(yield* Effect.isFailure(put)).toBe(true)
    expect(yield* defectOf(leader)).toContain("has no leader")
    const { _tag, message } = yield* Effect.flip(Effect.flatMap(KeyValue.client, ({ Get }) => Get({ key: "colour" })))
    expect([_tag, message]).toEqual(["Unavailable", expect.not.stringContaining("urls")])
    yield* restart("a")
    expect(yield* Effect.isSuccess(put)).toBe(true)
  }).pipe(inCluster))

it.effect("a leader that is cut off is replaced, and a partition into three stops writes until it heals", () =>
  Effect.gen(function* () {
    const { heal, leader, partition } = yield* TestCluster
    const old = yield* leader
    yield* partition([old])
    expect(yield* leader).not.toBe(old)
    expect(yield* put).toMatchObject({ revision: 1 })
    yield* partition(["a"], ["b"])
    expect(yield* Effect.isFailure(put)).toBe(true)
    yield* heal
    expect(yield* Effect.isSuccess(put)).toBe(true)
    for (const wrong of [partition(), partition(["a", "b", "c"]), partition(["a"], ["a", "b"])]) {
      expect(yield* defectOf(wrong)).toContain("does not divide the nodes")
    }
  }).pipe(inCluster))

it.live("the same seed gives the same run, and another seed another", () =>
  Effect.gen(function* () {
    const story = Effect.gen(function* () {
      const { crash, leader } = yield* TestCluster
      yield* Effect.andThen(Effect.flatMap(leader, crash), put)
      return [yield* leader, yield* Clock.currentTimeMillis, yield* Random.next]
    })
    const [first, again, other] = yield* Effect.forEach([1, 1, 2], (seed) =>
      Effect.provide(story, TestCluster.layer({ seed })))
    expect(again).toEqual(first)
    expect(other).not.toEqual(first)
  }))

layer(TestCluster.layer())("the clock of a shared cluster", (it) => {
  const msOf = <E>(effect: Effect.Effect<unknown, E>) =>
    Effect.gen(function* () {
      const beforeMs = yield* Clock.currentTimeMillis
      yield* effect
      return (yield* Clock.currentTimeMillis) - beforeMs
    })

  it.effect("moves on by a sleep and by TestClock.adjust", () =>
    Effect.gen(function* () {
      expect(yield* msOf(Effect.sleep("20 seconds"))).toBe(20_000)
      expect(yield* msOf(TestClock.adjust("20 seconds"))).toBe(20_000)
      expect(yield* defectOf(TestClock.setTime(0))).toContain("use TestClock.adjust")
    }))

  it.effect("stands still during TestClock.withLive", () =>
    Effect.gen(function* () {
      const turn = Effect.promise(() => new Promise((resolve) => setImmediate(resolve)))
      const turns = Effect.replicateEffect(turn, 5)
      expect(yield* msOf(TestClock.withLive(turns))).toBe(0)
      expect(yield* msOf(turns)).toBeGreaterThan(0)
    }))

  it.effect("stands still while the id of a workflow is derived, and the rest of Web Crypto works", () =>
    Effect.gen(function* () {
      const Sample = Workflow.make("Sample", { payload: {}, idempotencyKey: () => "key" })
      expect(yield* msOf(Effect.replicateEffect(Sample.executionId({}), 5))).toBe(0)
      expect((yield* WebCrypto).randomUUID()).toHaveLength(36)
    }))
})

it.effect("the nodes run singletons and routes, which may await promises", () =>
  Effect.gen(function* () {
    const ran = yield* Deferred.make<void>()
    const work = Effect.andThen(Effect.promise(() => Promise.resolve()), Deferred.succeed(ran, undefined))
    const colour = Effect.flatMap(KeyValue.client, ({ Get }) => Get({ key: "colour" }))
    const routes = HttpRouter.add("GET", "/colour", Effect.flatMap(colour, HttpServerResponse.json))
    yield* Effect.gen(function* () {
      const { fetch } = yield* TestCluster
      yield* Effect.andThen(Deferred.await(ran), put)
      const response = yield* fetch("b", "/colour")
      expect(yield* Effect.promise(() => response.json())).toMatchObject({ value: "green" })
      expect((yield* fetch("b", "/other")).status).toBe(404)
    }).pipe(Effect.provide(TestCluster.layer({ singletons: { late: () => Effect.delay(work, "30 seconds") }, routes })))
  }))

const Dice = ReplicatedService.make("Dice", {
  rpcs: RpcGroup.make(Rpc.make("Roll", { success: Schema.Array(Schema.Finite) })),
  state: Schema.Array(Schema.Finite),
  initial: [],
  handlers: {
    *Roll(before) {
      const rolls = [...before, Math.random()]
      return [rolls, rolls]
    },
  },
})

it.effect("under PBFT, a test fails if the replicas differ, even if it ends right after the call", () =>
  Effect.gen(function* () {
    const roll = Effect.flatMap(Dice.client, ({ Roll }) => Effect.ignore(Roll()))
    const layer = TestCluster.layer({ services: [Dice], protocols: [Pbft.pbft], protocol: "pbft" })
    expect(yield* defectOf(Effect.orDie(Effect.provide(roll, layer)))).toContain(
      "differ in the state of Dice, after Dice.Roll",
    )
  }))

it.effect("what a handler takes from outside is the same after every node has restarted", () => {
  return Effect.gen(function* () {
    const [{ Roll }, { nodes, restart }] = [yield* Dice.client, yield* TestCluster]
    const [first] = yield* Roll()
    yield* Effect.forEach(nodes, restart)
    expect(yield* Roll()).toEqual([first, expect.any(Number)])
  }).pipe(Effect.provide(TestCluster.layer({ services: [Dice] })))
})

it.effect("inside a simulation, a seed of its own is refused", () =>
  Effect.map(
    Effect.flip(simulate({ seed: 2 }, Effect.void)),
    ({ message }) => expect(message).toContain(`pass "seed" to the simulation`),
  ))

const withField = (field: string): LogProtocol.LogProtocol => ({
  ...Raft.raft,
  name: "mine",
  engineOf: (options) => {
    const engine = Raft.raft.engineOf(options)
    return { ...engine, role: { ...engine.role, fields: { ...engine.role.fields, [field]: Schema.BigInt } } }
  },
})

it.effect.each<readonly [TestClusterOptions, string]>([
  [{ protocol: "zab" }, `there is no protocol "zab": use multi-paxos, raft, viewstamped`],
  [{ protocols: [Raft.raft] }, `two protocols are named "raft"`],
  [{ protocols: [withField("term")] }, `"mine" and "raft" both have a field "term", with different Schemas`],
  [{ protocols: [withField("current")] }, `"mine" has a field "current", which views reserve`],
  [JSON.parse(`{ "service": [] }`), `there is no option "service"`],
  [{ services: [KeyValue] }, `two services are named "KeyValue"`],
])(
  "options that cannot work are refused: %#",
  ([options, words]) =>
    Effect.map(Effect.flip(Layer.build(TestCluster.layer(options))), ({ message }) => expect(message).toContain(words)),
)

/** Adds a step to its count. */
const counter = (step: number) =>
  ReplicatedService.make("Counter", {
    rpcs: RpcGroup.make(Rpc.make("Count", { success: Schema.Int })),
    state: Schema.Int,
    initial: 0,
    handlers: { Count: (count) => Effect.succeed([count + step, count + step] as const) },
  })

it.effect("a deploy gives other services to all nodes or to some, and they keep those in a restart", () =>
  Effect.gen(function* () {
    const [{ deploy, leader, nodes, restart }, { Count }] = [yield* TestCluster, yield* counter(1).client]
    expect(yield* Count()).toBe(1)
    yield* deploy([counter(10)])
    expect(yield* Count()).toBe(11)
    yield* Effect.forEach(nodes, restart)
    const old = yield* leader
    const [first, second] = [0, 1].map((at) => nodes.filter((node) => node !== old).slice(at, at + 1))
    yield* deploy([counter(100)], first)
    expect(yield* Count()).toBe(21)
    yield* deploy([counter(100)], second)
    yield* (yield* TestCluster).crash(old)
    expect(yield* Count()).toBe(121)
  }).pipe(Effect.provide(TestCluster.layer({ services: [counter(1)] }))))
