/** Runs of a second or more move the lead, and send clients to other nodes. Everybody must still get a turn. */
import { expect, it } from "@effect/vitest"
import { Clock, Duration, Effect, References, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly, Transaction } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"

const work = { ms: Schema.Finite, name: Schema.String }
const Counts = Schema.Record(Schema.String, Schema.Int)

const Hub = Actor.make("Hub", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Work", { payload: work }),
    Rpc.make("Other", { payload: work }),
    Rpc.make("Send", { payload: { ms: Schema.Finite, count: Schema.Int } }),
    Rpc.make("Third", { payload: work }),
    Rpc.make("Fourth", { payload: work }),
    Rpc.make("Fill", { payload: { ms: Schema.Finite, procedure: Schema.Literals(["Work", "Third", "Fourth"]) } }),
    Rpc.make("Repeat", { payload: work }),
    Rpc.make("Report", { payload: work }).annotate(ReadOnly, true),
    Rpc.make("Today", { payload: { ms: Schema.Finite }, success: Schema.Finite }).annotate(ReadOnly, true),
    Rpc.make("Counts", { success: Counts }).annotate(ReadOnly, true),
  ),
})

/** The names of the reads that have run to their end. */
const reports: Array<string> = []

const counted = ({ ms, name }: { readonly ms: number; readonly name: string }) => (counts: typeof Counts.Type) => {
  busyFor(ms)
  return { ...counts, [name]: (counts[name] ?? 0) + 1 }
}

const server = Actor.implement(Hub, {
  state: Counts,
  initial: {},
  handlers: {
    Work: (work, hub) => Effect.asVoid(hub.update(counted(work))),
    Other: (work, hub) => Effect.asVoid(hub.update(counted(work))),
    Send: ({ count, ms }, { key }) =>
      Effect.replicateEffect(Hub.send("hub").Work({ ms, name: key }), count, { discard: true }),
    Third: (work, hub) => Effect.asVoid(hub.update(counted(work))),
    Fourth: (work, hub) => Effect.asVoid(hub.update(counted(work))),
    Fill: ({ ms, procedure }, { key }) =>
      Effect.replicateEffect(Hub.send(key)[procedure]({ ms, name: "runs" }), 50, { discard: true }),
    Repeat: (work, hub) => hub.timer("tick", { every: "5 seconds" }).Other(work),
    Report: ({ ms, name }) => Effect.sync(() => void (busyFor(ms), reports.push(name))),
    Today: ({ ms }) => Effect.tap(Clock.currentTimeMillis, () => Effect.sync(() => busyFor(ms))),
    Counts: (_, hub) => hub.state,
  },
})

const onCluster = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  test.pipe(
    Effect.provide(TestCluster.layer({ services: [server], timeLimits: true })),
    Effect.provideService(References.MinimumLogLevel, "None"),
  )

/** The longest time that any of these callers needs. Each makes so many calls, with a pause before each. */
const longestOf = <E>(callers: number, calls: number, call: (caller: number, at: number) => Effect.Effect<void, E>) =>
  Effect.forEach(
    Array(callers).keys(),
    (caller) => Effect.forEach(Array(calls).keys(), (at) => Effect.delay(Effect.timed(call(caller, at)), 1000)),
    { concurrency: "unbounded" },
  ).pipe(Effect.map((all) => Math.max(...all.flat().map(([took]) => Duration.toMillis(took)))))

it.effect.each([1000, 2000])(
  "senders take turns at one receiver, with messages of %i ms",
  (ms) =>
    Effect.gen(function* () {
      const at = yield* Hub.client
      const send = ([sender, count]: [string, number]) => at(sender).Send({ ms, count })
      yield* Effect.forEach(Object.entries({ a: 1, b: 50, c: 50 }), send, { concurrency: "unbounded" })
      yield* Effect.sleep(20 * ms)
      const { a, b, c } = yield* at("hub").Counts()
      expect(a).toBe(1)
      expect(Math.abs(b! - c!)).toBeLessThanOrEqual(1)
    }).pipe(onCluster),
)

