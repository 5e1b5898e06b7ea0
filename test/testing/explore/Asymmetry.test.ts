import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Explore, isStepOf, Model, Property } from "../../../src/testing/explore/mod.ts"
import { Number } from "./roles.ts"

const nodes = ["a", "b", "c"]

const grow = (limit: (node: string) => number) =>
  Model.action("grow", Number, function* ({ n }, { self }) {
    return { n: Math.max(n, Math.min(n + 1, limit(self.node))) }
  })

const check = (rest: Partial<Model.Model<string>>) =>
  Explore.check({
    name: "m",
    nodes: Model.everywhere(nodes, Number),
    network: "set",
    actions: [grow(() => 2)],
    symmetry: [nodes],
    properties: [],
    ...rest,
  })

/** Records something about the last node that has reached 2. */
const last = (about: (node: string) => string): Model.History<string> => ({
  initial: "",
  record: (history, event) => isStepOf(event, Number) && event.after.n === 2 ? about(event.self.node) : history,
})

for (const node of nodes) {
  const isNotAlone = ({ state, states }: Property.View) =>
    state(Number, node).n < 2 || states(Number).filter(({ n }) => n > 0).length > 1
  const cases: ReadonlyArray<readonly [string, Partial<Model.Model<string>>]> = [
    ["its history", { history: last((other) => String(other === node)) }],
    ["its history", { history: { ...last((other) => other), initial: node } }],
    ["its constraint", { constraint: isNotAlone }],
    ['its property "p"', { properties: [Property.always("p", isNotAlone)] }],
    ['its property "p"', { properties: [Property.eventually("p", (view) => !isNotAlone(view))] }],
    ['its property "p"', { properties: [Property.leadsTo("p", isNotAlone, () => true)] }],
  ]
  it.effect(`A symmetric model that singles out ${node} is refused with that cause`, () =>
    Effect.forEach(
      cases,
      ([culprit, model]) =>
        Effect.map(Effect.flip(check(model)), ({ problem }) =>
          expect(problem).toContain(`but ${culprit} treats them differently; remove \`symmetry\``)),
    ))
}

it.effect("A history may name nodes if it treats them alike; roles that do not get a warning", () =>
  Effect.gen(function* () {
    expect(yield* check({ history: last((node) => node) })).toMatchObject({ fullStates: 35, warnings: [] })
    const { warnings } = yield* check({ actions: [grow((node) => node === "b" ? 1 : 2)] })
    expect(warnings).toEqual([expect.stringContaining("its roles or actions treat them differently")])
  }))
