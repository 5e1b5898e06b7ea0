/** How actors, types of actor, processes and partitions share the room of a job. */
import { expect } from "@effect/vitest"
import { Array as Arr, Clock, Effect, Result, Schedule, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReplicatedClient, Transaction } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { worksOf } from "../../../src/actors/jobs/Work.ts"
import { workApart } from "../../../src/actors/jobs/worker.ts"
import { bucketOf } from "../../../src/model/Partition.ts"
import { hall, inCluster, Room, run, type Script, script, textsOf } from "../fixture.ts"
import { probe, reporting, startProcess, untaken } from "./fixture.ts"

const texts = (name: string, count: number) => Arr.makeBy(count, (at) => `${name}${at}`)
const ends = (events: ReadonlyArray<string>, name = "") =>
  events.filter((event) => event.startsWith(`end ${name}`)).length

const flooded = probe((text) => Effect.sleep(text.startsWith("slow") ? "2 seconds" : "100 millis"), { concurrency: 4 })
inCluster(
  "behind a flood of slow jobs, those of another actor wait for one attempt, and then keep their share",
  function* () {
    yield* Effect.andThen(flooded.enqueue(texts("slow", 100)), Effect.sleep(500))
    yield* flooded.enqueue(texts("quick", 10), {}, { ...hall, name: "attic" })
    yield* Effect.sleep("2500 millis")
    expect([ends(flooded.events, "quick"), flooded.seen.most]).toEqual([10, 4])
  },
  { services: reporting(flooded.job) },
)

const both = probe(() => Effect.sleep("1 second"), { concurrency: 4 })
const bothJob = untaken(both.job)
const Desk = Actor.make("Desk", { rpcs: RpcGroup.make(Rpc.make("Add", { payload: { text: Schema.String } })) })
const desk = Actor.implement(Desk, { uses: [bothJob], handlers: { Add: ({ text }) => bothJob.enqueue(text) } })
inCluster("two processes share the jobs of two types of actor, within one concurrency", function* () {
  yield* Effect.forEach(["first", "second"], (name) => startProcess(name, desk))
  const { Add } = (yield* Desk.client)()
  yield* Effect.all([both.enqueue(texts("room", 12)), ...texts("desk", 12).map((text) => Add({ text }))], {
    concurrency: "unbounded",
  })
  yield* Effect.sleep("3500 millis")
  expect(Math.min(ends(both.events, "room"), ends(both.events, "desk"))).toBeGreaterThanOrEqual(4)
  yield* Effect.sleep("4 seconds")
  expect([ends(both.events), both.seen.most, [...both.seen.processes].sort()]).toEqual([24, 4, ["first", "second"]])
}, { services: [...reporting(bothJob), desk] })

const mixed = probe((text) => Effect.sleep(text.startsWith("slow") ? "12 seconds" : "100 millis"), { concurrency: 4 })
const busyDesk = Actor.implement(Desk, { uses: [mixed.job], handlers: { Add: ({ text }) => mixed.job.enqueue(text) } })
inCluster("an actor does not wait for another type, just because its own type has more attempts", function* () {
  yield* Effect.andThen(mixed.enqueue(texts("slow", 3)), Effect.sleep(500))
  yield* Effect.forEach(texts("desk", 60), (text) => Effect.flatMap(Desk.client, (at) => at().Add({ text })))
  yield* mixed.enqueue(["quick"], {}, { ...hall, name: "attic" })
  yield* Effect.sleep("500 millis")
  expect(ends(mixed.events, "quick")).toBe(1)
}, { services: [...reporting(mixed.job), busyDesk] })

const crowded = probe((text) => Effect.sleep(text === "long" ? "1 minute" : "1 second"), { concurrency: 4 })
const lonelyDesk = Actor.implement(Desk, {
  uses: [crowded.job],
  handlers: { Add: ({ text }) => crowded.job.enqueue(text) },
})
inCluster("an actor with a running attempt does not wait for a crowd of another type", function* () {
  const { Add } = (yield* Desk.client)()
  const one = script(() => crowded.job.enqueue("crowd"))
  yield* Add({ text: "long" })
  yield* run(() =>
    Effect.forEach(texts("room", 60), (name) => Room.send({ ...hall, name }).Run(one), { discard: true })
  )
  yield* Effect.delay(Add({ text: "second" }), 500)
  yield* Effect.sleep("3 seconds")
  expect(ends(crowded.events, "second")).toBe(1)
}, { services: [...reporting(crowded.job), lonelyDesk] })

