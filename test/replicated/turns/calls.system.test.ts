import { expect, it } from "@effect/vitest"
import { Clock, Context, Duration, Effect, Exit, Fiber, References, Schema, type Scope, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { vi } from "vitest"
import { Actor, ReadOnly, ReplicatedClient, Table, TimeLimit, Transaction } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { make } from "../../../src/connect/ReplicatedClient.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Link } from "../../../src/network/mod.ts"
import { Overruns } from "../../../src/replicated/replica/turns/Overruns.ts"
import { Leader } from "../../../src/replicated/replica/writeSets/Leader.ts"
import * as Site from "../../../src/testing/cluster/Site.ts"
import { startFreeRun } from "../../../src/testing/simulation/Run.ts"

const payload = { ms: Schema.Finite }

const Mill = Actor.make("Mill", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Grind", { payload, success: Schema.Int }),
    Rpc.make("Polish", { payload }),
    Rpc.make("Spread", { payload }),
    Rpc.make("Pour", { payload: { length: Schema.Int }, success: Schema.String }),
    Rpc.make("Show", { payload: { length: Schema.Int }, success: Schema.String }).annotate(ReadOnly, true),
    Rpc.make("Later", { payload }),
    Rpc.make("Remind", { payload }),
    Rpc.make("Store", { payload }),
    Rpc.make("StoreAll", { payload }),
    Rpc.make("Burst", { payload: { length: Schema.Int } }),
    Rpc.make("Hurry", { payload }).annotate(TimeLimit, "100 millis"),
    Rpc.make("Jam").annotate(TimeLimit, "1 second"),
    Rpc.make("Sieve"),
    Rpc.make("SieveLater"),
    Rpc.make("Sift", { payload }).annotate(TimeLimit, "Infinity"),
    Rpc.make("Weigh", { payload, success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Audit", { payload }).annotate(ReadOnly, true).annotate(TimeLimit, "1 minute"),
  ),
})

let weighings = 0
let sievings = 0
let audits = 0
const spend = (ms: number) => Effect.sync(() => busyFor(ms < 0 ? Infinity : ms))

const server = Actor.implement(Mill, {
  state: Schema.Int,
  initial: 0,
  tables: { sacks: Table.schema(Schema.Struct({ id: Schema.Int, flour: Schema.String }), { key: ({ id }) => id }) },
  handlers: {
    Grind: ({ ms }, mill) => Effect.andThen(spend(ms), mill.update((sacks) => sacks + 1)),
    Polish: ({ ms }) => spend(ms),
    Spread: (each) => Effect.forEach(Array(50).keys(), (n) => Mill.send(`${n}`).Grind(each), { discard: true }),
    Pour: ({ length }) => Effect.succeed("x".repeat(length)),
    Show: ({ length }) => Effect.succeed("~".repeat(length)),
    Later: (each, { key }) => Mill.send(key).Grind(each),
    Remind: (each, mill) => mill.timer("grind", { after: 1000 }).Grind(each),
    Store: ({ ms }, mill) => Effect.andThen(spend(ms), mill.sacks.set({ id: 1, flour: mill.key.padEnd(1_100_000) })),
    StoreAll: (each) => Effect.forEach(Array(20).keys(), (n) => Mill.send(`${n}`).Store(each), { discard: true }),
    Burst: ({ length }) => Effect.die(new Error("x".repeat(length))),
    Hurry: ({ ms }) => spend(ms),
    Jam: (_, mill) => Effect.flatMap(mill.state, (sacks) => spend(-sacks)),
    Sieve: (_, mill) => (sievings++, Effect.andThen(spend(100), mill.update((sacks) => sacks + 1000))),
    SieveLater: (_, mill) => mill.timer("sieve", { after: 1000 }).Sieve(),
    Sift: ({ ms }) => spend(ms),
    Weigh: ({ ms }, mill) => (weighings++, Effect.andThen(spend(ms), mill.state)),
    Audit: ({ ms }) => Effect.map(spend(ms), () => void audits++),
  },
})

const onCluster = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  test.pipe(
    Effect.provide(TestCluster.layer({ services: [server], timeLimits: true })),
    Effect.provideService(References.MinimumLogLevel, "None"),
  )

/** Makes a further client. */
class Connect extends Context.Service<Connect, ReturnType<typeof make>>()("test/Connect") {}

/** Each part of a long write set takes a round trip of 20 ms. */
const overSlowLinks = <A, E>(test: Effect.Effect<A, E, ReplicatedClient | Connect | Scope.Scope>) =>
  Effect.gen(function* () {
    const nodes = ["a", "b", "c"].map((name) => NodeId.make(name))
    const site = yield* Site.make({
      nodes,
      links: { ...Link.perfect, delay: Link.constant(10) },
      programOf: (node) => ({
        node,
        services: [server],
        settings: { members: Site.membersOf(nodes) },
        timeLimits: true,
        references: Context.empty(),
      }),
      onFailure: (_, { error }) => Effect.die(error),
    })
    yield* Effect.forEach(nodes, site.started)
    yield* site.until(() => nodes, Site.isFounded)
    const connect = make(nodes.map(Site.clientPortOf).map(site.reach))
    return yield* Effect.provideServiceEffect(Effect.provideService(test, Connect, connect), ReplicatedClient, connect)
  }).pipe(
    Effect.scoped,
    Effect.provideService(References.MinimumLogLevel, "None"),
    (all) => Effect.provideContext(all, startFreeRun(1)),
  )

/** How long each of a healthy actor's calls and reads takes while the neighbours go on. */
const waitsBeside = Effect.fnUntraced(function* (neighbours: Effect.Effect<unknown, unknown>, count: number) {
  const healthy = (yield* Mill.client)("healthy")
  const both = Effect.forEach(
    [healthy.Grind({ ms: 0.1 }), healthy.Weigh({ ms: 0.1 })],
    (one) => Effect.timed(Effect.delay(one, 7)),
  )
  yield* both
  yield* Effect.forkChild(neighbours)
  return (yield* Effect.replicateEffect(both, count)).flat().map(([took]) => Duration.toMillis(took) - 7)
})

it.effect.each(
  [
    ["Grind", 3, 300, "one"],
    ["Grind", 3, 300, "many"],
    ["Grind", 60, 40, "one"],
    ["Grind", 60, 40, "many"],
    ["Grind", 300, 10, "many"],
    ["Weigh", 3, 300, "many"],
    ["Weigh", 300, 10, "one"],
  ] as const,
)(
  "beside a burst of %s at %i ms (%i, for %s), others wait for one run",
  ([procedure, ms, count, actors]) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      const burst = Array.from(
        { length: count },
        (_, n) => at(actors === "one" ? "bad" : `bad ${n}`)[procedure]({ ms }),
      )
      expect(Math.max(...yield* waitsBeside(Effect.all(burst, { concurrency: count }), 15))).toBeLessThan(ms + 100)
    }).pipe(onCluster),
)

