import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { invariant, Message, Role } from "../../../src/role/mod.ts"
import { Explore, Model, Property, Transcript } from "../../../src/testing/explore/mod.ts"

const Add = Message.make<{ readonly _tag: "Add" }>("Add", {})

const counter = Role.make("Counter", {
  receives: [Add],
  state: { count: Schema.Int },
  initial: () => ({ count: 0 }),
  on: {
    *Add({ count }) {
      invariant(count < 1, "it would count beyond 1")
      return { count: count + 1 }
    },
  },
})

it.effect("The explorer reports an invariant that a role asserts as violated, with the way to it", () =>
  Effect.gen(function* () {
    const { counterexamples, verdict } = yield* Explore.check(Model.make({
      name: "counter",
      nodes: { a: [counter] },
      network: "multiset",
      clients: ["one", "two"].map((name) => Model.client(name, { node: "a", role: counter, message: Add({}) })),
      properties: [
        Property.always("it never counts down", ({ states }) => states(counter).every(({ count }) => count >= 0)),
      ],
    }))
    expect(verdict).toBe("violated")
    expect(counterexamples.map(Transcript.format)).toEqual([
      expect.stringContaining("it violates an invariant: it would count beyond 1"),
    ])
  }))
