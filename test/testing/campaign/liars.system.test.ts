import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { pbft } from "../../../src/protocols/pbft/layer.ts"
import {
  Coverage,
  Day,
  Finding,
  keyValue,
  multiPaxos,
  ofProtocol,
  ofTwins,
  onProtocol,
  paxos,
  Plan,
  shrink,
  type Subject,
  views,
  withLiars,
  withNodeCount,
  WorkerPool,
} from "../../../src/testing/campaign/mod.ts"
import { Fault, type Schedule } from "../../../src/testing/faults/mod.ts"
import { Trace } from "../../../src/trace/mod.ts"
import { pictureOf } from "../../../src/trace/page/picture.ts"
import { a, b, c } from "../faults/fixture.ts"

const durationMs = 4000

/** Simulates days that must pass. Returns their coverage. */
const passed = Effect.fnUntraced(function* (subject: Subject, ...seeds: ReadonlyArray<number>) {
  let coverage = Coverage.none(subject)
  for (const seed of seeds) {
    const { verdict } = yield* Day.live(yield* Plan.plan(subject, seed, { durationMs }))
    expect(verdict.violations, `seed ${seed}`).toEqual([])
    coverage = Coverage.add(coverage, verdict)
  }
  return coverage
})

describe("PBFT", () => {
  it.effect("is safe in a sample of the scenarios of Twins, which decide in all three rounds and in three views", () =>
    Effect.gen(function* () {
      expect(Coverage.missed(yield* passed(ofTwins(pbft), 0, 1111, 132 + 3375))).toEqual([])
    }))

  it.effect("is safe and live with one liar of four, through equivocation, view changes and state transfer", () =>
    Effect.gen(function* () {
      const strikes: Schedule.Schedule["strikes"] = [
        { atMs: 500, forMs: 2500, fault: { _tag: "Partition", groups: [[a, b, c]] } },
        { atMs: 3500, forMs: 2000, fault: { _tag: "Twin", node: a, seenBy: [b] } },
        { atMs: 5500, fault: { _tag: "Equivocate", node: a, likelihood: 0.5 } },
        { atMs: 5500, forMs: 2000, fault: { _tag: "Resend", node: a, likelihood: 0.2 } },
      ]
      const subject = yield* withNodeCount(ofProtocol(pbft), 4)
      const { verdict } = yield* Day.live(yield* Plan.plan(subject, 23, { schedule: { faulty: [a], strikes } }))
      expect(verdict.violations).toEqual([])
      const expected = [
        "correct nodes that accepted different batches from a lying primary",
        "a view that began with prepared certificates",
        "a stable checkpoint",
        "slots fetched with their certificates",
        "a snapshot installed by a replica that was behind",
      ]
      expect(expected.filter((situation) => !verdict.situations[situation])).toEqual([])
    }))

  it.effect("is safe and live with two liars of seven", () =>
    Effect.gen(function* () {
      const { judged } = yield* passed(yield* withLiars(ofProtocol(pbft), 2), 0)
      expect(judged).toMatchObject({ "the correct nodes of a day with liars": { days: 1 } })
    }))
})

describe("The key-value store on deployed nodes with PBFT", () => {
  it.effect("gives typed clients right answers while the primary has a twin, and signs wrong answers", () =>
    Effect.gen(function* () {
      const subject = yield* withNodeCount(onProtocol(keyValue(), pbft), 4)
      const lies: ReadonlyArray<Fault.Fault> = [
        { _tag: "Twin", node: a, seenBy: [b] },
        { _tag: "Misanswer", node: a, likelihood: 1 },
      ]
      const schedule = { faulty: [a], strikes: lies.map((fault) => ({ atMs: 500, forMs: 3000, fault })) }
      const { verdict: { situations, violations } } = yield* Day.live(yield* Plan.plan(subject, 1, { schedule }))
      expect(violations).toEqual([])
      expect(situations["a wrong answer that a liar signed"]).toBeGreaterThan(0)
      expect(situations["correct nodes that accepted different batches from a lying primary"]).toBeGreaterThan(0)
    }))
})

describe("A day with a liar that the protocol does not tolerate", () => {
  it.effect("shrinks to one lie, which fails again, and shows in the trace", () =>
    Effect.gen(function* () {
      const subject = yield* withLiars(paxos(), 1)
      const pool = WorkerPool.alone([subject])
      const failed = yield* pool.live({ subject: subject.name, seed: 1, durationMs: 2000 })
      const { schedule } = (yield* shrink(failed, 2000, pool, { maxTrials: 15 })).verdict
      const lies = schedule.strikes.map(({ fault }) => fault).filter(Fault.isLie)
      expect(lies.map(({ node }) => node)).toEqual(schedule.liars)
      const [again, text] = yield* Finding.trace(yield* Plan.plan(yield* withNodeCount(paxos(), 4), 1, { schedule }))
      expect(again.violations[0]?.what).toMatch(/^agreement/)
      expect((yield* Trace.decode(text)).events).toContainEqual(
        expect.objectContaining({ why: "its sender lied instead" }),
      )
    }))
})

describe("The trace of a day with a twin", () => {
  it.effect("gives the twin a lane, with arrows from and to it", () =>
    Effect.gen(function* () {
      const schedule: Schedule.Schedule = {
        faulty: [a],
        strikes: [{ atMs: 0, forMs: 1000, fault: { _tag: "Twin", node: a, seenBy: [b] } }],
      }
      const [, text] = yield* Finding.trace(yield* Plan.plan(yield* withNodeCount(paxos(), 3), 1, { schedule }))
      const { arrows, lanes } = pictureOf(yield* Trace.decode(text))
      expect(lanes).toEqual(["a", "b", "c", "a.twin"])
      const ends = arrows.filter(({ end, why }) => end !== undefined && why === undefined)
        .map(({ from, to }) => `${Trace.nodeOf(from)} to ${Trace.nodeOf(to)}`)
      expect(ends).toEqual(expect.arrayContaining(["b to a.twin", "a.twin to b", "c to a"]))
      expect(ends).not.toContain("c to a.twin")
    }))
})

describe("withLiars", () => {
  it.effect("refuses a day without a correct node, and a subject that would judge the liars", () =>
    Effect.gen(function* () {
      const refusal = (subject: Subject, liars: number) => Effect.map(Effect.flip(withLiars(subject, liars)), String)
      expect(yield* refusal(yield* withNodeCount(multiPaxos(), 3), 3)).toMatch(/no correct node is left among 3/)
      expect(yield* refusal(multiPaxos(), -1)).toMatch(/choose a whole number/)
      expect(yield* refusal(views(), 1)).toMatch(/would judge the liars/)
    }))
})
