/** The guided search, in worlds that are small enough to compare it with the exhaustive one. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Role, send, setTimer } from "../../../src/role/mod.ts"
import { Explore, Model, Property, Report } from "../../../src/testing/explore/mod.ts"
import { at, Lister, makeSource, Ping } from "./roles.ts"

const guided = { search: "guided", maxStates: 500 } as const

const listing = (...properties: ReadonlyArray<Property.Property>): Model.Model => ({
  name: "Lists",
  nodes: { s: [makeSource(1, 2, 3, 4)], r: [Lister] },
  network: "multiset",
  properties,
})

const got = ({ state }: Property.View): string => state(Lister, "r").got.join("")

/** Writes down its messages, its timeout and the end of each batch. */
const Diary = Role.make("Receiver", {
  receives: [Ping],
  sends: [Ping],
  timers: ["Tick"],
  state: { text: Schema.String },
  initial: () => ({ text: "" }),
  on: {
    *Ping({ text }, { n }) {
      if (n === 1) yield* send(at("r", "Receiver"), Ping({ n: 3 }))
      return { text: text + n }
    },
  },
  *onStart(state) {
    yield* setTimer("Tick", 1)
    return state
  },
  onTimer: {
    *Tick({ text }) {
      return { text: `${text}t` }
    },
  },
  *onDrained({ text }) {
    return { text: `${text}.` }
  },
})

const guarded = Model.client("late", {
  node: "r",
  role: Diary,
  message: Ping({ n: 9 }),
  when: ({ state }) => state(Diary, "r").text.includes("3"),
})

it.effect.each<[string, Partial<Model.Model>]>([
  ["losses in ordered links", { network: "ordered", faults: { loss: 1 } }],
  ["a set and a constraint", { network: "set", constraint: ({ state }) => state(Diary, "r").text.length <= 5 }],
  ["timely timers", { timely: true }],
  ["urgent messages", { urgent: ({ from }) => from.node === "r" }],
  ["batches", { batch: 2 }],
  ["guards", { clients: [guarded], network: "ordered" }],
  ["restarts", { faults: { restarts: { times: 1, nodes: ["r"] } } }],
])("with %s, it sees the same states as the exhaustive search", ([, world]) =>
  Effect.gen(function* () {
    const seenBy = (options: Explore.Options) => {
      const seen = new Set<string>()
      const notes = Property.always("notes", ({ state }) => seen.add(state(Diary, "r").text).size > 0)
      const nodes = { s: [makeSource(1, 2)], r: [Diary] }
      return Effect.as(Explore.check({ ...listing(notes), nodes, ...world }, options), seen)
    }
    expect(yield* seenBy({ ...guided, maxStates: 10_000 })).toEqual(yield* seenBy({}))
  }))

it.effect.each([0, 1, 2, 3])(
  "seed %i finds a violation, and keeps only the steps that it needs",
  (seed) =>
    Effect.gen(function* () {
      const model = listing(Property.always("no 4 around 1", (view) => !/4.*1.*4/.test(got(view))))
      const report = yield* Explore.check({ ...model, network: "set" }, { ...guided, seed })
      expect(report).toMatchObject({ verdict: "violated", counterexamples: [{ transitions: { length: 3 } }] })
      expect(report.depth).toBeGreaterThan(3)
    }),
)

it.effect("the seed decides the runs", () =>
  Effect.gen(function* () {
    const search = (seed: number) => Explore.check(listing(), { ...guided, seed })
    expect(yield* search(1)).toEqual(yield* search(1))
    expect((yield* search(1)).transitions).not.toBe((yield* search(2)).transitions)
  }))

it.effect("it proves nothing even in a tiny world, and says what it has not judged", () =>
  Effect.gen(function* () {
    const has = (count: number) => (view: Property.View) => got(view).length === count
    const { eventually, sometimes } = Property
    const model = listing(sometimes("four", has(4)), sometimes("five", has(5)), eventually("six", has(6)))
    const report = yield* Explore.check(model, guided)
    expect(report).toMatchObject({ verdict: "not exhausted", unreached: ["five"], guided: { reached: ["four"] } })
    expect(Report.format(report)).toMatch(/proves nothing.*not reached: five.*"six" was not checked/s)
  }))

it.effect.each(["Start", "Message"])("a handler that fails at a %s is a violation", (tag) =>
  Effect.gen(function* () {
    const failing: typeof Lister = {
      ...Lister,
      handle: (state, stimulus, context) => {
        if (stimulus._tag === tag) throw new Error("broken")
        return Lister.handle(state, stimulus, context)
      },
    }
    const model = { ...listing(), nodes: { s: [makeSource(1)], r: [failing] } }
    const { counterexamples } = yield* Explore.check(model, guided)
    expect(counterexamples).toMatchObject([{ ending: { _tag: "Defect" } }])
    expect(counterexamples).toEqual((yield* Explore.check(model)).counterexamples)
  }))

it.effect("it keeps to its limits in an endless world", () =>
  Effect.gen(function* () {
    const report = yield* Explore.check({ ...listing(), network: "set" }, { ...guided, maxDepth: 9, maxBytes: 50_000 })
    expect(report).toMatchObject({ states: 500, depth: 9, bound: "maxStates" })
    expect(report.bytes).toBeLessThan(100_000)
  }))

it.effect.each<[Explore.Options, string]>([
  [{ seed: 1 }, "an exhaustive search has no seed"],
  [{ ...guided, seed: 0.5 }, "use a whole number"],
  [{ ...guided, keepGoing: true }, "remove keepGoing"],
])(
  "%j is refused",
  ([options, problem]) =>
    Effect.map(Effect.flip(Explore.check(listing(), options)), (error) => expect(error.problem).toContain(problem)),
)