it.effect.each([[1200, 40], [4800, 40], [3000, 400]] as const)(
  "beside messages of %i ms for many actors, which move the lead, a call of %i ms waits for one of them",
  ([ms, ownMs]) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      yield* at("sender").Spread({ ms })
      const call = Effect.delay(Effect.timed(at("healthy").Polish({ ms: ownMs })), 200)
      const waits = (yield* Effect.replicateEffect(call, 24)).map(([took]) => Duration.toMillis(took) - ownMs)
      // Besides the run, clients must find the next leader, and first tries get as much time as the call has had.
      expect(Math.max(...waits)).toBeLessThan(ms + 560 + ownMs)
    }).pipe(onCluster),
)

it.effect.each([[1, 500], [1, 2000], [4, 2000]] as const)(
  "beside 20 actors that keep %i procedures busy with runs of 30 ms, calls of %i ms wait for about their own time",
  ([procedures, ownMs]) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      for (let n = 0; n < 20; n++) {
        const { Grind, Hurry, Polish, Sift } = at(`busy ${n}`)
        const run = [Grind, Hurry, Polish, Sift][n % procedures]!
        yield* Effect.forkChild(Effect.replicateEffect(run({ ms: 30 }), 60))
      }
      yield* Effect.sleep(2000)
      const waitFor = (ms: number) =>
        Effect.map(Effect.timed(at("healthy").Grind({ ms })), ([took]) => Duration.toMillis(took) - ms)
      const waits = yield* Effect.forEach([ownMs, ownMs, ownMs, 0, 0, 0], waitFor)
      expect(Math.max(...waits)).toBeLessThan(2 * ownMs + 1000)
    }).pipe(onCluster),
)

it.effect.each([[400, 1000], [1000, 3000]] as const)(
  "an actor whose runs of %i ms keep coming passes a call of %i ms only once",
  ([ms, ownMs]) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      yield* Effect.forkChild(Effect.replicateEffect(at("busy").Grind({ ms }), 60))
      const call = Effect.timed(at("healthy").Polish({ ms: ownMs }))
      const waits = (yield* Effect.replicateEffect(call, 4)).map(([took]) => Duration.toMillis(took) - ownMs)
      // Both get half of the time, so it may wait for as long as it runs itself.
      expect(Math.max(...waits)).toBeLessThan(2 * ownMs + 2 * ms)
    }).pipe(onCluster),
)

it.effect("a node that drops a long read does not keep the other nodes waiting for it", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    const hog = (n: number) => Effect.replicateEffect(Effect.ignore(at(`${n}`).Weigh({ ms: 4800 })), 12)
    yield* Effect.forkChild(Effect.forEach(Array(6).keys(), hog, { concurrency: 6 }))
    yield* Effect.sleep("20 seconds")
    const read = (n: number) => Effect.delay(Effect.timed(at(`new ${n}`).Weigh({ ms: 40 })), 200 + n * 37)
    const waits = (yield* Effect.forEach(Array(24).keys(), read)).map(([took]) => Duration.toMillis(took))
    expect(Math.max(...waits)).toBeLessThan(4800 + 700)
  }).pipe(onCluster))

it.effect.each([["alone", 50], ["after an ordinary call", 0]] as const)(
  "the messages of a bulk call that comes %s: %i run in its own batch",
  ([when, count]) =>
    Effect.gen(function* () {
      const mill = (yield* Mill.client)("sender")
      if (when !== "alone") yield* mill.Grind({ ms: 0.1 })
      const spy = vi.spyOn(Leader.prototype, "installed")
      yield* mill.Spread({ ms: 0.1 })
      const batches = spy.mock.calls.flatMap(([writeSet, own]) => own && writeSet.entries > 0 ? [writeSet] : [])
      spy.mockRestore()
      expect(Math.max(...batches.map(({ dueRows }) => dueRows))).toBe(count)
    }).pipe(onCluster),
)