const costly = script((me) => Effect.map(me.state, ({ topic }) => (busyFor(100), topic)))
const follow = (name: string) =>
  Effect.all([
    Stream.runDrain(Room.live({ ...hall, name }).Look(costly)),
    Effect.forever(
      Effect.delay(run((me) => me.update(({ topic }) => ({ topic: `${topic}.` })), { ...hall, name }), 500),
    ),
  ], { concurrency: 2 })
const follower = probe(() => Effect.orDie(Effect.forEach(texts("room", 20), follow, { concurrency: 20 })), {}, "Follow")
const empty = probe(() => Effect.void)
const sharingProgram = reporting(untaken(follower.job), untaken(empty.job))
inCluster("the costly live queries of a job do not delay the start of other jobs", function* () {
  for (const work of worksOf(sharingProgram[0])) yield* Effect.forkChild(Effect.scoped(workApart(work)))
  yield* Effect.andThen(follower.enqueue(["all"]), Effect.sleep("5 seconds"))
  for (const text of texts("empty", 8)) {
    yield* Effect.andThen(empty.enqueue([text]), Effect.sleep(400))
    expect(ends(empty.events, text)).toBe(1)
  }
  expect(follower.events).toEqual(["begin all 1"])
}, { services: sharingProgram, timeLimits: true })

const moving = { ...hall, team: texts("team", 20).find((team) => bucketOf(JSON.stringify(team)) >= 128)! }

for (const place of ["nodes", "a process"]) {
  const moved = probe((text, attempt) =>
    attempt === 1 && text === "a" ? Effect.fail("down") : Effect.sleep(text === "a" ? "17 seconds" : 0)
  )
  const program = reporting(place === "nodes" ? moved.job : untaken(moved.job))
  inCluster(`an attempt in ${place} goes on through a split, and the next job follows it`, function* () {
    if (place !== "nodes") yield* startProcess("worker", program[0])
    yield* Effect.andThen(moved.enqueue(["a", "b"], { orderBy: 1 }, moving), Effect.sleep("2 seconds"))
    yield* Effect.andThen(TestCluster.split, Effect.sleep("17 seconds"))
    expect(moved.events.join()).toBe("begin a 1,end a 1,begin a 2,end a 2,begin b 1,end b 1")
    expect(yield* textsOf("ann")).toEqual(["a: done", "b: done"])
  }, { services: program })
}

const attemptsMs: Array<number> = []
const hopeless = probe(
  () => Effect.flatMap(Clock.currentTimeMillis, (nowMs) => Effect.fail(`down ${attemptsMs.push(nowMs)} times`)),
  { retry: Schedule.upTo(Schedule.spaced("10 seconds"), { times: 2 }) },
)
inCluster("a job that a split moves during its pause keeps that pause, and its count of attempts", function* () {
  yield* Effect.andThen(hopeless.enqueue(["a"], {}, moving), Effect.sleep("2 seconds"))
  yield* TestCluster.split
  expect(hopeless.events).toEqual(["begin a 1", "end a 1"])
  yield* Effect.sleep("30 seconds")
  expect(hopeless.events.join()).toBe("begin a 1,end a 1,begin a 2,end a 2,begin a 3,end a 3")
  expect(attemptsMs.map((atMs) => Math.round((atMs - attemptsMs[0]!) / 1000))).toEqual([0, 10, 20])
  expect(yield* textsOf("ann")).toEqual([expect.stringMatching(/^a: .*down 3 times/)])
}, { services: reporting(hopeless.job) })

const idle = probe(() => Effect.void)
inCluster("idle workers put nothing into the log", function* () {
  const decided = Effect.map((yield* ReplicatedClient).status, ([node]) => Result.getOrThrow(node!.status).decided)
  const before = yield* Effect.delay(decided, "2 seconds")
  expect(yield* Effect.delay(decided, "12 seconds")).toBe(before)
}, { services: reporting(idle.job) })

