/** What `synod check` refuses, and how it shares the time. */
import { expect, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { type Search, share } from "../../src/cli/check/Search.ts"
import { command, platform } from "./inProcess.ts"

it.each([
  [[], "say what to check"],
  [["--protocol", "rafts"], "choose one of"],
  [["--protocol", "raft", "--minutes", "0"], "a number above 0"],
  [["--service", "key-value", "--only", "guided"], "--only guided does not apply"],
  [["--protocol", "pbft-twins"], "run simulate --protocol pbft-twins"],
])("check %j is refused", async (flags, cure) => {
  expect(await command("check", ...flags)).toMatchObject({ code: 1, err: expect.stringContaining(cure) })
})

/** A search whose turns take a second each. */
const searchOf = (statesAfter: (turns: number) => number, maxTurns = Infinity) => ({
  turns: 0,
  next() {
    return this.turns < maxTurns ? Effect.as(Effect.sleep(1000), statesAfter(++this.turns)) : undefined
  },
  progress: () => "",
  verdict: () => [],
})

const shareFor = Effect.fnUntraced(function* (seconds: number, finite: Array<Search>, endless: Array<Search>) {
  const options = { cores: 2, headStartMs: 10_000, withinMs: 1000 * seconds - 1 }
  const fiber = yield* Effect.forkChild(share(finite, endless, options))
  yield* TestClock.adjust(1000 * seconds)
  return yield* Fiber.join(fiber)
}, Effect.provide(platform))

it.effect.each([[10, 20], [110, 120]] as const)(
  "searches with an end get a head start, and then half of the time: %j",
  Effect.fnUntraced(function* ([seconds, turns]) {
    const [large, endless] = [searchOf(() => 0), searchOf(() => 0)]
    expect(yield* shareFor(seconds, [large], [endless])).toEqual([])
    expect(Math.abs(large.turns - turns)).toBeLessThanOrEqual(2)
    expect(large.turns + endless.turns).toBe(2 * seconds)
  }),
)

it.effect("a large search does not keep a small one behind it from its end", () =>
  Effect.gen(function* () {
    const small = searchOf(() => 0, 3)
    yield* shareFor(30, [searchOf(() => 0), small], [searchOf(() => 0)])
    expect(small.turns).toBe(3)
  }))

it.effect("time moves to the search that still grows, however few its states are", () =>
  Effect.gen(function* () {
    const [growing, spent] = [searchOf((turns) => turns), searchOf(() => 1_000_000)]
    yield* shareFor(600, [searchOf(() => 0, 3)], [spent, growing])
    expect(growing.turns).toBeGreaterThan(2 * spent.turns)
    expect(growing.turns).toBeLessThan(3 * spent.turns)
  }))

it.effect("work that never ends makes the check unfinished", () =>
  Effect.gen(function* () {
    const lines = yield* shareFor(60, [], [{ ...searchOf(() => 0), next: () => Effect.never }])
    expect(lines).toContainEqual(["unfinished", expect.stringContaining("was given up")])
  }))
