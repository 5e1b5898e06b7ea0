/** A migration of one type of actor waits to begin. Nothing else waits with it. */
import { expect, it } from "@effect/vitest"
import { Duration, Effect, Fiber, References, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job, Migration, ReadOnly, Transaction } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { startProcess } from "./jobs/fixture.ts"

const rpcs = RpcGroup.make(
  Rpc.make("Add", { success: Schema.Int }),
  Rpc.make("Enqueue", { payload: { ms: Schema.Int } }),
  Rpc.make("Get", { success: Schema.Int }).annotate(ReadOnly, true),
)
const [Healthy, Changed] = [
  Actor.make("Healthy" as string, { key: Schema.String, rpcs }),
  Actor.make("Changed" as string, { key: Schema.String, rpcs }),
]

const attempts = { running: 0, most: 0 }

const Sleep = Job.make("Sleep", {
  payload: Schema.Int,
  concurrency: 1,
  run: (ms) =>
    Effect.acquireUseRelease(
      Effect.sync(() => attempts.most = Math.max(attempts.most, ++attempts.running)),
      () => Effect.sleep(ms),
      () => Effect.sync(() => attempts.running--),
    ),
})

const counter = (type: typeof Healthy, migrations: Array<Migration.Migration> = []) =>
  Actor.implement(type, {
    state: Schema.Int,
    initial: 0,
    uses: [Sleep],
    migrations,
    handlers: {
      Add: (_, actor) => actor.update((n) => n + 1),
      Enqueue: ({ ms }) => Effect.asVoid(Sleep.enqueue(ms)),
      Get: (_, actor) => actor.state,
    },
    onResult: { Sleep: (_, actor) => Effect.asVoid(actor.update((n) => n + 1)) },
  })

const Value = Schema.Struct({ value: Schema.Int })
const convert = ({ value }: typeof Value.Type) => ({ value: 100 * value })
const ofRows = Migration.rows("cents", { table: "state.actors", from: Value, to: Value, convert })
const Nothing = Schema.Struct({})
const ofState = Migration.state("nothing", { from: Nothing, to: Nothing, convert: (same) => same })

const program = (...migrations: Array<Migration.Migration>) => [counter(Healthy), counter(Changed, migrations)]

const onCluster = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  test.pipe(
    Effect.provide(TestCluster.layer({ services: program(), timeLimits: true })),
    Effect.provideService(References.CurrentLoggers, new Set()),
  )

const msOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([took]) => Duration.toMillis(took))

/** Gives two members the migration, while the third is down. */
const deployToTwo = Effect.gen(function* () {
  const cluster = yield* TestCluster
  yield* (yield* Changed.client)("first").Add()
  yield* cluster.crash(cluster.nodes[2]!)
  yield* cluster.deploy(program(ofRows), cluster.nodes.slice(0, 2))
  yield* Effect.sleep("5 seconds")
  yield* (yield* Healthy.client)("first").Add()
})

it.effect("a client's waiting calls and reads do not delay those for another type", () =>
  Effect.gen(function* () {
    yield* deployToTwo
    const [healthy, changed] = [(yield* Healthy.client)("a"), (yield* Changed.client)("a")]
    for (let n = 0; n < 100; n++) yield* Effect.forkChild(Effect.ignore(n % 2 === 0 ? changed.Add() : changed.Get()))
    const round = Effect.delay(msOf(Effect.andThen(healthy.Add(), healthy.Get())), 100)
    expect(Math.max(...yield* Effect.replicateEffect(round, 30))).toBeLessThan(20)
  }).pipe(onCluster))

it.effect("a client's waiting live query does not delay its new ones", () =>
  Effect.gen(function* () {
    yield* deployToTwo
    yield* Effect.forkChild(Stream.runDrain(Changed.live("a").Get()))
    const round = Effect.delay(msOf(Stream.runHead(Healthy.live("a").Get())), 130)
    expect(Math.max(...yield* Effect.replicateEffect(round, 30))).toBeLessThan(50)
  }).pipe(onCluster))