const steady = probe(() => Effect.sleep("1 second"), { concurrency: 4 })
inCluster("ever new actors with ascending keys do not keep others waiting", function* () {
  const enqueue = (name: string) => steady.enqueue([name], {}, { ...hall, name })
  const orders = Arr.makeBy(100, (at) => Effect.delay(enqueue(`order ${1000 + at}`), at < 12 ? 0 : 250))
  yield* Effect.forkChild(Effect.all(orders))
  yield* Effect.delay(Effect.forEach(["ann", "zoe"], enqueue), "3 seconds")
  yield* Effect.sleep("10 seconds")
  expect([ends(steady.events, "ann"), ends(steady.events, "zoe")]).toEqual([1, 1])
}, { services: reporting(steady.job) })

const failing = probe((text, attempt) => text === "flaky" && attempt < 3 ? Effect.fail("down") : Effect.sleep(500), {
  concurrency: 1,
})
inCluster("a retry does not wait behind the backlog of its own actor", function* () {
  yield* Effect.andThen(failing.enqueue(["flaky"]), Effect.sleep(100))
  yield* failing.enqueue(texts("other", 30))
  yield* Effect.sleep("5 seconds")
  expect(yield* textsOf("ann")).toContain("flaky: done")
}, { services: reporting(failing.job) })

const unprintable = {
  get message(): string {
    throw new Error("no message")
  },
}
const odd = probe((_, attempt) => attempt === 1 ? Effect.fail(unprintable as never) : Effect.void)
inCluster("an error that cannot be printed is retried like any other", function* () {
  yield* Effect.andThen(odd.enqueue(["a"]), Effect.sleep("3 seconds"))
  expect(yield* textsOf("ann")).toEqual(["a: done"])
}, { services: reporting(odd.job) })

const mailed = probe(() => Effect.sleep("100 millis"), { concurrency: 2 })
type Mail = typeof mailed.job
const askToMail = (name: string, job: Mail) => Room.send({ ...hall, name }).Run(script(() => job.enqueue(name)))
const fromEach = (name: string, count: number) =>
  run(() => Effect.forEach(texts(name, count), (name) => askToMail(name, mailed.job), { discard: true }), {
    ...hall,
    name,
  })

inCluster("the jobs of a small fan-out, and those of a single actor, pass those of a large one", function* () {
  yield* Effect.andThen(fromEach("large", 200), Effect.sleep("1 second"))
  yield* Effect.andThen(fromEach("small", 3), mailed.enqueue(texts("single", 3)))
  yield* Effect.sleep("2 seconds")
  expect([ends(mailed.events, "small"), ends(mailed.events, "single")]).toEqual([3, 3])
  yield* Effect.sleep("12 seconds")
  expect(ends(mailed.events)).toBe(206)
}, { services: reporting(mailed.job) })

const afterTimer = (room: Room, next: Script) => room.timer("mail", { after: 100 }).Run(script(next))

/** The ways from a message to its job. */
const detours: Record<string, (room: Room, job: Mail) => ReturnType<Script>> = {
  "a timer": (room, job) => afterTimer(room, () => job.enqueue(room.key.name)),
  "two timers": (room, job) => afterTimer(room, (room) => afterTimer(room, () => job.enqueue(room.key.name))),
  "a timer and a message": (room, job) => afterTimer(room, () => askToMail(`${room.key.name} too`, job)),
  "the second run of a repeating timer": (room, job) =>
    room.timer("mail", { every: 200 }).Run(script(function* (room) {
      if ((yield* room.state).topic === "none") return yield* room.set({ topic: "second" })
      yield* Effect.andThen(room.cancel("mail"), job.enqueue(room.key.name))
    })),
  "a delayed message": (room, job) => Room.send(room.key, { after: 100 }).Run(script(() => job.enqueue(room.key.name))),
}

/** Sends one message to each of many rooms. */
const fanOut = (name: string, count: number, next: Script) =>
  Effect.forEach(texts(name, count), (name) => Room.send({ ...hall, name }).Run(script(next)), { discard: true })

