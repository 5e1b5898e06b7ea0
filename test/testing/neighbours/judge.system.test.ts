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
