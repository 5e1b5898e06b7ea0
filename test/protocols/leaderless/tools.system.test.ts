/** Each tool passes a log in which every member proposes, and finds its planted mistakes. */
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { roundRobin } from "../../../examples/round-robin.ts"
import type { Protocol } from "../../../src/protocols/mod.ts"
import type { Report } from "../../../src/testing/explore/Report.ts"
import {
  Conformance,
  Day,
  endlessWorlds,
  Explore,
  inMemory,
  ofProtocol,
  Plan,
  standardWorlds,
} from "../../../src/testing/mod.ts"
import { compaction, followerGone, type LogScript, oneWrite, onLog, write } from "../../catalogue/witnesses/logs.ts"
import { a, b, c, testify } from "../../catalogue/witnesses/Witness.ts"
import { mistakes, silent } from "./mistakes.ts"

const complaintsOf = ({ counterexamples, unreached }: Report) =>
  [...counterexamples.map(({ property }) => property), ...unreached].join("\n")

const explore = Effect.fnUntraced(function* (protocol: Protocol, world: string) {
  const worlds = (yield* standardWorlds(protocol)).filter(({ name }) => name === world)
  return (yield* Effect.forEach(worlds, (one) => Explore.check(one))).map(complaintsOf).join()
})

const dayOf = Effect.fnUntraced(function* (protocol: Protocol, seed: number, options: Plan.Options) {
  const plan = yield* Plan.plan(ofProtocol(protocol), seed, options)
  return (yield* Day.live(plan, { endsAtViolation: true })).verdict
})

describe("A round-robin log", () => {
  it.effect.each([1, 2, 3])("holds in its standard worlds of %i nodes", (nodes) =>
    Effect.gen(function* () {
      for (const world of yield* standardWorlds(roundRobin, { nodes })) {
        expect((yield* Explore.check(world)).verdict, world.name).toBe("holds")
      }
    }))

  it.effect.each([false, true])(
    "passes days, which say what they leave out (small: %s)",
    (small) =>
      Effect.gen(function* () {
        const { judged, situations, violations } = yield* dayOf(roundRobin, 1, { small, durationMs: 4000 })
        expect(violations).toEqual([])
        expect(judged?.["without a leader: votes, promises and copies, other than by their results"]).toBe(0)
        expect(Object.keys(situations).join()).not.toMatch(/leader|snapshot|read/)
      }),
  )

  it.effect.each(["sends as a leader", "decides as a leader"] as const)(
    "is struck when a member %s",
    (cue) =>
      Effect.gen(function* () {
        const timeouts = (likelihood: number) => {
          const fault = { _tag: "PartitionOnCue", cue, likelihood, lastsMs: 3000 } as const
          const schedule = { faulty: [], strikes: [{ atMs: 0, forMs: 4000, fault }] }
          return Effect.map(
            dayOf(roundRobin, 1, { schedule }),
            (day) => day.situations["a proposal with an unknown outcome"],
          )
        }
        expect(yield* timeouts(0)).toBe(0)
        expect(yield* timeouts(1)).toBeGreaterThan(0)
      }),
  )

  for (const { name, run } of Conformance.tests(roundRobin, [inMemory()])) it(name, run)
})

/** The last member proposes twice, so the others skip their slots. */
const twoWrites: LogScript = { steps: (scene) => Effect.replicateEffect(write(scene, c), 2) }

/** A member is gone for good. */
const memberGone: LogScript = { ...followerGone, steps: oneWrite.steps }

/** Member c misses the first slot, and is asked to read. Then it hears of the second slot, and its timer fires. */
const missedSlot: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    scene.network.lose({ from: [a], to: [c] })
    yield* write(scene, a)
    yield* scene.clients.readIndex(c)
    yield* write(scene, b)
    yield* Effect.sleep("1 second")
  }),
}

it.effect("a round-robin log passes the scripts that show its mistakes", () =>
  Effect.gen(function* () {
    for (const script of [oneWrite, twoWrites, missedSlot]) {
      expect((yield* testify(ofProtocol(roundRobin), onLog(roundRobin, script))).violations).toEqual([])
    }
  }))

/** Where a tool finds a mistake, and what it says. */
type Finding<Where> = readonly [Where, string]

describe.each<[keyof typeof mistakes, world: Finding<string>, day: Finding<LogScript>, test: Finding<string>]>([
  ["a log that is not durable", ["comeback", "agreement"], [oneWrite, "acknowledged data"], [
    "restarts",
    "was decided",
  ]],
  ["a false claim of fail-over", ["progress", "without c"], [memberGone, "no new operation"], [
    "lost member",
    "waited",
  ]],
  ["skips that stay unreported", ["duel", "order"], [twoWrites, "instead of"], ["agreement", "as decided before"]],
  ["an answer with the wrong slot", ["duel", "holds its command"], [twoWrites, "order"], ["order", "was decided"]],
  ["skips that wait for a proposal", ["progress", "a gets"], [oneWrite, "starved"], ["no starvation", "waited"]],
  ["a timeout that skips the slot of another", ["timers", "agreement"], [missedSlot, "but others"], [
    "agreement",
    "different",
  ]],
  ["reads that ask nobody", ["reads", "a read covers"], [missedSlot, "a read at"], ["retries", "gave the read index"]],
  ["snapshots that are not durable", ["snapshot", "loses none"], [compaction, "had a snapshot"], [
    "snapshots",
    "lost its",
  ]],
])("%s", (mistake, [world, property], [script, violation], [test, failure]) => {
  const protocol = mistakes[mistake]

  it.effect("is found by the explorer", () =>
    Effect.map(explore(protocol, world), (said) => expect(said).toContain(property)))

  it.effect("is found by a day", () =>
    Effect.map(
      testify(ofProtocol(protocol), onLog(protocol, script), { endsAtViolation: true }),
      ({ violations }) => expect(violations[0]?.what).toContain(violation),
    ))

  it("is found by the conformance suite", async () => {
    // About every second order of messages shows the mistake.
    const transports = Array.from({ length: 16 }, (_, seed) => inMemory(seed + 1))
    let said = ""
    for (const { name, run } of Conformance.tests(protocol, transports)) {
      if (name.startsWith(test) && !said.includes(failure)) await run().catch((error) => said += error)
    }
    expect(said).toContain(failure)
  })
})

it.effect("the explorer finds a replica that starts without reporting its snapshot", () =>
  Effect.map(explore(silent, "snapshot"), (said) => expect(said).toContain("emits Snapshotted when it starts")))

it.effect("a guided search finds a disagreement in each endless world", () =>
  Effect.gen(function* () {
    const worlds = yield* endlessWorlds(mistakes["a timeout that skips the slot of another"])
    expect(worlds.map(({ name }) => name)).toEqual(["timeouts", "mixed", "free"])
    for (const world of worlds) {
      expect(complaintsOf(yield* Explore.check(world, { search: "guided", maxStates: 5000 }))).toContain("agreement")
    }
  }))
