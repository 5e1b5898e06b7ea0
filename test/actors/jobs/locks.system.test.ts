/** A transaction holds up only the jobs that it has changed. */
import { expect } from "@effect/vitest"
import { Effect, Fiber, Layer, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { Transaction } from "@synod/synod"
import { PersistedQueueStore } from "@synod/synod/effect"
import { hall, inbox, inCluster, Room, room, run, script, textsOf } from "../fixture.ts"
import { probe, report, reporting, startProcess, untaken } from "./fixture.ts"

const keptOpen = <E, R>(calls: Effect.Effect<unknown, E, R>) =>
  Transaction.run(Effect.andThen(calls, Effect.sleep("16 seconds")), { timeout: "30 seconds" })

const waiting = probe(() => Effect.void)
const program = reporting(untaken(waiting.job))
inCluster("a worker passes over a job that an open transaction cancels", function* () {
  yield* Effect.andThen(waiting.enqueue(["locked"]), Effect.sleep(100))
  yield* Effect.forkChild(keptOpen(run(() => waiting.job.cancel("locked"))))
  yield* Effect.delay(waiting.enqueue(["free"], {}, { ...hall, name: "yard" }), 100)
  yield* startProcess("worker", program[0])
  expect(yield* Effect.delay(textsOf("ann"), 500)).toEqual(["free: done"])
}, { services: program })

const running = probe((text) => Effect.sleep(text === "long" ? "17 seconds" : 0))
inCluster("a running job keeps its lease while a transaction enqueues behind it", function* () {
  yield* Effect.andThen(running.enqueue(["long"], { orderBy: 1 }), Effect.sleep(100))
  yield* Effect.andThen(keptOpen(running.enqueue(["next"], { orderBy: 1 })), Effect.sleep("2 seconds"))
  expect(running.events).toEqual(["begin long 1", "end long 1", "begin next 1", "end next 1"])
}, { services: reporting(running.job) })

const ending = probe((text) => Effect.sleep(text === "short" ? 500 : 0))
inCluster("a job that a transaction enqueues runs, although the one before it has ended meanwhile", function* () {
  yield* Effect.andThen(ending.enqueue(["short"], { orderBy: 1 }), Effect.sleep(100))
  yield* Transaction.run(Effect.andThen(ending.enqueue(["next"], { orderBy: 1 }), Effect.sleep("1 second")))
  expect(yield* Effect.delay(textsOf("ann"), 500)).toEqual(["short: done", "next: done"])
}, { services: reporting(ending.job) })

const reported = probe((text) => Effect.sleep(text === "short" ? 500 : 0))
inCluster("a job keeps its lease while its report waits for a transaction", function* () {
  yield* Effect.andThen(reported.enqueue(["short"], { orderBy: 1 }), Effect.sleep(100))
  const enqueued = Effect.andThen(reported.enqueue(["next"], { orderBy: 1 }), Effect.sleep("25 seconds"))
  yield* Effect.andThen(Transaction.run(enqueued, { timeout: "30 seconds" }), Effect.sleep("2 seconds"))
  expect(reported.events).toEqual(["begin short 1", "end short 1", "begin next 1", "end next 1"])
}, { services: reporting(reported.job) })

const yard = { ...hall, name: "yard" }
const locking = {
  "writes its state": run((room) => room.set({ topic: "locked" })),
  "sends it a message": run(() => Room.send(hall).Run(script(() => Effect.void))),
}
for (const [what, lock] of Object.entries(locking)) {
  const many = probe(() => Effect.sleep(300), { concurrency: 2 })
  const Probe = (ended: Parameters<typeof report>[0], self: { set: (state: object) => Effect.Effect<void> }) =>
    Effect.andThen(self.set({ topic: "done" }), report(ended))
  inCluster(`an actor's finished jobs leave their places to others while a transaction ${what}`, function* () {
    yield* many.enqueue([..."abcdefgh"])
    yield* Effect.forkChild(keptOpen(lock))
    yield* Effect.delay(many.enqueue(["free"], {}, yard), 1000)
    expect(yield* Effect.delay(textsOf("ann"), 1500)).toEqual(["free: done"])
    expect([(yield* Effect.delay(textsOf("ann"), "17 seconds")).length, many.seen.most]).toEqual([9, 2])
  }, { services: [room([many.job], { onResult: { Probe } }), inbox()] })
}

const ahead = probe((text) => Effect.sleep(text === "long" ? "17 seconds" : 0))
inCluster("a running job keeps its lease while a transaction cancels one behind it", function* () {
  yield* Effect.andThen(ahead.enqueue(["long", "cancelled", "last"], { orderBy: 1 }), Effect.sleep(100))
  yield* Effect.andThen(keptOpen(run(() => ahead.job.cancel("cancelled"))), Effect.sleep("2 seconds"))
  expect(ahead.events).toEqual(["begin long 1", "end long 1", "begin last 1", "end last 1"])
}, { services: reporting(ahead.job) })

const brief = probe((text) => Effect.sleep(text === "short" ? 500 : 0))
inCluster("a lane goes on if its first job ends while a transaction cancels the second", function* () {
  yield* Effect.andThen(brief.enqueue(["short", "cancelled", "last"], { orderBy: 1 }), Effect.sleep(100))
  yield* Effect.andThen(keptOpen(run(() => brief.job.cancel("cancelled"))), Effect.sleep("2 seconds"))
  expect(brief.events).toEqual(["begin short 1", "end short 1", "begin last 1", "end last 1"])
}, { services: [room([brief.job]), inbox()] })

const quick = probe(() => Effect.void)
inCluster("jobs go on while a transaction offers to a queue, whose order stays as it was", function* () {
  yield* Effect.gen(function* () {
    const queue = yield* PersistedQueue.make({ name: "audit", schema: Schema.String })
    const offer = (texts: string) => Effect.forEach(texts, (text) => queue.offer(text, { id: text }))
    yield* offer("zy")
    const open = yield* Effect.forkChild(keptOpen(offer("xw")))
    const later = yield* Effect.delay(Effect.forkChild(Effect.delay(offer("vu"), "15 seconds")), 100)
    yield* quick.enqueue(["free"])
    expect(yield* Effect.delay(textsOf("ann"), 500)).toEqual(["free: done"])
    yield* Effect.all([Fiber.join(open), Fiber.join(later)])
    expect(yield* Effect.replicateEffect(queue.take(Effect.succeed), 6)).toEqual([..."zyxwvu"])
  }).pipe(Effect.provide(Layer.provide(PersistedQueue.layer, PersistedQueueStore.layer())))
}, { services: reporting(quick.job) })

const single = probe((text) => Effect.sleep(text === "long" ? "1 hour" : 10), { concurrency: 1 })
inCluster("a job that an open transaction cancels leaves its place once its lease has run out", function* () {
  yield* Effect.andThen(single.enqueue(["long"]), Effect.sleep(100))
  const cancel = Effect.andThen(run(() => single.job.cancel("long")), Effect.sleep("50 seconds"))
  yield* Effect.forkChild(Transaction.run(cancel, { timeout: "1 minute" }))
  yield* single.enqueue(["a", "b"], {}, yard)
  expect((yield* Effect.delay(textsOf("ann"), "20 seconds")).toSorted()).toEqual(["a: done", "b: done"])
  expect(single.seen.most).toBe(1)
}, { services: reporting(single.job) })
