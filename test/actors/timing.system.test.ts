/** The dates of repeating timers, and the time limits of messages. */
import { expect, it } from "@effect/vitest"
import { type Duration, Effect } from "effect"
import { Table } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { postponed } from "../../src/actors/faults.ts"
import { type Entry, keyOf, Outbox } from "../../src/actors/Outbox.ts"
import { fired } from "../../src/actors/timers.ts"
import { admin, entries, Inbox, inbox, inCluster, room, run, script, textsOf } from "./fixture.ts"

inCluster("a repeating timer keeps its grid after a past date, defects and an outage", function* () {
  const { crash, nodes, restart } = yield* TestCluster
  let isBroken = false
  const tick = script(() => isBroken ? Effect.die("a bug") : Effect.void)
  const offsetAfter = (ms: number) => Effect.map(Effect.delay(entries, ms), ([timer]) => timer!.dateMs! % 5000)
  yield* run((room) => room.timer("a", { at: -4877, every: "5 seconds" }).Run(tick))
  expect(yield* offsetAfter(100)).toBe(123)
  isBroken = true
  expect(yield* offsetAfter(7000)).not.toBe(123)
  isBroken = false
  expect(yield* offsetAfter(9000)).toBe(123)
  yield* Effect.forEach(nodes, crash)
  yield* Effect.delay(Effect.forEach(nodes, restart), 12_345)
  expect(yield* offsetAfter(3000)).toBe(123)
})

inCluster("a timer whose period is no whole number of milliseconds keeps its rate", function* () {
  yield* run((room) => room.timer("frame", { every: 1000 / 60 }).Run(script(() => Inbox.send("ann").Put({ text: "" }))))
  yield* Effect.sleep("3 seconds")
  expect((yield* textsOf("ann")).length / 60).toBeCloseTo(3, 0.5)
})

let slowMs = 0
let hasBug = false
const slow = inbox((text) =>
  Effect.suspend(() => hasBug ? Effect.die("a bug") : Effect.succeed(busyFor({ slow: slowMs, long: 400 }[text] ?? 0)))
)
const timed = { services: [room(), slow], timeLimits: true }

inCluster("slow messages each have their own time limit, and others pass them", function* () {
  slowMs = 300
  yield* run(() => Effect.replicateEffect(Inbox.send("ann").Put({ text: "slow" }), 25, { discard: true }))
  yield* run(() => Inbox.send("bob").Put({ text: "quick" }))
  yield* Effect.sleep(700)
  expect(yield* textsOf("bob")).toEqual(["quick"])
  yield* Effect.sleep("20 seconds")
  expect((yield* textsOf("ann")).length).toBe(25)
}, timed)

inCluster("a message that overruns is listed, and gets its whole limit again only from an operator", function* () {
  slowMs = Infinity
  yield* run(() => Inbox.send("ann").Put({ text: "slow" }))
  yield* Effect.sleep("10 seconds")
  slowMs = 1000
  yield* (yield* TestCluster).deploy(timed.services)
  const [stuck] = yield* Effect.delay(entries, "20 seconds")
  expect(stuck?.fault?.error).toContain("it was stopped after 5s")
  yield* (yield* admin)._retry({ entry: keyOf(stuck!) })
  expect(yield* Effect.delay(textsOf("ann"), "5 seconds")).toEqual(["slow"])
}, timed)

inCluster("an operator who discards a message that overruns lets the next one arrive", function* () {
  slowMs = Infinity
  yield* run(() => Effect.forEach(["slow", "next"], (text) => Inbox.send("ann").Put({ text }), { discard: true }))
  const [stuck] = yield* Effect.delay(entries, "10 seconds")
  expect(stuck?.fault?.error).toContain("it was stopped after 5s")
  expect(yield* textsOf("ann")).toEqual([])
  yield* (yield* admin)._discard({ entry: keyOf(stuck!) })
  expect(yield* Effect.delay(textsOf("ann"), "1 second")).toEqual(["next"])
  expect(yield* entries).toEqual([])
}, timed)

