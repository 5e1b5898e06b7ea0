/** What a story holds, and what its test does once the program has changed. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Exit, Random, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, Internal, Invariant, Job } from "../../../src/mod.ts"
import type { Program } from "../../../src/testing/stories/Program.ts"
import { replayStory } from "../../../src/testing/stories/replayStory.ts"
import { play } from "../../../src/testing/stories/search/scenarios.ts"
import { Search } from "../../../src/testing/stories/search/Search.ts"
import { shrink } from "../../../src/testing/stories/search/shrink.ts"
import type { Story } from "../../../src/testing/stories/Step.ts"
import { recordedStoryOf } from "../../../src/testing/stories/telling/test.ts"
import { Rules } from "../../../src/testing/stories/world/Rules.ts"

class User extends Context.Service<User, { readonly id: string }>()("test/User") {}
class SignIn extends RpcMiddleware.Service<SignIn, { provides: User }>()("test/SignIn") {}

const Shop = Actor.make("Shop", {
  rpcs: RpcGroup.make(
    Rpc.make("Buy", { payload: { cents: Schema.BigInt }, success: Schema.String }).middleware(SignIn),
    Rpc.make("Cancel", { payload: { order: Schema.String } }),
    Rpc.make("Tick").annotate(Internal, true),
  ),
})

const Audit = Job.make("Audit", { payload: Schema.Null, run: () => Effect.void })

type Change = "draws once more" | "audits" | "is mended" | "ticks"

/** A cancellation forgets to refund. */
const shop = (...changes: ReadonlyArray<Change>) => {
  const Server = Actor.implement(Shop, {
    state: Schema.Struct({ order: Schema.NullOr(Schema.String), owes: Schema.Boolean, ticks: Schema.Int }),
    initial: { order: null, owes: false, ticks: 0 },
    provided: {
      [User.key]: Schema.Struct({ id: Schema.String, claims: Schema.optionalKey(Schema.Array(Schema.Boolean)) }),
    },
    uses: [Audit],
    handlers: {
      *Buy(_, shop) {
        if (changes.includes("draws once more")) yield* Random.next
        if (changes.includes("ticks")) yield* shop.timer("tick", { every: "1 day" }).Tick()
        const order = `o${yield* Random.nextInt}`
        yield* shop.update((state) => ({ ...state, order }))
        return order
      },
      *Cancel({ order }, shop) {
        if (order !== (yield* shop.state).order) return
        yield* shop.update((state) => ({ ...state, owes: !changes.includes("is mended") }))
        if (changes.includes("audits")) yield* Audit.enqueue(null)
      },
      Tick: (_, shop) => Effect.asVoid(shop.update((state) => ({ ...state, ticks: state.ticks + 1 }))),
    },
  })
  const paid = Invariant.atRest("all is refunded", [Server], ({ actors }) => [...actors].every(({ owes }) => !owes))
  return { services: [Server], invariants: [paid] }
}

const storyIn = (program: Program, seed: number): Story => {
  const search = Effect.runSync(Search.make(program, seed))
  for (;;) {
    const found = search.advance()
    if (found !== undefined) return recordedStoryOf(search.rules, shrink(search.rules, found))
    expect(search.steps).toBeLessThan(2000)
  }
}

const story = storyIn(shop(), 0)

const outcomeOf = (story: Story, ...changes: ReadonlyArray<Change>) =>
  Exit.match(Effect.runSyncExit(replayStory(shop(...changes), story)), { onSuccess: () => "passes", onFailure: String })

it.each([1, 2, 3, 4])(
  "a story has a small BigInt, and callers without the fields that it does not need: %i",
  (seed) => {
    expect(storyIn(shop(), seed).steps[0]).toEqual(
      expect.objectContaining({ payload: { cents: "1" }, caller: { [User.key]: { id: "a" } } }),
    )
  },
)

it("a test follows an id that the program now draws differently", () => {
  expect(outcomeOf(story, "draws once more")).toContain('"all is refunded" is broken')
  expect(outcomeOf(story, "draws once more", "is mended")).toBe("passes")
})

it("a test does not pass only because a recorded job keeps it from coming to rest", () => {
  const recorded = { ...story, recordedJobs: ["Audit"] }
  expect(outcomeOf(recorded, "audits")).toMatch(/cannot judge the invariant "all is refunded".*give it a stand-in/)
  expect(outcomeOf(recorded, "audits", "is mended")).toBe("passes")
})

it("a test that fails says which results it has drawn", () => {
  expect(outcomeOf(story, "audits")).toContain("The result of Audit was drawn from its Schemas")
})

it("every timer fires while a scenario sleeps, or else the scenario is not finished", () => {
  const rules = Effect.runSync(Rules.make(shop("ticks")))
  const buy = Effect.provideService(Effect.flatMap(Shop.client, (shop) => shop().Buy({ cents: 1n })), User, { id: "a" })
  expect(play(rules, Effect.andThen(buy, Effect.sleep("90 days")))).toMatchObject({ world: { depth: 91 } })
  expect(play(rules, Effect.andThen(buy, Effect.sleep("9000 days"))).obstacle).toContain("more than 2000 timers")
})