it.effect.each([0, 1500])(
  "a timer of %i ms keeps firing between the long messages of two senders",
  (ms) =>
    Effect.gen(function* () {
      const at = yield* Hub.client
      yield* at("hub").Repeat({ ms, name: "ticks" })
      yield* Effect.forEach(["a", "b"], (sender) => at(sender).Send({ ms: 1500, count: 50 }))
      yield* Effect.sleep("60 seconds")
      expect((yield* at("hub").Counts())["ticks"]).toBeGreaterThanOrEqual(7)
    }).pipe(onCluster),
)

it.effect.each([[8, 50, 4800], [4, 50, 2000], [3, 300, 4800]] as const)(
  "%i callers with runs of %i ms each wait for one message of %i ms",
  ([callers, ownMs, ms]) =>
    Effect.gen(function* () {
      const at = yield* Hub.client
      const call = (caller: number) => at(`${caller}`).Other({ ms: ownMs, name: "" })
      yield* longestOf(callers, 1, call)
      yield* at("busy").Send({ ms, count: 30 })
      expect(yield* longestOf(callers, 8, call)).toBeLessThan(ms + 2 * callers * ownMs + 700)
    }).pipe(onCluster),
)

it.effect("new actors with runs of 120 ms each wait for one message of the same procedure", () =>
  Effect.gen(function* () {
    const at = yield* Hub.client
    const call = (caller: number, n: number) => at(`${caller}.${n}`).Work({ ms: 120, name: "" })
    yield* longestOf(4, 1, (caller) => call(caller, -1))
    yield* at("busy").Send({ ms: 4500, count: 30 })
    expect(yield* longestOf(4, 8, call)).toBeLessThan(4500 + 1500)
  }).pipe(onCluster))

it.effect("callers with runs of 300 ms each wait for one long read", () =>
  Effect.gen(function* () {
    const at = yield* Hub.client
    const call = (caller: number) => at(`${caller}`).Work({ ms: 300, name: "" })
    yield* longestOf(4, 1, call)
    const read = Effect.delay(Effect.ignore(at("reader").Report({ ms: 4500, name: "" })), 500)
    yield* Effect.forkChild(Effect.replicateEffect(read, 30))
    expect(yield* longestOf(4, 12, call)).toBeLessThan(4500 + 2500)
  }).pipe(onCluster))

it.effect("a call of 300 ms waits for one message, while three procedures begin with long ones", () =>
  Effect.gen(function* () {
    const at = yield* Hub.client
    const call = (caller: number) => at(`${caller}`).Other({ ms: caller === 0 ? 300 : 60, name: "" })
    yield* longestOf(2, 2, call)
    const fill = (procedure: "Work" | "Third" | "Fourth") => at(procedure).Fill({ procedure, ms: 4800 })
    yield* Effect.forEach(["Work", "Third", "Fourth"] as const, fill, { concurrency: "unbounded" })
    // The first tries of all three come on top.
    expect(yield* longestOf(2, 8, call)).toBeLessThan(4800 + 2500)
  }).pipe(onCluster))

it.effect("the first call of 300 ms gets its answer beside long messages and long reads", () =>
  Effect.gen(function* () {
    const at = yield* Hub.client
    yield* at("busy").Send({ ms: 4000, count: 30 })
    yield* Effect.forkChild(Effect.replicateEffect(Effect.ignore(at("reader").Report({ ms: 4000, name: "" })), 30))
    yield* Effect.sleep("9 seconds")
    expect(yield* longestOf(1, 1, () => at("new").Other({ ms: 300, name: "" }))).toBeLessThan(4000 + 1500)
  }).pipe(onCluster))

it.effect("new actors with calls of 100 ms pass those with calls of three seconds", () =>
  Effect.gen(function* () {
    const at = yield* Hub.client
    const slow = (caller: number, n: number) => Effect.ignore(at(`slow ${caller}.${n}`).Work({ ms: 3000, name: "" }))
    yield* Effect.forkChild(longestOf(4, 30, slow))
    yield* Effect.sleep("9 seconds")
    expect(yield* longestOf(1, 6, (_, n) => at(`${n}`).Work({ ms: 100, name: "" }))).toBeLessThan(3000 + 2000)
  }).pipe(onCluster))