it.effect.each(["Grind", "Weigh"] as const)(
  "a slow %s that is cut short after two other actors have overrun is refused, and succeeds a minute later",
  (procedure) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      for (const key of ["bad", "worse"]) yield* Effect.exit(at(key)[procedure]({ ms: -1 }))
      expect(yield* Effect.isSuccess(at("lucky")[procedure]({ ms: 600 }))).toBe(true)
      const slow = at("bystander")[procedure]({ ms: 3000 })
      expect(yield* Effect.flip(slow)).toMatchObject({ _tag: "Unavailable", code: "NoTime", isRefused: true })
      expect(Exit.hasDies(yield* Effect.exit(at("bad")[procedure]({ ms: -2 })))).toBe(true)
      yield* Effect.sleep("61 seconds")
      expect(yield* slow).toBe(procedure === "Grind" ? 1 : 0)
    }).pipe(onCluster),
)

it.effect("a live query that is cut short after two other actors have overrun waits, and gets its answer", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    for (const key of ["bad", "worse"]) yield* Effect.exit(at(key).Weigh({ ms: -1 }))
    const [took, answers] = yield* Effect.timed(Stream.runCollect(Stream.take(Mill.live("new").Weigh({ ms: 3000 }), 1)))
    expect(answers).toEqual([0])
    expect(Duration.toSeconds(took)).toBeGreaterThan(30)
  }).pipe(onCluster))

it.effect.each(["Grind", "Weigh"] as const)(
  "forty actors whose %s is endless cost others three time limits, and brief tries",
  (procedure) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      const calls = Effect.forEach(Array(40).keys(), (n) => Effect.exit(at(`bad ${n}`)[procedure]({ ms: -1 })))
      const waits = yield* waitsBeside(calls, 1000)
      expect(waits.filter((ms) => ms > 400).reduce((sum, ms) => sum + ms, 0)).toBeLessThan(15_000)
    }).pipe(onCluster),
)

it.effect.each(["Grind", "Weigh"] as const)(
  "an endless %s that is called again and again costs its time limit once",
  (procedure) =>
    Effect.gen(function* () {
      const bad = (yield* Mill.client)("bad")
      let calls = 0
      const again = Effect.forever(
        Effect.delay(Effect.exit(Effect.suspend(() => bad[procedure]({ ms: -++calls }))), 50),
      )
      const waits = yield* waitsBeside(again, 1000)
      expect(calls).toBeGreaterThan(4)
      expect(waits.filter((ms) => ms > 400).reduce((sum, ms) => sum + ms, 0)).toBeLessThan(5100)
    }).pipe(onCluster),
)

it.effect("a time limit below that of a batch holds too, and the calls beside it keep their effect", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    const calls = [at("ann").Grind({ ms: 1 }), at("bad").Hurry({ ms: 200 }), at("ann").Grind({ ms: 1 })]
    const [first, hurried, second] = yield* Effect.forEach(calls, Effect.exit, { concurrency: 3 })
    expect([first, second]).toEqual(expect.arrayContaining([Exit.succeed(1), Exit.succeed(2)]))
    expect(String(hurried)).toContain("it was stopped after 100ms")
  }).pipe(onCluster))

it.effect("a costly live query is not rerun every few seconds while nothing changes", () =>
  Effect.gen(function* () {
    yield* Effect.forkChild(Stream.runDrain(Mill.live("large").Weigh({ ms: 200 })))
    yield* Effect.sleep("1 second")
    weighings = 0
    yield* Effect.sleep("30 seconds")
    expect(weighings).toBe(1)
  }).pipe(onCluster))

it.effect("a live query gets its answer within one run of another client's costly one", () =>
  Effect.gen(function* () {
    const [at, { other }] = [yield* Mill.client, yield* TestCluster]
    const seenMs = new Map<number, number>()
    const see = (sacks: number) => Effect.map(Clock.currentTimeMillis, (nowMs) => seenMs.set(sacks, nowMs))
    yield* Effect.forkChild(Stream.runForEach(Mill.live("small").Weigh({ ms: 0.1 }), see))
    yield* Effect.forkChild(Effect.provide(Stream.runDrain(Mill.live("large").Weigh({ ms: 200 })), other("synod")))
    yield* Effect.sleep("1 second")
    for (let n = 0; n < 8; n++) {
      yield* at("large").Grind({ ms: 0 })
      const sacks = yield* at("small").Grind({ ms: 0 })
      const atMs = yield* Clock.currentTimeMillis
      while (!seenMs.has(sacks)) yield* Effect.sleep(5)
      expect(seenMs.get(sacks)! - atMs).toBeLessThan(300)
    }
  }).pipe(onCluster))

it.effect("calls that have waited for a lock take turns when it is free, and each takes effect once", () =>
  Effect.gen(function* () {
    const { Grind, Weigh } = (yield* Mill.client)("locked")
    yield* Effect.forkChild(Transaction.run(Effect.andThen(Grind({ ms: 0 }), Effect.sleep(1500))))
    const calls = Effect.delay(Effect.replicateEffect(Grind({ ms: 20 }), 40, { concurrency: 40 }), 50)
    expect(Math.max(...yield* waitsBeside(calls, 150))).toBeLessThan(120)
    expect(yield* Weigh({ ms: 0 })).toBe(41)
  }).pipe(onCluster))

it.effect("a transaction with pauses between its calls commits beside slow messages", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    yield* at("sender").Spread({ ms: 300 })
    const calls = Effect.forEach([...Array(20).keys()], (n) => Effect.delay(at(`healthy ${n}`).Grind({ ms: 0.1 }), 30))
    const [took] = yield* Effect.delay(Effect.timed(Transaction.run(calls)), "2 seconds")
    expect(Duration.toMillis(took)).toBeLessThan(2500)
  }).pipe(onCluster))

