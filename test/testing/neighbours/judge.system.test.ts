/** The judge of progress passes what is right, and finds what is not. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { listed } from "../../../src/testing/builtin/neighbours/situations.ts"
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

const many = { spread: "fan-out", procedure: "Run" } as const

it.effect.each(
  [
    ["quick actors whose timers all turn slow", { ...many, kind: "slow", runMs: 300, way: "timers", count: 20 }, 1],
    ["a flood of timers", { ...many, kind: "flooding", runMs: 5, way: "timers", count: 400 }, 1],
    ["a flood of calls to new actors", { ...many, kind: "flooding", runMs: 5, way: "calls", count: 400 }, 1],
    ["slow reads of new actors", { ...many, kind: "slow", runMs: 60, way: "reads", count: 60 }, 1],
    ["runs that change the leader", { ...many, kind: "slow", runMs: 1000, way: "messages", count: 20 }, 3],
    ["an endless read", { ...many, kind: "endless", way: "reads", count: 1 }, 3],
    ["a full backlog", { kind: "full backlog", length: 1_200_000, isDueToday: true }, 1],
    ["a costly live query", { kind: "costly live query", runMs: 150, writes: true }, 1],
    ["many jobs", { kind: "many jobs", count: 120, sleepMs: 500 }, 1],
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
