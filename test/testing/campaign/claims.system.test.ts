/** The days of a protocol are drawn and judged by its claims and by what it does, never by its name. */
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { type LogClaims, MultiPaxos, Raft } from "@synod/synod/protocols"
import { sequencer } from "../../../examples/fixed-sequencer.ts"
import { Day, ofProtocol, Plan, type Subject, withNodeCount } from "../../../src/testing/campaign/mod.ts"
import { classOf } from "../../../src/testing/faults/Fault.ts"
import { epaxos, mencius } from "../../../src/variants/mod.ts"
import { elect, type LogScene, onLog, write } from "../../catalogue/witnesses/logs.ts"
import { a, c, testify } from "../../catalogue/witnesses/Witness.ts"

const seeds = (count: number) => Array.from({ length: count }, (_, seed) => seed)

const plansOf = (claims: Partial<LogClaims>) =>
  Effect.forEach(seeds(40), (seed) => Plan.plan(ofProtocol({ ...Raft.raft, ...claims }), seed, { durationMs: 10_000 }))

const valuesOf = (plans: ReadonlyArray<Plan.Plan>, field: string) =>
  [...new Set(plans.map(({ setup }) => JSON.stringify(Reflect.get(setup.mix, field))))].sort()

const violationsOf = (subject: Subject, seed: number) =>
  Effect.map(
    Effect.flatMap(Plan.plan(subject, seed, { durationMs: 3000 }), Day.live),
    ({ verdict }) => verdict.violations.map(({ what }) => what),
  )

it.effect.each([mencius, epaxos])(
  "days of $name wait for no election and no change of mode",
  (protocol) =>
    Effect.gen(function* () {
      const plans = yield* Effect.forEach(
        seeds(20),
        (seed) => Plan.plan(ofProtocol(protocol), seed, { small: seed < 10 }),
      )
      const faults = plans.flatMap(({ schedule }) => schedule.strikes).map(({ fault }) => fault)
      expect(faults.map(({ _tag }) => _tag)).not.toContain("Collide")
      expect(new Set(faults.flatMap((fault) => "cue" in fault ? [fault.cue] : []))).toEqual(
        new Set(["sends a new kind of message", "sends as a leader", "decides as a leader"]),
      )
    }),
)

it.effect("days have only the claimed sizes, and another size is refused", () =>
  Effect.gen(function* () {
    const sizes = { least: 3, most: 4 }
    expect(valuesOf(yield* plansOf({ sizes }), "nodes")).toEqual(["3", "4"])
    const { message } = yield* Effect.flip(withNodeCount(ofProtocol({ ...Raft.raft, sizes }), 5))
    expect(message).toBe("raft cannot run with 5 nodes: it works with 3 to 4 members")
  }))

it.effect("days have other quorums than majorities, and leases, only if the protocol claims them", () =>
  Effect.gen(function* () {
    const sizes = { least: 5, most: 5 }
    const [plain, rich] = [
      yield* plansOf({ sizes, flexibleQuorums: false, reads: "confirmed" }),
      yield* plansOf({ sizes }),
    ]
    expect([valuesOf(plain, "quorums"), valuesOf(plain, "leaseMs")]).toEqual([['{"phase1":3,"phase2":3}'], ["null"]])
    expect(Math.min(valuesOf(rich, "quorums").length, valuesOf(rich, "leaseMs").length)).toBeGreaterThan(1)
  }))

it.effect("days have only the classes of faults that the protocol bears", () =>
  Effect.gen(function* () {
    const plans = yield* plansOf({ bears: ["crash"], disksThatMayBeLost: () => 0 })
    const classes = plans.flatMap(({ schedule }) => schedule.strikes.map(({ fault }) => classOf(fault._tag)))
    expect(new Set(classes)).toEqual(new Set(["crash"]))
    expect(plans.map(({ setup }) => setup.minority)).not.toContain("is cut off")
  }))

it.effect("without fail-over any node but the first leader may fail for good", () =>
  Effect.gen(function* () {
    const plans = yield* plansOf({ failOver: false, firstLeader: 1, sizes: { least: 3, most: 3 } })
    expect(new Set(plans.flatMap(({ schedule }) => schedule.faulty))).toEqual(new Set(["a", "c"]))
  }))

it.effect("a log without fail-over passes if it says so, and fails if it claims one", () =>
  Effect.gen(function* () {
    const subject = (failOver: boolean) =>
      ofProtocol({ ...sequencer, sizes: { least: 3, most: 3 }, failOver, firstLeader: 0 })
    const plans = yield* Effect.forEach(seeds(40), (seed) => Plan.plan(subject(true), seed, { durationMs: 3000 }))
    const losesLeader = plans.find(({ schedule, setup }) => schedule.faulty[0] === "a" && setup.minority === "is down")
    assert.isDefined(losesLeader)
    expect(yield* violationsOf(subject(false), losesLeader.seed)).toEqual([])
    expect(yield* violationsOf(subject(true), losesLeader.seed)).toContainEqual(
      expect.stringContaining("no new operation"),
    )
  }))

it.effect("a protocol that claims to go on without a majority is held to that", () =>
  Effect.gen(function* () {
    const boastful = ofProtocol({ ...Raft.raft, sizes: { least: 3, most: 3 }, nodesThatMayFail: () => 2 })
    const found = yield* Effect.forEach(seeds(4), (seed) => violationsOf(boastful, seed))
    expect(found.flat()).toContainEqual(expect.stringContaining("no new operation completed"))
  }))

it.effect("Multi-Paxos passes under another name, on a day on which two nodes lead in one round", () =>
  Effect.gen(function* () {
    const renamed = { ...MultiPaxos.multiPaxos, name: "my-paxos" }
    const leaders: Array<string> = []
    // Node c never hears of the first ballot.
    const steps = Effect.fnUntraced(function* (scene: LogScene) {
      scene.network.lose({ from: [a], to: [c] })
      for (const node of [a, c]) {
        yield* Effect.andThen(elect(scene, node), write(scene, node))
        leaders.push(JSON.stringify(scene.cluster.hardware(node).disk.copy().cells.get(renamed.latest)))
        yield* scene.cluster.crash(node)
      }
    })
    expect((yield* testify(ofProtocol(renamed), onLog(renamed, { steps }))).violations).toEqual([])
    expect(leaders).toEqual(['{"round":1,"node":"a"}', '{"round":1,"node":"c"}'])
  }))

const withLease = (maxClockDrift: number) =>
  ofProtocol(Raft.variant({
    name: "leased-raft",
    reads: "leased",
    rules: ({ lease }) => ({ lease: lease ?? { durationMs: 250, maxClockDrift } }),
  }))

it.effect("a variant's own lease is judged as a lease, and clocks drift only as far as it allows", () =>
  Effect.gen(function* () {
    const subject = yield* withNodeCount(withLease(0.1), 3)
    const plans = yield* Effect.forEach(seeds(20), (seed) => Plan.plan(subject, seed, { durationMs: 3000 }))
    const unasked = plans.filter(({ setup }) => Reflect.get(setup.mix, "leaseMs") === null)
    expect(valuesOf(unasked, "maxDrift")).toEqual(["0", String(0.1 / 1.9)])
    for (const { seed } of unasked.slice(0, 3)) expect(yield* violationsOf(subject, seed)).toEqual([])
  }))