it.effect("a transaction with pauses between its calls commits beside the slow calls of other transactions", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    yield* Effect.forkChild(Effect.forever(Transaction.run(at("slow").Grind({ ms: 300 }))))
    const calls = Effect.forEach([...Array(20).keys()], (n) => Effect.delay(at(`healthy ${n}`).Grind({ ms: 0.1 }), 40))
    const [took] = yield* Effect.delay(Effect.timed(Transaction.run(calls)), "3 seconds")
    expect(Duration.toMillis(took)).toBeLessThan(2500)
  }).pipe(onCluster))

it.effect("a transaction of slightly slow calls commits while other actors turn very slow", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    for (let n = 0; n < 100; n++) yield* Effect.forkChild(at(`slow ${n % 5}`).Later({ ms: 1500 }))
    const calls = Effect.forEach([...Array(10).keys()], (n) => at(`healthy ${n}`).Grind({ ms: 30 }))
    const [took] = yield* Effect.delay(Effect.timed(Transaction.run(calls)), "8 seconds")
    expect(Duration.toMillis(took)).toBeLessThan(5000)
  }).pipe(onCluster))

it.effect("the slow calls of a transaction do not pause for that transaction", () =>
  Effect.gen(function* () {
    const { Grind } = (yield* Mill.client)("own")
    const [took] = yield* Effect.timed(Transaction.run(Effect.replicateEffect(Grind({ ms: 150 }), 10)))
    expect(Duration.toMillis(took)).toBeLessThan(2000)
  }).pipe(onCluster))

it.effect("the calls of transactions take turns too, when a lock is free that they all share", () =>
  Effect.gen(function* () {
    const { Grind, Weigh } = (yield* Mill.client)("locked")
    yield* Effect.forkChild(Transaction.run(Effect.andThen(Grind({ ms: 0 }), Effect.sleep(1500))))
    const seen: Array<number> = []
    const read = Effect.map(Transaction.run(Weigh({ ms: 20 })), (sacks) => seen.push(sacks))
    const reads = Effect.delay(Effect.replicateEffect(read, 20, { concurrency: 20 }), 50)
    expect(Math.max(...yield* waitsBeside(reads, 150))).toBeLessThan(120)
    expect(seen).toEqual(Array(20).fill(1))
  }).pipe(onCluster))

it.effect("calls that turn endless when their lock is free cost others one time limit, and not one each", () =>
  Effect.gen(function* () {
    const { Grind, Jam } = (yield* Mill.client)("locked")
    const holder = yield* Effect.forkChild(Transaction.run(Effect.andThen(Grind({ ms: 0 }), Effect.sleep(1500))))
    const jam = Effect.exit(Transaction.run(Jam(), { timeout: "30 seconds" }))
    const jams = Effect.delay(Effect.replicateEffect(jam, 10, { concurrency: 10 }), 50)
    expect(Math.max(...yield* waitsBeside(jams, 150))).toBeLessThan(2000)
    expect(yield* Fiber.await(holder)).toEqual(Exit.void)
  }).pipe(onCluster))

it.effect.each(["Grind", "Remind"] as const)(
  "slow runs that have waited for different transactions take turns when all of those commit (%s)",
  (procedure) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      const mills = Array.from({ length: 12 }, (_, n) => at(`locked ${n}`))
      const onAll = <A, E>(act: (mill: typeof mills[0]) => Effect.Effect<A, E>) =>
        Effect.forEach(mills, act, { concurrency: "unbounded" })
      const hold = Fiber.join(yield* Effect.forkChild(Effect.sleep(6000)))
      if (procedure === "Remind") yield* onAll(({ Remind }) => Remind({ ms: 100 }))
      yield* Effect.forkChild(
        onAll(({ Grind }) => Transaction.run(Effect.andThen(Grind({ ms: 0 }), hold), { timeout: "30 seconds" })),
      )
      yield* Effect.sleep(100)
      if (procedure === "Grind") yield* Effect.forkChild(onAll(({ Grind }) => Grind({ ms: 100 })))
      yield* Effect.sleep(5500)
      expect(Math.max(...yield* waitsBeside(Effect.void, 150))).toBeLessThan(200)
      yield* Effect.sleep(3000)
      expect(yield* onAll(({ Weigh }) => Weigh({ ms: 0 }))).toEqual(Array(12).fill(2))
    }).pipe(onCluster),
)

it.effect("a call passes a row of commits whose rows are slow to index", () => {
  const Shelf = Actor.make("Shelf", { key: Schema.Int, rpcs: RpcGroup.make(Rpc.make("Put")) })
  const slowly = ({ id }: { id: number }) => (busyFor(20), id)
  const books = Table.schema(Schema.Struct({ id: Schema.Int }), { key: ({ id }) => id, indexes: { slowly } })
  const shelves = Actor.implement(Shelf, {
    tables: { books },
    handlers: { Put: (_, { books }) => books.set({ id: 1 }) },
  })
  return Effect.gen(function* () {
    const at = yield* Shelf.client
    const hold = Fiber.join(yield* Effect.forkChild(Effect.sleep(8000)))
    const put = (key: number) => Transaction.run(Effect.andThen(at(key).Put(), hold), { timeout: "30 seconds" })
    const puts = yield* Effect.forkChild(Effect.forEach(Array(30).keys(), put, { concurrency: 30 }))
    yield* Effect.sleep(7500)
    expect(Math.max(...yield* waitsBeside(Effect.void, 100))).toBeLessThan(250)
    yield* Fiber.join(puts)
  }).pipe(Effect.provide(TestCluster.layer({ services: [server, shelves], timeLimits: true })))
})

