import { describe, expect, it } from "@effect/vitest"
import {
  Cause,
  Clock,
  Config,
  Console,
  Effect,
  ErrorReporter,
  Fiber,
  Layer,
  Logger,
  Metric,
  Option,
  Random,
  References,
  Schedule,
  Schema,
  Stream,
  Tracer,
} from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"
import process from "node:process"
import { ReplicatedLog, type ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import { ReadOnly, Replica, ReplicatedClient, ReplicatedService } from "../../../src/replicated/mod.ts"
import { Bench, exitOf } from "../Bench.ts"
import { other, scriptedOn, self, world } from "../fixture.ts"
import { valueOf } from "../ScriptedClient.ts"

/** A service that does this work in a call and in a read. */
const doing = (work: Effect.Effect<unknown>) => {
  const answer = { success: Schema.Unknown }
  const handle = (state: null) => Effect.map(work, (result) => [state, result ?? null] as const)
  return ReplicatedService.make("S", {
    rpcs: RpcGroup.make(Rpc.make("Do", answer), Rpc.make("Look", answer).annotate(ReadOnly, true)),
    state: Schema.Null,
    initial: null,
    handlers: { Do: handle, Look: handle },
  })
}

/** Calls the work once at the leader, and waits until a follower has applied it too. */
const callOnTwo = Effect.fnUntraced(function* (log: ReplicatedLogService, work: Effect.Effect<unknown>) {
  const services = [doing(work)]
  const [leader, follower] = [yield* scriptedOn(log, { services }), yield* scriptedOn(log, { id: other, services })]
  const answer = yield* leader.call(yield* leader.open, 0, "S.Do")
  yield* Effect.sleep(10)
  return { answer, follower }
})

const died = (defect: RegExp) => ({ _tag: "Died", defect: expect.stringMatching(defect) })

describe("The logs, spans and metrics of a handler", () => {
  world("logs reach the node's logger once, with their annotations, at the node's level", (log) => {
    const lines: Array<unknown> = []
    const logger = Logger.make(({ fiber, message }) =>
      lines.push([message, fiber.getRef(References.CurrentLogAnnotations)])
    )
    const work = Effect.annotateLogs(Effect.andThen(Effect.logTrace("hidden"), Effect.logDebug("sold", 2)), {
      sku: "a",
    })
    return Effect.gen(function* () {
      const { follower } = yield* callOnTwo(log, work)
      expect(lines).toEqual([[["sold", 2], { sku: "a" }]])
      yield* follower.query("S.Look")
      expect(lines).toHaveLength(2)
    }).pipe(Effect.provide(Logger.layer([logger])), Effect.provideService(References.MinimumLogLevel, "Debug"))
  })

  world("a logger that throws changes no outcome", (log) => {
    const logger = Logger.make(() => {
      throw new Error("the disk is full")
    })
    return callOnTwo(log, Effect.as(Effect.logError("sold"), 7)).pipe(
      Effect.map(({ answer }) => expect(valueOf(answer)).toBe(7)),
      Effect.provide(Logger.layer([logger])),
    )
  })

  world("spans reach the node's tracer once, nested and ended", (log) => {
    const spans: Array<Tracer.NativeSpan> = []
    const tracer = Tracer.make({
      span: (options) => {
        const span = new Tracer.NativeSpan(options)
        spans.push(span)
        return span
      },
    })
    const work = Effect.annotateCurrentSpan("sku", "a").pipe(Effect.withSpan("inner"), Effect.withSpan("outer"))
    return Effect.gen(function* () {
      yield* callOnTwo(log, work)
      expect(spans.map(({ name, status }) => [name, status._tag])).toEqual([["outer", "Ended"], ["inner", "Ended"]])
      expect(spans[1]?.attributes.get("sku")).toBe("a")
      expect(spans[1] && Option.getOrNull(spans[1].parent)).toBe(spans[0])
    }).pipe(Effect.withTracer(tracer), Effect.withTracerEnabled(true))
  })

  world("the console and error reports reach the node's once", (log) => {
    const heard: Array<unknown> = []
    const work = Effect.andThen(Console.info("sold"), ErrorReporter.report(Cause.fail(new Error("odd"))))
    return callOnTwo(log, work).pipe(
      Effect.map(() => expect(heard).toEqual(["sold", "odd"])),
      Effect.provideService(Console.Console, { ...console, info: (text: unknown) => heard.push(text) }),
      Effect.provide(ErrorReporter.layer([ErrorReporter.make(({ error }) => heard.push(error.message))])),
    )
  })

  world("a metric counts once, in the node's registry, and cannot be read", (log) => {
    const sales = Metric.counter("sales")
    return Effect.gen(function* () {
      const { answer } = yield* callOnTwo(log, Effect.andThen(Metric.update(sales, 3), Metric.value(sales)))
      expect((yield* Metric.value(sales)).count).toBe(3)
      expect(answer).toMatchObject({ exit: died(/value of a metric.*keep the number in the state/) })
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
  })
})

it("a snapshot of metrics is refused, although this replica has none yet", () => {
  const bench = new Bench(doing(Metric.snapshot))
  expect(exitOf(bench.call(bench.open(), "S.Do"))).toEqual({ ...died(/value of a metric/), code: "Thrown" })
})

it("the ids of spans are the same on every replica, differ between spans, and leave Random alone", () => {
  const twice = (work: Effect.Effect<unknown>) => {
    const bench = new Bench(doing(work))
    const session = bench.open()
    return [exitOf(bench.call(session, "S.Do")), exitOf(bench.call(session, "S.Do"))]
  }
  const id = Effect.currentSpan.pipe(
    Effect.map((span) => [span.traceId, span.spanId]),
    Effect.withSpan("a"),
    Effect.orDie,
  )
  const exits = twice(Effect.all([id, id]))
  expect(twice(Effect.all([id, id]))).toEqual(exits)
  expect(new Set(JSON.stringify(exits).match(/[0-9a-f]{16,}/g)).size).toBe(8)
  expect(twice(Effect.andThen(id, Random.next))).toEqual(twice(Random.next))
})

describe("a schedule", () => {
  const exitUnder = (rules: number, work: Effect.Effect<unknown>) => {
    const bench = new Bench(doing(work))
    bench.rules = rules
    return exitOf(bench.call(bench.open(), "S.Do"))
  }
  const third = Effect.flatMap(
    Schedule.CurrentMetadata,
    ({ attempt }) => attempt < 2 ? Effect.fail("no") : Effect.succeed(3),
  )

  it("without a delay retries and repeats, but not in entries of older versions", () => {
    const retried = Effect.orDie(Effect.retry(third, { times: 5 }))
    expect(exitUnder(2, retried)).toMatchObject({ value: 3 })
    expect(exitUnder(2, Effect.repeat(Effect.void, Schedule.recurs(2)))).toMatchObject({ value: 2 })
    expect(exitUnder(1, retried)).toEqual(died(/it suspended/))
  })

  it("with a delay, or without an end, is refused", () => {
    expect(exitUnder(2, Effect.orDie(Effect.retry(third, Schedule.spaced(1))))).toEqual(died(/it suspended/))
    expect(exitUnder(2, Effect.repeat(Effect.void, Schedule.forever))).toEqual(died(/give the schedule a limit/))
  })
})

describe("Config", () => {
  const path = Effect.orDie(Config.withDefault(Config.String("PATH"), "none"))

  world(
    "is refused with the cure, even if it has a default",
    (log) =>
      Effect.map(
        callOnTwo(log, path),
        ({ answer }) => expect(answer).toMatchObject({ exit: died(/may not use Config.*pass it in the payload/) }),
      ),
  )

  it("shows the environment to entries of older versions, and only to those", () => {
    const bench = Bench.ofCommands(doing(path))
    const session = bench.open()
    bench.rules = 1
    expect(exitOf(bench.call(session, "S.Do"))).toEqual({ _tag: "Success", value: process.env.PATH })
    bench.rules = 2
    expect(exitOf(bench.call(session, "S.Do"))).toEqual(died(/may not use Config/))
  })
})

describe("the clock in a read", () => {
  world(
    "shows the present in a quiet cluster, and the leader puts that time into the log",
    (log) =>
      Effect.gen(function* () {
        const services = [doing(Clock.currentTimeMillis)]
        const leader = yield* scriptedOn(log, { services })
        yield* leader.close(yield* leader.open)
        yield* Effect.sleep("1 hour")
        const nowMs = Math.floor(yield* Clock.currentTimeMillis)
        expect(valueOf(yield* leader.query("S.Look"))).toBe(nowMs)
        yield* Effect.sleep(1)
        const restarted = yield* scriptedOn(log, { id: other, services })
        yield* Effect.sleep(1)
        expect(valueOf(yield* restarted.query("S.Look", null, "stale"))).toBeGreaterThanOrEqual(nowMs)
      }),
  )

  world("makes a follower refer to the leader, which a log or a span does not", (log) =>
    Effect.gen(function* () {
      const { follower } = yield* callOnTwo(log, Clock.currentTimeMillis)
      expect(yield* follower.query("S.Look")).toMatchObject({ _tag: "NotLeader", leader: self })
      const traced = yield* scriptedOn(log, {
        id: other,
        services: [doing(Effect.withSpan(Effect.logTrace("a"), "b"))],
      })
      expect(valueOf(yield* traced.query("S.Look"))).toBe(null)
    }))
})

describe("a deadline", () => {
  const Seat = ReplicatedService.make("Seat", {
    rpcs: RpcGroup.make(
      Rpc.make("Hold", { success: Schema.Int }),
      Rpc.make("Look", { success: Schema.Tuple([Schema.Boolean, Schema.Int]) }).annotate(ReadOnly, true),
    ),
    state: Schema.NullOr(Schema.Int),
    initial: null,
    changes: Schema.String,
    handlers: {
      Hold: () => Effect.map(Clock.currentTimeMillis, (nowMs) => [nowMs + 5000, nowMs + 5000]),
      Look: (until) => Effect.map(Clock.currentTimeMillis, (nowMs) => [until, [until !== null, nowMs]]),
    },
    deadlines: { next: (until) => until ?? undefined, onDue: () => Effect.succeed([null, ["free"]]) },
  })

  world(
    "that the log is slow to reach holds up reads, and stops the clock of stale ones",
    (log) =>
      Effect.gen(function* () {
        const slow: ReplicatedLogService = { ...log, propose: (command) => Effect.delay(log.propose(command), 300) }
        const client = yield* scriptedOn(slow, { services: [Seat] })
        const untilMs = Number(valueOf(yield* client.call(yield* client.open, 0, "Seat.Hold")))
        yield* Effect.sleep(untilMs + 10 - (yield* Clock.currentTimeMillis))
        expect(valueOf(yield* client.query("Seat.Look", null, "stale"))).toEqual([true, untilMs - 1])
        expect(valueOf(yield* client.query("Seat.Look"))).toEqual([false, expect.any(Number)])
      }),
  )

  const alone = Layer.unwrap(Effect.map(Replica, (a) => ReplicatedClient.layerMemory({ a }))).pipe(
    Layer.provide(Replica.layer({ id: self, services: [Seat] })),
    Layer.provide(ReplicatedLog.layerMemory(self)),
  )

  it.effect("is reached by TestClock.adjust, to the millisecond, for reads and for watches", () =>
    Effect.gen(function* () {
      const { Hold, Look } = yield* Seat.client
      yield* Hold()
      yield* TestClock.adjust(4999)
      expect(yield* Look()).toEqual([true, 4999])
      yield* TestClock.adjust(1)
      expect(yield* Look()).toEqual([false, 5000])
      yield* Hold()
      const watch = yield* Effect.forkChild(Stream.runHead(Seat.watch({ from: 2 })))
      yield* TestClock.adjust(5000)
      yield* Effect.replicateEffect(Effect.yieldNow, 20)
      expect(watch.pollUnsafe()).toBeDefined()
      expect(Option.getOrThrow(yield* Fiber.join(watch)).changes).toEqual(["free"])
    }).pipe(Effect.provide(alone)))
})
