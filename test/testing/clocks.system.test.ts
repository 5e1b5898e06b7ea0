/** Roles that read clocks, in every tool. */
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestConsole } from "effect/testing"
import { withMargin } from "../../examples/leader-lease.ts"
import { run } from "../../src/cli/command.ts"
import { Extensions } from "../../src/cli/Extensions.ts"
import { isClockRead } from "../../src/model/Trace.ts"
import { KeyValue } from "../../src/mod.ts"
import { Raft, RegisterProtocol } from "../../src/protocols/mod.ts"
import { invariant, now } from "../../src/role/mod.ts"
import * as Finding from "../../src/testing/campaign/Finding.ts"
import { SkewMeter } from "../../src/testing/faults/skew.ts"
import { Day, Explore, ofProtocol, ofService, Plan, standardWorlds, withNodeCount } from "../../src/testing/mod.ts"
import { onRegister, type RegisterScript } from "../catalogue/witnesses/consensus.ts"
import { a, b, c, planOf, testify } from "../catalogue/witnesses/Witness.ts"
import { platform } from "../cli/inProcess.ts"

const [lease, hasty] = [withMargin("lease", 100), withMargin("lease", 0)]

const explore = Effect.fnUntraced(function* (protocol: typeof lease, ...args: ReadonlyArray<string>) {
  yield* Effect.addFinalizer(() => Effect.sync(() => process.exitCode = undefined))
  const program = { services: [], subjects: [], protocols: [protocol] }
  yield* Effect.provideService(run(["explore", "--world", "old-reads", ...args]), Extensions, program)
  return (yield* TestConsole.logLines).join("\n")
}, Effect.provide(platform))

const unbounded = RegisterProtocol.make({ name: "lease", makeRoles: lease.makeRoles })

it.effect.each(
  [
    ["holds with its margin", lease, [], /Every property holds in 1 world, at the times that were tried/],
    ["is blamed if that is 1 ms short", withMargin("lease", 99), [], /Violated in lease, old-reads.\nTo see/],
    ["is blamed if it claims no bound", unbounded, [], /any skew[^]*Violated in lease, old-reads.\nTo see/],
    ["is refuted by a guided search", hasty, ["--search", "guided"], /Violated in lease, old-reads/],
    ["is not blamed beyond its claim", lease, ["--skew", "101ms"], /The claim was exceeded: clocks were 101 ms apart/],
  ] as const,
)("an explored lease %s", ([, protocol, args, report]) =>
  Effect.gen(function* () {
    expect(yield* explore(protocol, ...args)).toMatch(report)
  }))

it.effect("--skew needs a protocol that claims a bound", () =>
  Effect.gen(function* () {
    const { cause } = yield* Effect.flip(explore(unbounded, "--skew", "1s"))
    expect(String(cause)).toContain("it claims no maxClockSkewMs")
  }))

const skewIn = ({ trace }: Day.Lived): number => {
  const meter = new SkewMeter()
  for (const { event } of trace) if (event._tag === "Emitted" && isClockRead(event.event)) meter.read(event.event.nowMs)
  return meter.skewMs
}

/**
 * Node a writes, and so holds the lease for 200 ms. The other clocks are ahead, so b can write before that time is over. Then a
 * is asked to read.
 */
const readBehindOtherClocks = (skewMs: number): RegisterScript =>
  Effect.fnUntraced(function* (call, { hardware }) {
    for (const node of [b, c]) hardware(node).clock.jump(skewMs)
    yield* call(a, "old")
    yield* Effect.sleep(Math.max(0, 200 - skewMs))
    yield* call(b, "new")
    yield* call(a)
  })

it.effect("the same day passes with the margin, and has a stale read with a trace without it", () =>
  Effect.gen(function* () {
    const script = readBehindOtherClocks(100)
    expect((yield* testify(ofProtocol(lease), onRegister(lease, script))).violations).toEqual([])
    const [verdict, trace] = yield* Finding.trace(planOf(ofProtocol(hasty), onRegister(hasty, script)))
    expect(Finding.violations(verdict)).toContain("not linearizable")
    expect(verdict.beyondClaim).toBeUndefined()
    expect(trace).toContain("ClockRead")
  }))

it.effect("a day beyond the bound fails and says why, although its subject has not asked for that skew", () =>
  Effect.gen(function* () {
    const verdict = yield* testify(ofProtocol(lease), onRegister(lease, readBehindOtherClocks(300)))
    expect(Finding.violations(verdict)).toMatch(/not linearizable[^]*The claim was exceeded/)
  }))

it.effect("a subject that asks for more skew than its protocol claims gets it", () =>
  Effect.gen(function* () {
    const { schedule } = yield* Plan.plan({ ...ofProtocol(lease), skewMs: 300 }, 0)
    expect(schedule.maxSkewMs).toBe(300)
  }))

const timedRaft = Raft.variant({
  name: "timed-raft",
  maxClockSkewMs: 75,
  on: {
    *Append(state, append, _, { original }) {
      invariant((yield* now) === (yield* Effect.map(now, Math.floor)), "the time has moved within a step")
      return yield* original(state, append)
    },
  },
})

it.effect("a variant's handler reads the clock inside the views of a deployed node, within its claim", () =>
  Effect.gen(function* () {
    const subject = yield* withNodeCount(ofService(KeyValue, { protocol: timedRaft }), 5)
    const { schedule, ...plan } = yield* Plan.plan(subject, 1, { durationMs: 3000 })
    // Other faults could leave the cluster without a leader for as long as its clocks differ.
    const strikes = schedule.strikes.filter(({ fault }) => fault._tag === "Jump")
    const lived = yield* Day.live({ ...plan, schedule: { ...schedule, strikes } }, { record: true })
    expect(lived.verdict.violations).toEqual([])
    expect(skewIn(lived)).toBeGreaterThan(30)
    expect(skewIn(lived)).toBeLessThanOrEqual(75)
  }))

it.effect("a reading that makes no difference adds no state", () =>
  Effect.gen(function* () {
    const [plain, timed] = yield* Effect.forEach([Raft.raft, timedRaft], (protocol) =>
      Effect.flatMap(standardWorlds(protocol, { nodes: 2 }), (worlds) =>
        Effect.forEach(worlds.slice(0, 2), (world) =>
          Explore.check(world))))
    expect(
      plain?.map(({ clocks }) =>
        clocks
      ),
    ).toEqual([undefined, undefined])
    expect(timed).toMatchObject(plain?.map(({ states }) => ({ states, clocks: { triedMs: [10_000_000] } })) ?? [])
  }))