it.effect("a call passes a row of commits that each wake a run which nobody can know to be slow", () => {
  const names = Array.from({ length: 12 }, (_, n) => `Stick${n}`)
  const Gate = Actor.make("Gate", { key: Schema.String, rpcs: RpcGroup.make(...names.map((name) => Rpc.make(name))) })
  // The first run for an actor is quick, and all later ones are slow.
  const stick = (_: void, gate: Actor.Self<typeof Gate, number>) =>
    Effect.flatMap(gate.update((runs) => runs + 1), (runs) => spend(runs > 1 ? 100 : 0))
  const handlers = Object.fromEntries(names.map((name) => [name, stick]))
  const gates = Actor.implement(Gate, { state: Schema.Int, initial: 0, handlers })
  return Effect.gen(function* () {
    const at = yield* Gate.client
    const hold = Fiber.join(yield* Effect.forkChild(Effect.sleep(1000)))
    for (const name of names) {
      const call = at(name)[name]!()
      yield* Effect.forkChild(Transaction.run(Effect.andThen(call, hold)))
      yield* Effect.forkChild(Effect.delay(call, 100))
    }
    expect(Math.max(...yield* waitsBeside(Effect.void, 150))).toBeLessThan(350)
  }).pipe(Effect.provide(TestCluster.layer({ services: [server, gates], timeLimits: true })))
})

it.effect.each(["Grind", "Remind"] as const)(
  "a stream of transactions on its actor does not starve a slow run (%s)",
  (procedure) =>
    Effect.gen(function* () {
      const mill = (yield* Mill.client)("locked")
      let commits = 0
      const once = Transaction.run(Effect.andThen(mill.Grind({ ms: 0 }), Effect.sleep(300)))
      const stream = Effect.forever(Effect.map(once, () => commits++))
      const streams = yield* Effect.forkChild(Effect.replicateEffect(stream, 3, { concurrency: 3 }))
      yield* Effect.forkChild(Effect.delay(mill[procedure]({ ms: 100 }), 100))
      yield* Effect.sleep(5000)
      const unseen = Effect.map(mill.Weigh({ ms: 0 }), (sacks) => sacks - commits)
      expect([yield* unseen, commits > 8]).toEqual([1, true])
      yield* Fiber.interrupt(streams)
    }).pipe(onCluster),
)

/** Keeps so many transactions going on a mill, each for 200 ms. */
const keepLocking = Effect.fnUntraced(function* (key: string, count: number) {
  const { Grind } = (yield* Mill.client)(key)
  const once = Transaction.run(Effect.andThen(Grind({ ms: 0 }), Effect.sleep(200)), { timeout: "20 seconds" })
  yield* Effect.forkChild(Effect.replicateEffect(Effect.forever(once), count, { concurrency: count }))
})

it.effect.each([0, 260])(
  "a slow timer runs only a few times beside a queue of transactions, while %d others wait for locks",
  (others) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      const mills = Array.from({ length: others }, (_, n) => at(`other ${n}`))
      for (const { Remind, Grind } of mills) {
        yield* Remind({ ms: 0 })
        const hold = Effect.andThen(Grind({ ms: 0 }), Effect.never)
        yield* Effect.forkChild(Transaction.run(hold, { timeout: "60 seconds" }))
      }
      yield* Effect.andThen(Effect.sleep(1500), at("locked").SieveLater())
      sievings = 0
      yield* keepLocking("locked", 12)
      yield* Effect.sleep(9000)
      expect(yield* at("locked").Weigh({ ms: 0 })).toBeGreaterThan(1000)
      expect(sievings).toBeLessThanOrEqual(others === 0 ? 3 : 4)
    }).pipe(onCluster),
)

it.effect("a call keeps its rank in a queue for locks that is longer than it may wait at a time", () =>
  Effect.gen(function* () {
    yield* Effect.andThen(keepLocking("locked", 25), Effect.sleep(500))
    const [took] = yield* Effect.timed((yield* Mill.client)("locked").Grind({ ms: 0 }))
    expect(Duration.toMillis(took)).toBeLessThan(6000)
  }).pipe(onCluster))

it.effect("an actor's slow call does not wait for the slow messages that it has sent", () =>
  Effect.gen(function* () {
    const { Grind, Spread } = (yield* Mill.client)("sender")
    yield* Effect.all([Grind({ ms: 30 }), Spread({ ms: 100 }), Effect.sleep(500)])
    const [took] = yield* Effect.timed(Grind({ ms: 30 }))
    expect(Duration.toMillis(took)).toBeLessThan(400)
  }).pipe(onCluster))

it.effect("a call to a new actor does not wait for an earlier burst of its own client", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    yield* Effect.forkChild(Effect.forEach(Array(30).keys(), (n) => at(`${n}`).Grind({ ms: 100 }), { concurrency: 30 }))
    const [took] = yield* Effect.delay(Effect.timed(at("new").Grind({ ms: 0 })), 500)
    expect(Duration.toMillis(took)).toBeLessThan(400)
  }).pipe(onCluster))

it.effect.each([700, 2500])(
  "a live query of %i ms gets its answer, and does not depose one leader after another",
  (ms) =>
    Effect.gen(function* () {
      const seen: Array<number> = []
      yield* Effect.forkChild(
        Stream.runForEach(Mill.live("large").Weigh({ ms }), (n) => Effect.sync(() => seen.push(n))),
      )
      const calls = Effect.replicateEffect(Effect.delay((yield* Mill.client)("healthy").Grind({ ms: 0 }), 200), 60)
      yield* calls
      weighings = 0
      yield* calls
      expect([seen, weighings]).toEqual([[0], 0])
    }).pipe(onCluster),
)

