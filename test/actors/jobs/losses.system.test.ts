/** Attempts whose process ends, stops or is cut off. */
import { expect } from "@effect/vitest"
import { Clock, Effect, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, TimeLimit } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import * as Queues from "../../../src/services/stores/queue/all.ts"
import { entries, hall, inbox, inCluster, room, textsOf } from "../fixture.ts"
import { probe, Process, reporting, startProcess, supervise, untaken } from "./fixture.ts"

const crash = Effect.flatMap(Process, ({ kill }) => Effect.andThen(Effect.delay(kill, 200), Effect.never))

const attemptsOf = ({ events }: ReturnType<typeof probe>) => events.filter((event) => event.startsWith("begin")).length

const lone = probe(() => crash, { retry: Schedule.recurs(0) })
const loneProgram = reporting(untaken(lone.job))
inCluster("a job that ends its process three times is given up", function* () {
  yield* Effect.andThen(lone.enqueue(["bad"]), supervise(loneProgram[0]))
  yield* Effect.sleep("60 seconds")
  expect([yield* textsOf("ann"), attemptsOf(lone)]).toEqual([["bad: Lost"], 3])
}, { services: loneProgram })

// Chance decides whose trial comes first. If it is that of the long job, the third loss does not show which is at fault.
for (const seed of [1, 2, 3, 4, 5, 6]) {
  const poison = probe(() => crash, { retry: Schedule.recurs(0) }, "Poison")
  const innocent = probe((text) => Effect.sleep(text === "long" ? "25 seconds" : "1 second"))
  const services = reporting(untaken(poison.job), untaken(innocent.job))
  inCluster(`beside others it gets one more attempt at most, and they are not given up (seed ${seed})`, function* () {
    yield* Effect.all([innocent.enqueue(["a", "long", "b"]), poison.enqueue(["bad"])])
    yield* supervise(services[0])
    yield* Effect.sleep("2 minutes")
    expect((yield* textsOf("ann")).toSorted()).toEqual(["a: done", "b: done", "bad: Lost", "long: done"])
    expect(attemptsOf(poison)).toBeOneOf([3, 4])
  }, { services, seed })
}

for (const isOfSameName of [false, true]) {
  const waitsMs: Array<number> = []
  const note = (text: string) => Effect.map(Clock.currentTimeMillis, (nowMs) => void waitsMs.push(nowMs - Number(text)))
  const act = (text: string) => text === "bad" ? crash : Effect.delay(note(text), "1 second")
  const [bad, other] = [probe(act, {}, "Poison"), probe(act)]
  const services = reporting(untaken(bad.job), untaken(other.job))
  const title = `jobs of ${isOfSameName ? "its" : "another"} name wait only once for one that always blocks its worker`
  inCluster(title, function* () {
    // A process that is blocked comes back only after its leases have ended.
    yield* Effect.andThen(bad.enqueue(["bad"]), supervise(services[0], 17_000))
    for (let at = 0; at < 30; at++) {
      const nowMs = yield* Effect.delay(Clock.currentTimeMillis, "2 seconds")
      yield* (isOfSameName ? bad : other).enqueue([`${nowMs}`], {}, { ...hall, name: `${at}` })
    }
    yield* Effect.sleep("40 seconds")
    expect(yield* textsOf("ann")).toContain("bad: Lost")
    expect(waitsMs).toHaveLength(30)
    expect(Math.max(...waitsMs)).toBeLessThan(22_000)
  }, { services })
}

const unheard = probe(() => Effect.never)
inCluster("without onResult, a job that is lost three times is listed with its attempts and its reason", function* () {
  const { crash, nodes, restart } = yield* TestCluster
  yield* unheard.enqueue(["a"])
  for (let loss = 0; loss < 3; loss++) {
    yield* Effect.sleep("1 second")
    yield* Effect.andThen(
      Effect.forEach(nodes, crash, { concurrency: 3 }),
      Effect.forEach(nodes, restart, { concurrency: 3 }),
    )
    yield* Effect.sleep("17 seconds")
  }
  const lastError = expect.stringContaining("lost 3 times")
  expect(yield* entries).toMatchObject([{ kind: "failed", fault: { error: lastError } }])
  expect((yield* Queues.list({})).jobs).toMatchObject([{ queue: "job/Probe", state: "failed", attempts: 3, lastError }])
}, { services: [room([unheard.job]), inbox()] })

const stopped = probe((_, attempt) => attempt < 5 ? Effect.never : Effect.void, { retry: Schedule.recurs(0) })
const stoppedProgram = reporting(untaken(stopped.job))
inCluster("a worker that stops in order frees its job at once, and that is neither a loss nor a failure", function* () {
  yield* stopped.enqueue(["a"])
  for (let life = 0; life < 5; life++) {
    const { stop } = yield* startProcess("worker", stoppedProgram[0])
    yield* Effect.delay(stop, 500)
  }
  expect([stopped.events.at(-1), yield* textsOf("ann")]).toEqual(["end a 5", ["a: done"]])
}, { services: stoppedProgram })

