/** The search of actors finds planted bugs, leaves a correct program alone, and draws only orders that a cluster has. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { findingOf } from "../../../src/testing/stories/Finding.ts"
import { differenceOnCluster } from "../../../src/testing/stories/onCluster.ts"
import type { Program } from "../../../src/testing/stories/Program.ts"
import { replayStory } from "../../../src/testing/stories/replayStory.ts"
import { offersOf } from "../../../src/testing/stories/search/Caller.ts"
import { Guided } from "../../../src/testing/stories/search/Guided.ts"
import { Search } from "../../../src/testing/stories/search/Search.ts"
import { shrink } from "../../../src/testing/stories/search/shrink.ts"
import { kindOf } from "../../../src/testing/stories/Step.ts"
import { recordedStoryOf } from "../../../src/testing/stories/telling/test.ts"
import { Rules } from "../../../src/testing/stories/world/Rules.ts"
import { storyOf, type World } from "../../../src/testing/stories/world/World.ts"
import { type Bug, shopWith, Stock } from "./shop.ts"

const searched = (program: Program, steps: number) =>
  Effect.map(Search.make(program, 0), (search) => {
    let found: World | undefined
    while (found === undefined && search.steps < steps) found = search.advance()
    return { found, search }
  })

it.live.each<[Bug, string, number]>([
  ["a lapsed cart keeps its stock", 'at rest, the invariant "stock is left or sold" is broken', 8],
  ["a late charge is not refunded", '"a closed cart keeps no money" is broken', 10],
  ["points have no key", '"a sale gives one point" is broken', 12],
  ["a shipped cart is asked for its missing item", "a defect in Cart.Thank: nobody to thank", 12],
  ["stock asks again for ever", "work never ends: Cart.Reserved, Stock.Reserve", 10],
])("finds unaided that %s, and its story fails only with the bug", ([bug, what, steps]) =>
  Effect.gen(function* () {
    const { found, search: { rules } } = yield* searched(shopWith(bug), 50_000)
    expect.assert(found !== undefined)
    const world = shrink(rules, found)
    expect(world.problem?.what).toContain(what)
    expect(world.depth).toBeLessThanOrEqual(steps)
    expect(yield* differenceOnCluster(rules, world)).toBeUndefined()
    const replayed = ({ invariants, services }: Program) =>
      Effect.exit(replayStory({ invariants, services }, recordedStoryOf(rules, world)))
    expect(String(yield* replayed(shopWith(bug)))).toContain(what)
    expect(yield* replayed(shopWith())).toEqual(Exit.void)
  }))

it.live("a scenario shows a value that no call would draw, and one that fails leaves the search unfinished", () =>
  Effect.gen(function* () {
    const coupon = Effect.flatMap(Stock.client, (stock) => stock("tea").Fill({ count: 3, coupon: "FREE-2030" }))
    const scenarios = { broken: Effect.fail("no way"), coupon }
    const { found, search } = yield* searched({ ...shopWith("a secret coupon takes stock"), scenarios }, 5000)
    expect.assert(found !== undefined)
    const { story } = yield* findingOf(search.rules, found, "./shop.ts")
    expect(story).toEqual([expect.stringContaining('Stock("a").Fill {count 1, coupon "FREE-2030"}')])
    expect(search.verdict()).toContainEqual(["unfinished", expect.stringMatching(/"broken".*no way/)])
  }))

it.live("raises no alarm on the correct shop, and says what it has proven and what it has left out", () =>
  Effect.gen(function* () {
    const { found, search } = yield* searched(shopWith(), 6000)
    expect(found?.problem).toBeUndefined()
    const verdict = search.verdict().map((line) => line.join(": ")).join("\n")
    expect(verdict).toMatch(/^proven: .*stock is left or sold\nproven: .*every order of up to \d/)
    expect(verdict).toMatch(/^notJudged: .*the job Charge, because it uses a promise/m)
  }))

it.live("a cluster repeats drawn runs with every kind of step, but no timer that is early", () =>
  Effect.gen(function* () {
    const rules = yield* Rules.make(shopWith())
    const guided = new Guided(rules, (yield* Effect.forEach(rules.program.services, offersOf)).flat(), 1, () => {})
    const kinds = new Set<string>()
    while (guided.steps < 4000) {
      const world = guided.run()
      const { size } = kinds
      for (const step of storyOf(world).steps) kinds.add(kindOf(step))
      if (kinds.size > size) expect(yield* differenceOnCluster(rules, world)).toBeUndefined()
    }
    expect(new Set(kinds.values().map((kind) => kind.split(" ")[0])).size).toBe(7)

    // The timer of the stock fires, but the story claims that no time has passed.
    const filled = rules.take(rules.start(0), {
      _tag: "Call",
      to: ["Stock", "a"],
      procedure: "Fill",
      payload: { count: 1 },
    })
    const fired = filled && rules.take(filled, { _tag: "Timer", of: ["Stock", "a"], procedure: "Count" })
    expect.assert(filled !== undefined && fired !== undefined)
    expect(yield* differenceOnCluster(rules, { ...fired, nowMs: filled.nowMs })).toContain("it is not due")
  }))