it.effect("more calls for a slow actor than a client sends at once do not hold up its calls for another", () =>
  Effect.gen(function* () {
    const burst = Effect.replicateEffect(Effect.exit((yield* Mill.client)("bad").Grind({ ms: 60 })), 1500, {
      concurrency: 1500,
    })
    expect(Math.max(...yield* waitsBeside(burst, 10))).toBeLessThan(160)
  }).pipe(onCluster))

it.effect("long answers that pass the waiting calls of a slow actor fill no session for good", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    const burst = yield* Effect.forkChild(Effect.replicateEffect(at("bad").Grind({ ms: 60 }), 70, { concurrency: 70 }))
    yield* Effect.sleep(300)
    const poured = yield* Effect.replicateEffect(Effect.timed(Effect.asVoid(at("good").Pour({ length: 2e6 }))), 45)
    expect(Math.max(...poured.map(([took]) => Duration.toMillis(took)))).toBeLessThan(400)
    expect(Math.max(...yield* Fiber.join(burst))).toBe(70)
  }).pipe(onCluster))

it.effect("a defect with a huge message is cut, and says so", () =>
  Effect.gen(function* () {
    const text = yield* Effect.catchDefect((yield* Mill.client)("bad").Burst({ length: 3e6 }), (e) =>
      Effect.succeed(`${e}`))
    expect(`${text}`.length).toBeLessThan(66_000)
    expect(text).toContain("cut from 3000000 characters")
  }).pipe(onCluster))

it.effect("a burst for a healthy actor passes a full client whole, and so does the request of a worker", () =>
  Effect.gen(function* () {
    const [at, client] = [yield* Mill.client, yield* ReplicatedClient]
    const burst = (key: string, ms: number, count: number) =>
      Effect.replicateEffect(Effect.exit(at(key).Grind({ ms })), count, { concurrency: count })
    yield* Effect.andThen(Effect.forkChild(burst("bad", 60, 1500)), Effect.sleep(500))
    const ofWorker = Effect.exit(client.call({ service: "Mill", procedure: "_renew", payload: {} }))
    const [took, [exits]] = yield* Effect.timed(Effect.all([burst("good", 0, 200), ofWorker]))
    expect(exits.every(Exit.isSuccess)).toBe(true)
    expect(Duration.toMillis(took)).toBeLessThan(1000)
  }).pipe(onCluster))

it.effect("the time for the JSON of a live answer counts towards its run", () =>
  Effect.gen(function* () {
    const { stringify } = JSON
    using _ = vi.spyOn(JSON, "stringify").mockImplementation((value, ...rest) => {
      if (value?._tag === "Success" && value.value?.[0] === "~") busyFor(20)
      return stringify(value, ...rest)
    })
    const [at, context] = [yield* Mill.client, yield* Effect.context<ReplicatedClient>()]
    const readers = Array.from({ length: 40 }, (_, n) => Stream.runDrain(Mill.live("bad").Show({ length: 1 + n })))
    yield* at("bad").Grind({ ms: 0 })
    const all = Effect.provide(Effect.all(readers, { concurrency: 40 }), context)
    expect(Math.max(...yield* waitsBeside(all, 15))).toBeLessThan(120)
  }).pipe(onCluster))

it.effect.each([1, 30])(
  "beside handlers of %i ms that write a megabyte each, others wait for one write",
  (ms) =>
    Effect.gen(function* () {
      const waits = yield* waitsBeside((yield* Mill.client)("bad").StoreAll({ ms }), 15)
      expect(Math.max(...waits)).toBeLessThan(250)
    }).pipe(overSlowLinks),
)

it.effect("a long message takes effect, although quick calls keep running the same procedure of its actor", () =>
  Effect.gen(function* () {
    const { Grind, Later } = (yield* Mill.client)("mixed")
    yield* Later({ ms: 400 })
    const counts = yield* Effect.replicateEffect(Effect.delay(Grind({ ms: 0 }), 10), 40, { concurrency: 4 })
    expect(Math.max(...counts)).toBe(41)
  }).pipe(onCluster))

it.effect("a long live query is rerun, although quick reads keep running the same procedure of its actor", () =>
  Effect.gen(function* () {
    const { Grind, Weigh } = (yield* Mill.client)("mixed")
    const seen: Array<number> = []
    yield* Grind({ ms: 0 })
    yield* Effect.forkChild(
      Stream.runForEach(Mill.live("mixed").Weigh({ ms: 900 }), (n) => Effect.sync(() => seen.push(n))),
    )
    yield* Effect.replicateEffect(Effect.forkChild(Effect.forever(Effect.delay(Weigh({ ms: 0 }), 10))), 4)
    yield* Effect.delay(Grind({ ms: 0 }), "6 seconds")
    yield* Effect.sleep("6 seconds")
    expect(seen).toEqual([1, 2])
  }).pipe(onCluster))

it.effect.each(["Grind", "Weigh", "Later"] as const)(
  "if 20 actors turn slow together, a healthy one among them does not wait for a run of each: %s",
  (procedure) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      const others = (ms: number) =>
        Effect.forEach(Array(20).keys(), (n) => at(`${n}`)[procedure]({ ms }), { concurrency: "unbounded" })
      const healthy = Effect.fnUntraced(function* (sacks: number) {
        yield* at("healthy")[procedure]({ ms: 0 })
        while (procedure === "Later" && (yield* at("healthy").Weigh({ ms: 0 })) < sacks) yield* Effect.sleep(10)
      })
      yield* Effect.all([others(0), healthy(1), Effect.sleep("1 second")])
      const [, [took]] = yield* Effect.all([others(200), Effect.timed(healthy(2))], { concurrency: 2 })
      expect(Duration.toMillis(took)).toBeLessThan(2000)
    }).pipe(onCluster),
)