const lasting = probe((_, attempt) => attempt < 14 ? Effect.never : Effect.void, { timeout: Infinity })
const lastingProgram = reporting(untaken(lasting.job))
inCluster("attempts that have run for ten minutes do not count when they are given back", function* () {
  yield* lasting.enqueue(["a"])
  for (let count = 0; count < 12; count++) {
    yield* Effect.delay(
      (yield* startProcess("worker", lastingProgram[0])).stop,
      count === 5 || count === 6 ? 610_000 : 500,
    )
  }
  expect(yield* entries).toMatchObject([{ progress: { losses: 0 } }])
}, { services: lastingProgram })

const signal = Effect.flatMap(Process, ({ stop }) => Effect.andThen(Effect.delay(stop, 200), Effect.never))
const signalling = probe((text) => text === "bad" ? signal : Effect.sleep("2 seconds"))
const signallingProgram = reporting(untaken(signalling.job))
inCluster("a job that keeps stopping its worker in order is given up, and the one beside it ends", function* () {
  yield* Effect.andThen(signalling.enqueue(["bad", "good"]), supervise(signallingProgram[0]))
  expect((yield* Effect.delay(textsOf("ann"), "60 seconds")).toSorted()).toEqual(["bad: Lost", "good: done"])
}, { services: signallingProgram })

const cutOff = probe((_, attempt) => Effect.sleep(attempt === 1 ? "1 hour" : "1 second"))
const cutProgram = reporting(untaken(cutOff.job))
inCluster("a worker that cannot renew its lease stops its attempt before another begins", function* () {
  const { cut } = yield* startProcess("first", cutProgram[0])
  yield* Effect.andThen(cutOff.enqueue(["a"]), Effect.sleep("4 seconds"))
  yield* Effect.andThen(cut, startProcess("second", cutProgram[0]))
  yield* Effect.sleep("16 seconds")
  expect(cutOff.events).toEqual(["begin a 1", "stop a 1", "begin a 2", "end a 2"])
}, { services: cutProgram })

const patient = probe(() => Effect.sleep("16 seconds"))
inCluster("an attempt goes on while its cluster takes no calls for eight seconds", function* () {
  const { heal, partition } = yield* TestCluster
  yield* Effect.andThen(patient.enqueue(["a"]), Effect.sleep("2900 millis"))
  yield* Effect.andThen(partition(["a"], ["b"]), Effect.delay(heal, "8 seconds"))
  yield* Effect.sleep("6 seconds")
  expect([patient.events, yield* textsOf("ann")]).toEqual([["begin a 1", "end a 1"], ["a: done"]])
}, { services: reporting(patient.job) })

const paused = probe((_, attempt) => attempt === 1 ? Effect.fail("down") : Effect.void, {
  retry: Schedule.spaced("1 minute"),
})
inCluster("a pause ends at its date, although all nodes were down meanwhile", function* () {
  const { crash, nodes, restart } = yield* TestCluster
  yield* Effect.andThen(paused.enqueue(["a"]), Effect.sleep("1 second"))
  yield* Effect.andThen(Effect.forEach(nodes, crash), Effect.sleep("55 seconds"))
  yield* Effect.andThen(Effect.forEach(nodes, restart, { concurrency: 3 }), Effect.sleep("3 seconds"))
  expect(paused.events).toHaveLength(2)
  yield* Effect.sleep("3 seconds")
  expect(yield* textsOf("ann")).toEqual(["a: done"])
}, { services: reporting(paused.job) })

const hanging = probe((text) => text === "hangs" ? Effect.uninterruptible(Effect.never) : Effect.void, {
  concurrency: 1,
  timeout: "1 second",
  retry: Schedule.recurs(0),
})
inCluster("an attempt that cannot be interrupted fails all the same, and frees its place", function* () {
  yield* hanging.enqueue(["hangs", "next"], { orderBy: 1 })
  yield* Effect.sleep("12 seconds")
  expect(yield* textsOf("ann")).toEqual([expect.stringContaining("hangs: an attempt took over 1s"), "next: done"])
}, { services: reporting(hanging.job) })

const late = probe((text) => text === "bad" ? Effect.delay(crash, "20 seconds") : Effect.sleep("30 seconds"))
const lateProgram = reporting(untaken(late.job))
inCluster("long jobs that were lost together run side by side again, and only the bad one is given up", function* () {
  yield* late.enqueue(["bad", ..."cdefghij"])
  yield* supervise(lateProgram[0])
  yield* Effect.sleep("260 seconds")
  expect((yield* textsOf("ann")).toSorted()).toEqual(["bad: Lost", ...Array.from("cdefghij", (it) => `${it}: done`)])
}, { services: lateProgram })

