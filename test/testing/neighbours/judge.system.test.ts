/** The judge of progress passes what is right, and finds what is not. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { busyFor } from "@synod/synod/testing"
import * as Admin from "../../../src/actors/admin.ts"
import { keyOf } from "../../../src/actors/Outbox.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { flat, Ledger } from "../../../src/testing/builtin/neighbours/Ledger.ts"
import { actors, errandOf, servicesOn } from "../../../src/testing/builtin/neighbours/program.ts"
import { listed, refused } from "../../../src/testing/builtin/neighbours/situations.ts"
import { neighbours } from "../../../src/testing/builtin/neighbours/subject.ts"
import { inCluster } from "../../actors/fixture.ts"
import { subjectWith, verdictOf } from "./day.ts"

const dying = { kind: "dying", runMs: 0, way: "messages", spread: "one actor", count: 3, procedure: "Run" } as const

it.effect("a day passes whose neighbour's messages die and are listed, and it has judged all healthy work", () =>
  Effect.map(verdictOf(subjectWith(dying)), ({ judged, schedule, situations, violations }) => {
    expect(violations).toEqual([])
    expect(schedule.strikes).toEqual([])
    expect(situations[listed]).toBeGreaterThan(0)
    expect(judged?.["a piece of healthy work, against the day without the neighbour"]).toBe(40)
  }))

it.effect("a day fails if its node stands still for longer than its neighbour explains", () => {
  const strikes = [{ atMs: 2000, forMs: 1000, fault: { _tag: "Pause", node: NodeId.make("a") } }] as const
  return Effect.map(
    verdictOf(subjectWith(dying), { schedule: { faulty: [], strikes } }),
    ({ violations }) => expect(violations[0]?.what).toMatch(/took \d+ ms, but \d+ ms without the neighbour/),
  )
})

it.effect("a day fails if an accepted message that should take effect does not", () => {
  const overrunning = { ...dying, kind: "slow", runMs: 60_000, count: 1 } as const
  return Effect.map(
    verdictOf(subjectWith(overrunning)),
    ({ violations }) => expect(violations.at(-1)?.what).toContain("errand 0 of the neighbour has not taken effect"),
  )
})

it.effect("a day with faults passes, and judges the end of accepted work without a twin", () =>
  Effect.map(
    verdictOf(subjectWith(dying, { isCalm: false, nodes: 3 }), { small: true }),
    ({ judged, schedule, situations, violations }) => {
      expect(violations).toEqual([])
      expect(schedule.strikes).not.toEqual([])
      expect(situations[listed]).toBeGreaterThan(0)
      expect(judged?.["a piece of healthy work, against the day without the neighbour"]).toBe(0)
      expect(judged?.["the end of an accepted call, message, timer or job"]).toBeGreaterThan(dying.count)
    },
  ))

it.effect("a small day passes whose neighbour and cluster are drawn", () =>
  Effect.map(verdictOf(neighbours, { small: true }), ({ judged, situations, violations }) => {
    expect(violations).toEqual([])
    expect(Object.keys(situations)).toContainEqual(expect.stringContaining("a neighbour of the kind"))
    expect(judged?.["the end of an accepted call, message, timer or job"]).toBeGreaterThan(0)
  }))

const house = { services: servicesOn({ spin: busyFor, endProcess: Effect.void }) }

inCluster("the ledger finds a message, a timer and a job that have vanished without a reason", function* () {
  const ledger = new Ledger()
  const errands = [
    errandOf("message", { steps: [{ _tag: "Send", to: "bob", afterMs: 1000 }] }),
    errandOf("timer", { steps: [{ _tag: "Timer", afterMs: 1000, repeats: false }] }),
    errandOf("job", { steps: [{ _tag: "Job", sleepMs: 1000, runMs: 0, resultLength: 0, endsProcess: false }] }),
    errandOf("spared", { steps: [{ _tag: "Timer", afterMs: 1000, repeats: false }] }),
  ]
  yield* ledger.begin(flat("ann"), errands, "takes effect, or is listed")
  const { _discard, _messages } = yield* Admin.contractOf(actors.Flat.name).client
  const { rows } = yield* _messages({ limit: 9, onlyFaulty: false })
  for (const row of rows.filter(({ lane }) => lane !== "spared")) yield* _discard({ entry: keyOf(row) })
  expect(yield* ledger.drain(3000)).toEqual({
    open: ["message", "timer", "job"].map((id) => `${id} has not taken effect, and is not listed with a reason`),
    wrong: [],
    listed: 0,
  })
}, house)

inCluster("the ledger finds an errand that has taken effect twice", function* () {
  const ledger = new Ledger()
  for (const id of ["once", "twice", "twice"]) yield* ledger.call(flat("ann"), errandOf(id))
  const { open, wrong } = yield* ledger.drain(0)
  expect([open, new Set(wrong)]).toEqual([[], new Set(["twice took effect 2 times"])])
}, house)

it.effect("healthy work keeps its bound beside a backlog so full that calls are refused", () =>
  Effect.map(
    verdictOf(subjectWith({ kind: "full backlog", length: 1_200_000, isDueToday: true })),
    ({ situations, violations }) => {
      expect(violations).toEqual([])
      expect(situations[refused]).toBeGreaterThan(0)
    },
  ))

const many = { spread: "fan-out", procedure: "Run" } as const

it.effect.each(
  [
    ["quick actors whose timers all turn slow", { ...many, kind: "slow", runMs: 300, way: "timers", count: 20 }, 1],
    ["a flood of timers", { ...many, kind: "flooding", runMs: 5, way: "timers", count: 400 }, 1],
    ["a flood of calls to new actors", { ...many, kind: "flooding", runMs: 5, way: "calls", count: 400 }, 1],
    ["slow reads of new actors", { ...many, kind: "slow", runMs: 60, way: "reads", count: 60 }, 1],
    ["runs that change the leader", { ...many, kind: "slow", runMs: 1000, way: "messages", count: 20 }, 3],
    ["an endless read", { ...many, kind: "endless", way: "reads", count: 1 }, 3],
    ["a costly live query", { kind: "costly live query", runMs: 150, writes: true }, 1],
    ["many jobs", { kind: "many jobs", count: 120, sleepMs: 500, runMs: 0 }, 1],
    ["jobs that take the processor", { kind: "many jobs", count: 120, sleepMs: 500, runMs: 60 }, 3],
    ["a job with a huge result", { kind: "huge result", of: "job", length: 2e6 }, 1],
    ["a read with a huge answer", { kind: "huge result", of: "read", length: 2e7 }, 1],
    ["a crashing worker", { kind: "crashing worker" }, 3],
    ["a huge deletion", { kind: "huge deletion", rows: 2000 }, 1],
  ] as const,
)("healthy work keeps its bound beside %s", ([, neighbour, nodes]) =>
  Effect.map(
    verdictOf(subjectWith(neighbour, { nodes, forMs: nodes > 1 ? 12_000 : 4000 })),
    ({ violations }) => expect(violations).toEqual([]),
  ))