it.effect.each(["Grind", "Later"] as const)(
  "a run of 15 ms for a new actor does not wait for an earlier slow burst of other new actors: %s",
  (procedure) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      const slow = (n: number) => Effect.ignore(at(`${n}`)[procedure]({ ms: 100 }))
      yield* Effect.forkChild(Effect.forEach(Array(300).keys(), slow, { concurrency: "unbounded" }))
      yield* Effect.sleep("5 seconds")
      yield* Effect.forkChild(at("late")[procedure]({ ms: 15 }))
      expect(yield* Effect.delay(at("late").Weigh({ ms: 0 }), "1 second")).toBe(1)
    }).pipe(onCluster),
)

it.effect("long reads stop one node at a time, and soon end when their client has given up", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    const read = (n: number) => Effect.ignore(at(`${n}`).Weigh({ ms: 4000 }))
    yield* Effect.forkChild(Effect.forEach(Array(10).keys(), read, { concurrency: "unbounded" }))
    const calls = yield* Effect.replicateEffect(Effect.delay(Effect.timed(at("healthy").Grind({ ms: 0 })), 500), 50)
    expect(Math.max(...calls.map(([took]) => Duration.toMillis(took)))).toBeLessThan(4100)
    weighings = 0
    yield* Effect.sleep("20 seconds")
    expect(weighings).toBe(0)
  }).pipe(onCluster))

it.effect.each([2500, 4500, 8500])(
  "a read of %i ms runs once and gets its answer, although its node falls silent",
  (ms) =>
    Effect.gen(function* () {
      audits = 0
      const [took] = yield* Effect.timed((yield* Mill.client)("large").Audit({ ms }))
      expect(Duration.toMillis(took)).toBeLessThan(ms + 1000)
      yield* Effect.sleep("30 seconds")
      expect(audits).toBe(1)
    }).pipe(onCluster),
)

it.effect.each(
  ([[4500, 2], [14_000, 3], [50_000, 4]] as const).flatMap((row) =>
    [1, 2, 3, 4, 5, 6].map((seed) => [...row, seed] as const)
  ),
)(
  "a live query of %i ms answers within %i runs, and the calls of its client go on (seed %i)",
  ([ms, runs, seed]) =>
    Effect.gen(function* () {
      const call = Effect.delay((yield* Mill.client)("healthy").Pour({ length: 1 }), 1000)
      yield* call
      const [took] = yield* Effect.timed(
        Effect.raceFirst(Stream.runHead(Mill.live("large").Audit({ ms })), Effect.forever(call)),
      )
      expect(Duration.toMillis(took)).toBeLessThan(runs * (ms + 1500))
    }).pipe(
      Effect.provide(TestCluster.layer({ services: [server], timeLimits: true, seed })),
      Effect.provideService(References.MinimumLogLevel, "None"),
    ),
)

it.effect("calls for thousands of actors at once do not hold up a later call of their client", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    const all = Effect.forEach(Array(4000).keys(), (n) => at(`${n}`).Grind({ ms: 2 }), { concurrency: "unbounded" })
    const crowd = yield* Effect.forkChild(all)
    const later = yield* Effect.replicateEffect(Effect.delay(Effect.timed(at("healthy").Pour({ length: 1 })), 500), 5)
    expect(Math.max(...later.map(([took]) => Duration.toMillis(took)))).toBeLessThan(200)
    expect(yield* Fiber.join(crowd)).toEqual(Array(4000).fill(1))
  }).pipe(onCluster))

it.effect("requests for a slow actor that time out hold up no others of their client", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    yield* Effect.replicateEffect(Effect.forkScoped(Effect.forever(Effect.ignore(at("slow").Weigh({ ms: 200 })))), 100)
    const reads = yield* Effect.replicateEffect(Effect.delay(Effect.timed(at("healthy").Weigh({ ms: 0 })), 500), 60)
    expect(Math.max(...reads.map(([took]) => Duration.toMillis(took)))).toBeLessThan(300)
  }).pipe(Effect.scoped, onCluster))

it.effect.each([1, 2, 3, 4, 5, 6])(
  "a long message whose leader crashes takes effect once, and others wait for its hold once (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const [cluster, at] = [yield* TestCluster, yield* Mill.client]
      const leader = yield* cluster.leader
      yield* at("long").Later({ ms: 2500 })
      yield* Effect.delay(cluster.crash(leader), "1 second")
      yield* cluster.restart(leader)
      const waits = yield* Effect.replicateEffect(
        Effect.timed(Effect.delay(at("healthy").Pour({ length: 1 }), 100)),
        100,
      )
      expect(waits.filter(([took]) => Duration.toMillis(took) > 3000)).toHaveLength(1)
      expect(yield* at("long").Weigh({ ms: 0 })).toBe(1)
    }).pipe(
      Effect.provide(TestCluster.layer({ services: [server], timeLimits: true, seed })),
      Effect.provideService(References.MinimumLogLevel, "None"),
    ),
)

