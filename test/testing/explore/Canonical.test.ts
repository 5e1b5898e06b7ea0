import { expect, it } from "@effect/vitest"
import { Effect, Hash, HashMap, HashSet, Option, Schema } from "effect"
import * as Explore from "../../../src/testing/explore/Explore.ts"
import * as Model from "../../../src/testing/explore/Model.ts"
import * as Log from "../../../src/model/Log.ts"
import * as Role from "../../../src/role/Role.ts"

class Point extends Schema.Class<Point>("Point")({ x: Schema.Int }) {}

/** Explores a role that can change from its first value to any of the others. */
const statesOf = <A>(schema: Schema.Codec<A, unknown>, first: A, ...others: ReadonlyArray<A>) => {
  const Holder = Role.make("Holder", {
    receives: [],
    state: { value: schema },
    initial: () => ({ value: first }),
    on: {},
  })
  const actions = others.map((value, i) =>
    Model.action(`take ${i}`, Holder, function* () {
      return { value }
    })
  )
  return Effect.map(
    Explore.check({ name: "values", nodes: { n: [Holder] }, network: "set", actions, properties: [] }),
    ({ counterexamples, states, verdict }) => ({ states, verdict, ending: counterexamples[0]?.ending }),
  )
}

const two = { states: 2, verdict: "holds" }

it.effect("Sets and Maps may contain Options, Logs, Dates and class instances", () =>
  Effect.gen(function* () {
    const { none, some } = Option
    const options = [["a", none<number>()], ["b", some(1)]] as const
    const option = Schema.Option(Schema.Int)
    expect(
      yield* statesOf(
        Schema.ReadonlyMap(Schema.String, option),
        new Map(),
        new Map(options),
        new Map(options.toReversed()),
      ),
    ).toEqual(two)
    expect(yield* statesOf(Schema.ReadonlySet(option), new Set([some(1)]), new Set([some(1), none()]))).toEqual(two)
    expect(
      yield* statesOf(
        Schema.ReadonlyMap(Schema.String, Log.schema(Schema.Int)),
        new Map(),
        new Map([["a", Log.fromIterable([1])]]),
      ),
    ).toEqual(two)
    const [early, late] = [new Date(0), new Date(1)]
    expect(yield* statesOf(Schema.ReadonlySet(Schema.Date), new Set(), new Set([early, late]), new Set([late, early])))
      .toEqual(two)
    const [here, there] = [new Point({ x: 1 }), new Point({ x: 2 })]
    expect(yield* statesOf(Schema.ReadonlySet(Point), new Set(), new Set([here, there]), new Set([there, here])))
      .toEqual(two)
  }))

it.effect("Sets are equal in any order, also within an Option or a Log", () =>
  Effect.gen(function* () {
    const set = Schema.ReadonlySet(Schema.Int)
    const [up, down] = [new Set([1, 2]), new Set([2, 1])]
    expect(yield* statesOf(Schema.Option(set), Option.none(), Option.some(up), Option.some(down))).toEqual(two)
    expect(yield* statesOf(Log.schema(set), Log.empty(), Log.fromIterable([up]), Log.fromIterable([down]))).toEqual(two)
  }))

/** Two strings with the same hash. */
const colliding = (): readonly [string, string] => {
  const seen = new Map<number, string>()
  for (let i = 0;; i++) {
    const text = (i * 7919).toString(36)
    const other = seen.get(Hash.hash(text))
    if (other !== undefined) return [other, text]
    seen.set(Hash.hash(text), text)
  }
}

it.effect("HashSets and HashMaps are equal in any order, also if hashes collide", () =>
  Effect.gen(function* () {
    const [a, b] = colliding()
    const [up, down] = [HashSet.make(a, b), HashSet.make(b, a)]
    expect([...up]).not.toEqual([...down])
    expect(yield* statesOf(Schema.HashSet(Schema.String), HashSet.empty(), up, down)).toEqual(two)
    const maps = [up, down].map((keys) => HashMap.fromIterable(Array.from(keys, (key) => [key, 1] as const)))
    expect(yield* statesOf(Schema.HashMap(Schema.String, Schema.Int), HashMap.empty(), ...maps)).toEqual(two)
  }))

it.effect("A Set that holds an equal record twice is refused, with the cure", () =>
  Effect.gen(function* () {
    const set = Schema.ReadonlySet(Schema.Struct({ x: Schema.Int }))
    expect(yield* statesOf(set, new Set(), new Set([{ x: 1 }]), new Set([{ x: 1 }]))).toEqual(two)
    const { ending } = yield* statesOf(set, new Set(), new Set([{ x: 1 }, { x: 1 }]))
    expect(ending).toEqual({ _tag: "Defect", message: expect.stringMatching(/holds {"x":1} twice.*use a HashSet/) })
  }))