for (const isOfSameName of [false, true]) {
  const act = (text: string) => text === "long" ? Effect.sleep("30 seconds") : crash
  const [bad, other] = [probe(act, {}, "Poison"), probe(act)]
  const services = reporting(untaken(bad.job), untaken(other.job))
  inCluster(
    `a long job ends beside a stream of crashing jobs of ${isOfSameName ? "its" : "another"} name`,
    function* () {
      yield* bad.enqueue(Array.from({ length: 100 }, (_, at) => `bad ${at}`))
      yield* (isOfSameName ? bad : other).enqueue(["long"], {}, { ...hall, name: "attic" })
      yield* supervise(services[0])
      yield* Effect.sleep("5 minutes")
      expect(yield* textsOf("ann")).toContain("long: done")
    },
    { services },
  )
}

for (const crashMs of [0, 2000]) {
  const beganMs: Array<number> = []
  const note = Effect.map(Clock.currentTimeMillis, (nowMs) => void beganMs.push(nowMs))
  const mixed = probe((text) => text === "quick" ? note : text === "bad" ? Effect.delay(crash, crashMs) : Effect.never)
  const services = reporting(untaken(mixed.job))
  inCluster(`quick jobs go on while eight long ones share the blame for a crash after ${crashMs} ms`, function* () {
    yield* mixed.enqueue([..."cdefghij", "bad"])
    yield* supervise(services[0])
    yield* Effect.replicateEffect(Effect.delay(mixed.enqueue(["quick"], {}, { ...hall, name: "attic" }), 500), 400)
    const longGaps = beganMs.slice(1).map((ms, at) => ms - beganMs[at]!).filter((ms) => ms > 3000)
    // Chance decides whether the bad job is lost a fourth time. Its next trial then keeps others out, at any age.
    const hasLongTrial = crashMs > 0 || mixed.events.includes("begin bad 5")
    expect(longGaps.length).toBeLessThanOrEqual(hasLongTrial ? 1 : 0)
    expect(Math.max(0, ...longGaps)).toBeLessThan(24_000)
    expect((yield* textsOf("ann")).filter((text) => text !== "quick: done")).toEqual(["bad: Lost"])
  }, { services })
}

for (
  const [agesMs, count] of [[[2000, 2000, 6500], 8], [[2000, 2000, 4300], 8], [[11_000], 30], [[14_000], 10]] as const
) {
  const crashAt = (attempt: number) => Effect.delay(crash, agesMs[attempt - 1] ?? agesMs.at(-1)!)
  const all = probe((text, attempt) => text === "bad" ? crashAt(attempt) : Effect.sleep("20 seconds"), {
    concurrency: 64,
  })
  const services = reporting(untaken(all.job))
  inCluster(`none of ${count} healthy jobs is given up beside one that crashes after ${agesMs} ms`, function* () {
    yield* supervise(services[0])
    yield* all.enqueue(["bad"])
    for (let at = 0; at < count; at++) {
      yield* Effect.delay(all.enqueue(["good"], {}, { ...hall, name: `${at}` }), agesMs[0] / count)
    }
    yield* Effect.sleep("6 minutes")
    expect((yield* textsOf("ann")).toSorted()).toEqual(["bad: Lost", ...Array(count).fill("good: done")])
  }, { services })
}

const undecided = probe((text) => text === "fails" ? Effect.fail("down") : Effect.void, {
  concurrency: 1,
  timeout: "1 second",
  retry: Schedule.tap(Schedule.recurs(2), () => Effect.uninterruptible(Effect.never)),
})
inCluster("a step of a Schedule that cannot be interrupted ends its job, and frees its place", function* () {
  yield* undecided.enqueue(["fails", "next"], { orderBy: 1 })
  yield* Effect.sleep("75 seconds")
  expect(yield* textsOf("ann")).toEqual([expect.stringContaining("took too long to decide"), "next: done"])
}, { services: reporting(undecided.job) })

const Books = Actor.make("Books", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Begin"), Rpc.make("Close").annotate(TimeLimit, "30 seconds")),
})
const books = Actor.implement(Books, {
  handlers: {
    Begin: (_, { key }) => Effect.replicateEffect(Books.send(key, { after: 1000 }).Close(), 4, { discard: true }),
    Close: () => Effect.sync(() => busyFor("28 seconds")),
  },
})
const bystander = probe(() => Effect.sleep("150 seconds"))
inCluster("after the first long run of another actor, an attempt keeps its lease through the others", function* () {
  yield* Effect.andThen(bystander.enqueue(["a"]), (yield* Books.client)("year").Begin())
  yield* Effect.sleep("220 seconds")
  expect(bystander.events).toEqual(["begin a 1", "stop a 1", "begin a 2", "end a 2"])
}, { services: [...reporting(bystander.job), books], timeLimits: true })