it.effect.each([1, 2, 3, 4])(
  "beside long reads and long messages, others wait for one run, and both kinds go on (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      let answers = 0
      const read = (n: number) =>
        Effect.replicateEffect(Effect.ignore(Effect.map(at(`report ${n}`).Weigh({ ms: 1500 }), () => answers++)), 4)
      const neighbours = Effect.andThen(
        Effect.replicateEffect(at("long").Later({ ms: 1500 }), 8),
        Effect.forEach([1, 2, 3], read, { concurrency: "unbounded" }),
      )
      const call = Effect.delay(Effect.timed(at("healthy").Pour({ length: 1 })), 100)
      yield* call
      yield* Effect.forkChild(neighbours)
      const waits = (yield* Effect.replicateEffect(call, 120)).map(([took]) => Duration.toMillis(took))
      // The first tries of two new actors may come out of turn.
      expect(Math.max(...waits)).toBeLessThan(1500 + 2 * 250 + 100)
      expect(yield* at("long").Weigh({ ms: 0 })).toBeGreaterThan(4)
      expect(answers).toBeGreaterThan(1)
    }).pipe(
      Effect.provide(TestCluster.layer({ services: [server], timeLimits: true, seed })),
      Effect.provideService(References.MinimumLogLevel, "None"),
    ),
)

it.effect.each([1, 2, 3])(
  "a long run that is stopped for a look at the heap ends its hold, although its node no longer leads (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const { noteGrowth } = Overruns.prototype
      // At this rate, the heap allows two seconds. But it grows no further.
      const spy = vi.spyOn(Overruns.prototype, "noteGrowth").mockImplementation(function (this: Overruns, run, ms) {
        return noteGrowth.call(this, run, ms, 0.054)
      })
      yield* Effect.addFinalizer(() => Effect.sync(() => spy.mockRestore()))
      const at = yield* Mill.client
      yield* at("long").Later({ ms: 3000 })
      const call = Effect.delay(Effect.timed(at("healthy").Pour({ length: 1 })), 100)
      const waits = (yield* Effect.replicateEffect(call, 60)).map(([took]) =>
        Math.round(Duration.toMillis(took) / 1000)
      )
      expect(waits.filter((seconds) => seconds > 0)).toEqual([2, 3])
      expect(yield* at("long").Weigh({ ms: 0 })).toBe(1)
    }).pipe(
      Effect.scoped,
      Effect.provide(TestCluster.layer({ services: [server], timeLimits: true, seed })),
      Effect.provideService(References.MinimumLogLevel, "None"),
    ),
)

it.effect("a test cluster refuses a read and a live query that a real node could not send", () =>
  Effect.gen(function* () {
    const huge = { length: 2 ** 26 }
    const refusal = { _tag: "Rejected", code: "TooLarge" }
    expect(yield* Effect.flip(Effect.asVoid((yield* Mill.client)("a").Show(huge)))).toMatchObject(refusal)
    expect(yield* Effect.flip(Stream.runDrain(Stream.take(Mill.live("a").Show(huge), 1)))).toMatchObject(refusal)
    expect(yield* (yield* Mill.client)("a").Show({ length: 2 ** 24 })).toHaveLength(2 ** 24)
  }).pipe(onCluster))

it.effect.each([["one actor", 1], ["eight actors", 8]] as const)(
  "eight clients with long live queries of %s all keep getting answers",
  ([, actors]) =>
    Effect.gen(function* () {
      const at = yield* Mill.client
      const answers = Array(8).fill(0)
      for (const n of answers.keys()) {
        const query = Mill.live(`${n % actors}`).Weigh({ ms: 1500 + n })
        const follow = Stream.runForEach(query, () => Effect.sync(() => answers[n]++))
        yield* Effect.forkChild(Effect.provideServiceEffect(follow, ReplicatedClient, yield* Connect))
      }
      yield* Effect.forkChild(Effect.forever(Effect.delay(at("writer").Spread({ ms: 0 }), 500)))
      yield* Effect.sleep("180 seconds")
      // The unluckiest client gets four to eight, by the order in which they happen to begin.
      expect(Math.min(...answers)).toBeGreaterThanOrEqual(3)
    }).pipe(overSlowLinks),
)

it.effect("if calls without a time limit turn slow within a batch, others wait for one of them", () =>
  Effect.gen(function* () {
    const { Sift } = (yield* Mill.client)("sifting")
    const times = [...Array(33).fill(0.01), ...Array(20).fill(60)]
    const burst = Effect.forEach(times, (ms) => Sift({ ms }), { concurrency: "unbounded" })
    expect(Math.max(...yield* waitsBeside(burst, 20))).toBeLessThan(120)
  }).pipe(onCluster))

it.effect("a slow actor's calls do not queue with the tries of a hundred endless ones", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    const call = Effect.delay(Effect.timed(at("healthy").Grind({ ms: 100 })), 400)
    yield* call
    yield* Effect.forEach(Array(100).keys(), (n) => at(`${n}`).Remind({ ms: -1 }))
    const waits = (yield* Effect.replicateEffect(call, 100)).map(([took]) => Duration.toMillis(took))
    // A new leader gives it a short try first, so it may meet an overrun and the halved one that follows.
    expect(Math.max(...waits)).toBeLessThan(8000)
    expect(waits.filter((ms) => ms > 1500).length).toBeLessThan(6)
  }).pipe(onCluster))

it.effect("the retries of a hundred endless timers get only 50 ms each, also if they never had the whole limit", () =>
  Effect.gen(function* () {
    const at = yield* Mill.client
    yield* Effect.forEach(Array(100).keys(), (n) => at(`${n}`).Remind({ ms: -1 }))
    yield* Effect.sleep("150 seconds")
    const call = Effect.delay(Effect.timed(at("healthy").Grind({ ms: 0.1 })), 50)
    const waits = (yield* Effect.replicateEffect(call, 500)).map(([took]) => Duration.toMillis(took))
    expect(Math.max(...waits)).toBeGreaterThan(10)
    expect(Math.max(...waits)).toBeLessThan(100)
  }).pipe(onCluster))