inCluster("a timer that overruns is listed, and gets its whole limit again only from an operator", function* () {
  let runMs = Infinity
  const ring = script(() => Effect.andThen(Effect.sync(() => busyFor(runMs)), Inbox.send("ann").Put({ text: "rung" })))
  yield* run((room) => room.timer("bell", { after: 100 }).Run(ring))
  yield* Effect.sleep("10 seconds")
  runMs = 1000
  const [stuck] = yield* Effect.delay(entries, "10 seconds")
  expect(stuck).toMatchObject({ kind: "timer", fault: { error: expect.stringContaining("it was stopped after 5s") } })
  yield* (yield* admin)._retry({ entry: keyOf(stuck!) })
  expect(yield* Effect.delay(textsOf("ann"), "3 seconds")).toEqual(["rung"])
  expect(yield* entries).toEqual([])
}, timed)

inCluster("an operator's list of long messages comes in short pages", function* () {
  const later = Inbox.send("ann", { after: "1 hour" })
  yield* run(() => Effect.replicateEffect(later.Put({ text: "x".repeat(400_000) }), 3, { discard: true }))
  const { next, rows } = yield* (yield* admin)._messages({ limit: 100, onlyFaulty: false })
  expect([rows.length, next._tag]).toEqual([2, "Some"])
})

const slowNames = ["a", "b", "c", "d", "e", "f"]

const limitsAfter = (duration: Duration.Input) =>
  Effect.map(
    Effect.delay(entries, duration),
    (all) => all.map(({ fault }) => /stopped after ([^,;]+)/.exec(fault!.error)?.[1]),
  )

inCluster("endless messages that are retried as new ones do not get a whole limit each", function* () {
  slowMs = Infinity
  yield* run(() => Effect.forEach(slowNames, (name) => Inbox.send(name).Put({ text: "slow" }), { discard: true }))
  yield* Effect.sleep("30 seconds")
  yield* (yield* TestCluster).deploy(timed.services)
  const { _retry } = yield* admin
  const retry = (entry: Entry) => _retry({ entry: keyOf(entry), asNew: true })
  yield* Effect.forEach(yield* entries, retry, { concurrency: "unbounded" })
  expect((yield* limitsAfter("40 seconds")).filter((limit) => limit === "5s").length).toBeOneOf([2, 3])
}, timed)

inCluster("after messages have died, one that turns endless does not shorten the time of the others", function* () {
  hasBug = true
  slowMs = Infinity
  yield* run(() => Inbox.send("bad").Put({ text: "slow" }))
  yield* run(() => Inbox.send("ann", { after: 900 }).Put({ text: "long" }))
  yield* Effect.sleep("8 seconds")
  hasBug = false
  // A node that has seen ann's handler end would spare it anyway.
  yield* (yield* TestCluster).deploy(timed.services)
  expect(yield* Effect.delay(textsOf("ann"), "30 seconds")).toEqual(["long"])
}, timed)

inCluster("after an outage, a timer's message follows the scheduled ones that were due before it", function* () {
  const { crash, nodes, restart } = yield* TestCluster
  const close = script(() => Inbox.send("ann").Put({ text: "close" }))
  yield* run(function* (room) {
    for (let n = 0; n < 1200; n++) yield* Inbox.send("ann", { after: "1 second" }).Put({ text: "" })
    yield* room.timer("close", { after: "2 seconds" }).Run(close)
  })
  yield* Effect.forEach(nodes, crash)
  yield* Effect.delay(Effect.forEach(nodes, restart), "3 seconds")
  expect((yield* Effect.delay(textsOf("ann"), "20 seconds")).indexOf("close")).toBe(1200)
})

it("a timer ignores the grid that an older version has kept from the timer that it replaced", () => {
  const now = { nowMs: 0, dateMs: 0, isReplayed: false }
  const names = { actor: "1", lane: "a", service: "Room", procedure: "Run", payload: "{}" }
  const timer = { ...names, kind: "timer", number: 0, hops: 0, dueMs: null, dateMs: 0, everyMs: 5000 } as const
  const replaced = { ...postponed(timer, 1000, now), kind: "timer", dateMs: 12_500 } as const
  const [next] = Table.range(fired(Table.empty(Outbox), replaced, { ...now, dateMs: 12_500 }), {})
  expect(next?.dateMs).toBe(17_500)
})