it.effect("a call that has waited takes effect once, soon after the last member has the migration", () =>
  Effect.gen(function* () {
    yield* deployToTwo
    const cluster = yield* TestCluster
    const call = yield* Effect.forkChild((yield* Changed.client)("first").Add())
    yield* Effect.delay(cluster.deploy(program(ofRows), cluster.nodes.slice(2)), "4 seconds")
    expect(yield* Fiber.join(call)).toBe(101)
  }).pipe(onCluster))

it.effect("another type's jobs of the same name go on", () =>
  Effect.gen(function* () {
    yield* deployToTwo
    const { Enqueue, Get } = (yield* Healthy.client)("a")
    yield* Enqueue({ ms: 0 })
    expect(yield* Effect.delay(Get(), "1 second")).toBe(1)
  }).pipe(onCluster))

it.effect("an attempt of the waiting type keeps its place until its lease is over", () => {
  const withoutWorkers = (services: ReturnType<typeof program>) => services.map((one) => ({ ...one, singletons: {} }))
  return Effect.gen(function* () {
    const [cluster, { Enqueue, Get }] = [yield* TestCluster, (yield* Healthy.client)("a")]
    attempts.most = 0
    yield* startProcess("worker", counter(Healthy))
    yield* (yield* Changed.client)("a").Enqueue({ ms: 50_000 })
    yield* Effect.delay(cluster.crash(cluster.nodes[2]!), "1 second")
    yield* cluster.deploy(withoutWorkers(program(ofRows)), cluster.nodes.slice(0, 2))
    yield* Enqueue({ ms: 1000 })
    expect([yield* Effect.delay(Get(), "25 seconds"), attempts.most]).toEqual([1, 1])
  }).pipe(
    Effect.provide(TestCluster.layer({ services: withoutWorkers(program()) })),
    Effect.provideService(References.CurrentLoggers, new Set()),
  )
})

it.effect.each([["rows", ofRows, 1, 200], ["state", ofState, 2, 2]] as const)(
  "an open transaction does not hold up its type for a migration of the %s",
  ([, migration, expectedTries, expected]) =>
    Effect.gen(function* () {
      const [at, cluster] = [yield* Changed.client, yield* TestCluster]
      yield* at("locked").Add()
      let tries = 0
      const slow = Effect.all([Effect.sync(() => tries++), at("locked").Add(), Effect.sleep("20 seconds")])
      const open = yield* Effect.forkChild(Transaction.run(slow, { timeout: "1 minute" }))
      for (const node of cluster.nodes) yield* Effect.delay(cluster.deploy(program(migration), [node]), "1 second")
      expect(yield* msOf(at("other").Add())).toBeLessThan(3000)
      yield* Fiber.join(open)
      expect([tries, yield* at("locked").Get()]).toEqual([expectedTries, expected])
    }).pipe(onCluster),
)

it.effect("a transaction with many rows for a slow step does not stop other types while they are converted", () =>
  Effect.gen(function* () {
    const [at, cluster] = [yield* Changed.client, yield* TestCluster]
    const slow = Migration.rows("slow", {
      table: "state.actors",
      from: Value,
      to: Value,
      convert: (row) => (busyFor(10), row),
    })
    yield* at("first").Add()
    const writes = Effect.forEach([...Array(200).keys()], (n) => at(`${n}`).Add())
    yield* Effect.forkChild(
      Transaction.run(Effect.andThen(writes, Effect.sleep("40 seconds")), { timeout: "1 minute" }),
    )
    yield* Effect.delay(cluster.deploy(program(slow)), "1 second")
    const { Add } = (yield* Healthy.client)("a")
    const waits = yield* Effect.replicateEffect(Effect.delay(msOf(Add()), 100), 80)
    expect(Math.max(...waits)).toBeLessThan(1500)
  }).pipe(onCluster))
