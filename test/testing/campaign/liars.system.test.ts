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
  type Stage,
  type Subject,
  type Trial,
  views,
  withLiars,
  withNodeCount,
  WorkerPool,
} from "../../../src/testing/campaign/mod.ts"
import { Fault, type Schedule } from "../../../src/testing/faults/mod.ts"
import { Nemesis } from "../../../src/testing/simulation/mod.ts"
import { Trace } from "../../../src/trace/mod.ts"
import { pictureOf } from "../../../src/trace/page/picture.ts"
import { type LogScene, type LogScript, onLog, write } from "../../catalogue/witnesses/logs.ts"
import { a, attempt, b, c, d, partition, scripted, testify, until } from "../../catalogue/witnesses/Witness.ts"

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

/** Repeats a step until the day has reached a situation. If it never does, the day fails, because it does not end. */
const reach = ({ situations }: Stage, situation: string, step: Effect.Effect<unknown>) =>
  until(Effect.map(step, () => Number(situations.counts[situation]) > 0))

const splitVotes = "correct nodes that accepted different batches from a lying primary"

/** Node d falls behind a snapshot, and catches up. Then the primary's twin talks to b alone, and the primary falls silent. */
const throughAllPhases = Effect.fnUntraced(function* (scene: LogScene) {
  const { cluster, network, stage } = scene
  yield* write(scene, d)
  const heal = partition(cluster, [a, b, c])
  // The others keep their slots for a member that they have lately heard.
  yield* Effect.sleep("3 seconds")
  yield* reach(stage, "a stable checkpoint", write(scene, b))
  yield* reach(stage, "a snapshot that a quorum signed", write(scene, b))
  heal()
  yield* reach(stage, "a snapshot installed by a replica that was behind", Effect.void)
  const end = network.lose({ kind: "PrePrepare", to: [d] })
  yield* Effect.andThen(write(scene, b), reach(stage, "slots fetched with their certificates", Effect.void))
  end()
  const stop = yield* (yield* Nemesis.make(cluster)).strike({ _tag: "Twin", node: a, seenBy: [b] })
  yield* reach(stage, splitVotes, Effect.all([b, c].map((node) => attempt(write(scene, node))), { concurrency: 2 }))
  yield* stop
  network.lose({ from: [a] })
  yield* reach(stage, "a view that began with prepared certificates", write(scene, c))
})

describe("PBFT", () => {
  it.effect("is safe in a sample of the scenarios of Twins, which decide in all three rounds and in three views", () =>
    Effect.gen(function* () {
      expect(Coverage.missed(yield* passed(ofTwins(pbft), 0, 1111, 132 + 3375))).toEqual([])
    }))

  it.effect("is safe and live with one liar of four, through equivocation, view changes and state transfer", () =>
    Effect.gen(function* () {
      const lies: ReadonlyArray<Fault.Fault> = [
        { _tag: "Equivocate", node: a, likelihood: 0.5 },
        { _tag: "Resend", node: a, likelihood: 0.2 },
      ]
      const script: LogScript = {
        liars: [a],
        settings: { nodes: 4, compactEvery: 10 },
        strikes: lies.map((fault) => ({ atMs: 0, fault })),
        steps: throughAllPhases,
      }
      expect((yield* testify(ofProtocol(pbft), onLog(pbft, script))).violations).toEqual([])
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
      const { setup } = yield* Plan.plan(subject, 1)
      const script = Effect.fnUntraced(function* ({ cluster, insist }: Trial, stage: Stage) {
        const ends = yield* Effect.forEach(lies, (yield* Nemesis.make(cluster)).strike)
        yield* reach(stage, splitVotes, insist(b))
        yield* reach(stage, "a wrong answer that a liar signed", insist(b))
        yield* Effect.all(ends)
      })
      expect((yield* testify(subject, () => scripted(setup, script, { liars: [a] }))).violations).toEqual([])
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
