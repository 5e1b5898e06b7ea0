/** Every tool passes a correct protocol for generic broadcast, and finds the planted mistakes. */
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { registrar } from "../../../examples/registrar.ts"
import { GenericProtocol } from "../../../src/protocols/mod.ts"
import { Conformance, Day, draw, Explore, inMemory, ofProtocol, Plan, tracePage } from "../../../src/testing/mod.ts"
import { allWorlds } from "../../../src/testing/worlds/standard/standardWorlds.ts"
import { reading } from "../../testing/stepper/reader.ts"
import { mutants } from "./mutants.ts"
import { scripts, violationsOn } from "./witnesses.ts"

const explore = Effect.fnUntraced(function* (protocol: GenericProtocol.GenericProtocol, name: string) {
  const { endless = [], standard } = yield* allWorlds(protocol, {})
  const world = yield* Effect.fromNullishOr([...standard, ...endless].find((one) => one.name === name))
  return yield* Explore.check(world, endless.includes(world) ? { search: "guided", seed: 1, maxStates: 5000 } : {})
})

const live = (protocol: GenericProtocol.GenericProtocol, seed: number, small: boolean) =>
  Plan.plan(ofProtocol(protocol), seed, { small, durationMs: 6000 }).pipe(
    Effect.flatMap((plan) => Day.live(plan)),
    Effect.map(({ verdict }) => verdict),
  )

describe("A correct protocol", () => {
  for (const { name, run } of Conformance.tests(registrar)) it(name, run)

  it.effect("holds in every standard world", () =>
    Effect.gen(function* () {
      for (const world of (yield* allWorlds(registrar, {})).standard) {
        for (const model of world.resumption ? [world, world.resumption] : [world]) {
          expect((yield* Explore.check(model)).verdict, world.name).toBe("holds")
        }
      }
    }))

  it.effect.each([true, false])(
    "passes a day (small: %s), which judges its order",
    (small) =>
      Effect.map(live(registrar, 1, small), ({ judged, violations }) => {
        expect(violations).toEqual([])
        expect(judged?.["the order of conflicting commands during faults"]).toBeGreaterThan(0)
      }),
  )

  it.effect.each(["sends as a leader", "decides as a leader"] as const)(
    "is struck when a member %s",
    (cue) =>
      Effect.gen(function* () {
        const isCutOff = Effect.fnUntraced(function* (likelihood: number) {
          const fault = { _tag: "PartitionOnCue", cue, likelihood, lastsMs: 500 } as const
          const schedule = { faulty: [], strikes: [{ atMs: 0, forMs: 1000, fault }] }
          const plan = yield* Plan.plan(ofProtocol(registrar), 1, { schedule, durationMs: 1000 })
          const { trace } = yield* Day.live(plan, { record: true })
          return trace?.some(({ atMs, event }) => event._tag === "Lost" && atMs < 1000)
        })
        expect([yield* isCutOff(0), yield* isCutOff(1)]).toEqual([false, true])
      }),
  )

  it.effect("ends a day on which a node is paused for good while its client waits", () =>
    Effect.gen(function* () {
      const plan = yield* Plan.plan(ofProtocol(registrar), 1, { durationMs: 1000 })
      const node = yield* Effect.fromNullishOr(plan.setup.nodes.at(-1))
      const strikes = [
        { atMs: 0, forMs: 1000, fault: { _tag: "Partition", groups: [] } },
        { atMs: 500, fault: { _tag: "Pause", node } },
      ] as const
      const setup = { ...plan.setup, minority: "recovers too" } as const
      const { verdict } = yield* Day.live({ ...plan, setup, schedule: { faulty: [node], strikes } })
      expect(verdict.violations).toEqual([])
    }))

  it.effect("can be stepped through, and each command is submitted at one node only", () =>
    Effect.gen(function* () {
      const reader = yield* reading((yield* allWorlds(registrar, {})).free)
      const submits = () => reader.buttons().filter((words) => words.includes("from client x"))
      expect(submits()).toHaveLength(3)
      yield* reader.press(...submits().slice(0, 1))
      expect(submits()).toEqual([])
    }))
})

describe.each(
  [
    ["waits for nothing", "duel", "retries", /^order/],
    ["takes conflicts for transitive", "mixed", "retries", /^order/],
    ["loses the operation", "duel", "turns", /^validity/],
    ["commits at once", "duel", "turns", /^real time/],
    ["executes a repeated entry", "timers", "retries", /^once/m],
    ["forgets its entries", "comeback", "restarts", /^order/],
    ["does not replay", "restart", "restarts", /^order/],
    ["never sends an entry again", "straggler", "catching up", /chosen command/],
  ] as const,
)("A protocol that %s", (mistake, world, topic, words) => {
  const protocol = mutants[mistake]

  it.effect(`fails in the world ${world}, with a picture`, () =>
    Effect.map(explore(protocol, world), ({ counterexamples }) => {
      expect(counterexamples.map(({ property }) => property)).toContainEqual(expect.stringMatching(words))
      for (const one of counterexamples) expect(tracePage(draw(one))).toContain("Submit")
    }))

  it(`fails the conformance test ${topic}`, async () => {
    const tests = Conformance.tests(protocol, [1, 2, 3].map(inMemory)).filter(({ name }) => name.startsWith(topic))
    await expect(Array.fromAsync(tests, ({ run }) => run())).rejects.toThrow(words)
  })

  it.effect("fails a scripted day, which the correct protocol passes", () =>
    Effect.gen(function* () {
      expect(yield* violationsOn(protocol, scripts[mistake])).toContainEqual(expect.stringMatching(words))
      expect(yield* violationsOn(registrar, scripts[mistake])).toEqual([])
    }))
})

it.effect("a commit need not order a command if the protocol does not claim that", () =>
  Effect.gen(function* () {
    const modest = GenericProtocol.make({ ...mutants["commits at once"], orderedAt: "execution" })
    expect((yield* explore(modest, "duel")).verdict).toBe("holds")
  }))