it.effect("long reads that ask for the time get their answers while long messages move the lead", () =>
  Effect.gen(function* () {
    const at = yield* Hub.client
    const read = () => Effect.asVoid(at("reader").Today({ ms: 1100 }))
    yield* longestOf(1, 1, read)
    yield* at("busy").Send({ ms: 4000, count: 30 })
    expect(yield* longestOf(1, 10, read)).toBeLessThan(4000 + 1100 + 2000)
  }).pipe(onCluster))

it.effect("so do long live queries, beside a quick one of the same client", () =>
  Effect.gen(function* () {
    const answers = { long: 0, quick: 0 }
    const follow = (name: keyof typeof answers, ms: number) =>
      Effect.forkChild(Stream.runForEach(Hub.live(name).Today({ ms }), () => Effect.sync(() => answers[name]++)))
    yield* Effect.all([follow("long", 1100), follow("quick", 0)])
    yield* (yield* Hub.client)("busy").Send({ ms: 4000, count: 30 })
    yield* Effect.sleep("60 seconds")
    expect(Math.min(answers.long, answers.quick)).toBeGreaterThanOrEqual(7)
  }).pipe(onCluster))

it.effect("five callers with runs of 400 ms take turns while messages of a second move the lead", () =>
  Effect.gen(function* () {
    const at = yield* Hub.client
    const call = (caller: number) => at(`${caller}`).Other({ ms: 400, name: "" })
    yield* longestOf(5, 2, call)
    yield* at("busy").Send({ ms: 1000, count: 100 })
    expect(yield* longestOf(5, 12, call)).toBeLessThan(8000)
  }).pipe(onCluster))

it.effect("each slow call of a transaction waits for one run of 500 ms, so five of them commit in time", () =>
  Effect.gen(function* () {
    const at = yield* Hub.client
    const step = Effect.delay(at("patient").Other({ ms: 300, name: "steps" }), 30)
    yield* step
    yield* Effect.forkChild(Effect.replicateEffect(at("busy").Work({ ms: 500, name: "" }), 200))
    yield* Effect.sleep("3 seconds")
    yield* Transaction.run(Effect.replicateEffect(step, 5))
    expect(yield* at("patient").Counts()).toEqual({ steps: 6 })
  }).pipe(onCluster))

it.effect.each([9000, 10_500, 12_000, 16_000])(
  "the first read of 300 ms, after %i ms, goes before the next read of an actor that also has long messages",
  (afterMs) =>
    Effect.gen(function* () {
      const at = yield* Hub.client
      yield* at("busy").Send({ ms: 3500, count: 30 })
      yield* Effect.forkChild(Effect.replicateEffect(Effect.ignore(at("hub").Report({ ms: 3500, name: "" })), 30))
      yield* Effect.sleep(afterMs - 1000)
      expect(yield* longestOf(1, 1, () => at("new").Report({ ms: 300, name: "" }))).toBeLessThan(2 * 3500 + 1500)
    }).pipe(onCluster),
)

it.effect.each([2000, 2500])(
  "two readers get all their answers to reads of %i ms, and none runs twice",
  (ms) =>
    Effect.gen(function* () {
      const at = yield* Hub.client
      reports.length = 0
      const longestMs = yield* longestOf(2, 6, (caller, n) => at(`${caller}`).Report({ ms, name: `${caller}.${n}` }))
      expect(longestMs).toBeLessThan(2 * ms + 2000)
      expect(reports).toHaveLength(12)
    }).pipe(onCluster),
)

it.effect.each([[4000, 100], [3500, 400]] as const)(
  "reads of %i ms get their answers beside an actor whose calls take %i ms",
  ([ms, otherMs]) =>
    Effect.gen(function* () {
      const at = yield* Hub.client
      yield* Effect.forkChild(Effect.replicateEffect(at("busy").Work({ ms: otherMs, name: "" }), 1000))
      const longestMs = yield* longestOf(1, 8, () => at("reader").Report({ ms, name: "" }))
      expect(longestMs).toBeLessThan(2 * ms + 1000)
    }).pipe(onCluster),
)