for (const [way, detour] of Object.entries(detours)) {
  const { events, job } = probe(() => Effect.sleep("100 millis"), { concurrency: 2 })
  const start = (name: string, count: number) =>
    run(() => fanOut(name, count, (room) => detour(room, job)), { ...hall, name })
  inCluster(`other jobs pass those of a large fan-out that come by way of ${way}`, function* () {
    yield* Effect.andThen(start("large", 200), Effect.sleep("1 second"))
    yield* start("small", 3)
    for (const name of texts("single", 3)) yield* run((room) => detour(room, job), { ...hall, name })
    yield* Effect.sleep("2 seconds")
    expect([ends(events, "small"), ends(events, "single")]).toEqual([3, 3])
    yield* Effect.sleep("12 seconds")
    expect(ends(events)).toBe(206)
  }, { services: reporting(job) })
}

const direct = probe(() => Effect.sleep("100 millis"), { concurrency: 2 })
inCluster("other jobs pass those of timers that one run has set by direct calls", function* () {
  const setTimer = script((room) => afterTimer(room, () => direct.job.enqueue("large")))
  yield* run(() => Effect.forEach(texts("large", 200), (name) => Room.local({ ...hall, name }).Run(setTimer)))
  yield* Effect.sleep("1 second")
  for (const name of texts("single", 5)) yield* direct.enqueue([name], {}, { ...hall, name })
  yield* Effect.sleep("2 seconds")
  expect(ends(direct.events, "single")).toBe(5)
}, { services: reporting(direct.job) })

for (const source of ["the actor that had it set", "another timer that was set with it"]) {
  const { events, job } = probe(() => Effect.sleep("100 millis"), { concurrency: 2 })
  const flood = () => fanOut("large", 400, () => job.enqueue("large"))
  const remind = (room: Room) => room.timer("mail", { after: "1 second" }).Run(script(() => job.enqueue("user")))
  inCluster(`the job of a timer does not wait for a fan-out from ${source}`, function* () {
    yield* run(() => fanOut("user", 3, remind))
    yield* run(source.startsWith("the actor") ? flood : () => fanOut("loud", 1, (room) => afterTimer(room, flood)))
    yield* Effect.sleep("5 seconds")
    expect(ends(events, "user")).toBe(3)
  }, { services: reporting(job) })
}

const gathered = probe(() => Effect.sleep("100 millis"), { concurrency: 2 })
inCluster("an actor whose jobs have begun at many others does not keep another waiting", function* () {
  const ask = (text: string) => Room.send(hall).Run(script(() => gathered.job.enqueue(text)))
  yield* Effect.forEach(texts("busy", 100), (name) => run(() => ask(name), { ...hall, name }), { concurrency: 100 })
  yield* gathered.enqueue(texts("single", 5), {}, { ...hall, name: "attic" })
  yield* Effect.sleep("1500 millis")
  expect(ends(gathered.events, "single")).toBe(5)
}, { services: reporting(gathered.job) })

const hidden = probe(() => Effect.void)
const hiddenProgram = reporting(untaken(hidden.job))
inCluster("a worker finds the free jobs among those that transactions have locked at 600 actors", function* () {
  const at = (name: string) => ({ ...hall, name })
  yield* Effect.forEach(texts("locked", 600), (name) => hidden.enqueue(["x"], {}, at(name)), { concurrency: 64 })
  for (const names of Arr.chunksOf(texts("locked", 600), 200)) {
    const cancel = Effect.forEach(names, (name) => run(() => hidden.job.cancel("x"), at(name)))
    yield* Effect.forkChild(Transaction.run(Effect.andThen(cancel, Effect.never), { timeout: "1 minute" }))
  }
  yield* Effect.delay(startProcess("worker", hiddenProgram[0]), "2 seconds")
  for (const name of texts("free", 4)) {
    yield* Effect.andThen(hidden.enqueue([name], {}, at(name)), Effect.sleep(1000))
    expect(ends(hidden.events, name)).toBe(1)
  }
  expect(ends(hidden.events, "x")).toBe(0)
}, { services: hiddenProgram })
