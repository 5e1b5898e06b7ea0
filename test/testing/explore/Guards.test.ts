import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Explore, Model, Property, Report } from "../../../src/testing/explore/mod.ts"
import { decline, emit, Role, send } from "../../../src/role/mod.ts"
import { message, step, timer } from "../../support/steps.ts"
import { at, Keeper, Lister, makeSource, makeTicker, Number, Ping, Pong } from "./roles.ts"

const check = (rest: Partial<Model.Model>) =>
  Explore.check({ name: "m", nodes: { n: [Number] }, network: "multiset", properties: [], ...rest })

/** Takes numbers only in order. */
const Picky = Role.make("Receiver", {
  receives: [Ping],
  emits: [Pong],
  timers: ["Tick"],
  state: { last: Schema.Int },
  initial: () => ({ last: 0 }),
  on: {
    *Ping({ last }, { n }) {
      yield* emit(Pong({}))
      return n === last + 1 ? { last: n } : yield* decline
    },
  },
  onTimer: {
    *Tick() {
      return yield* decline
    },
  },
})

const gotAll = Property.eventually("got all", ({ state }) => state(Picky, "r").last === 3)

const grow = (options?: Model.ActionOptions<{ readonly n: number }>) =>
  Model.action("grow", Number, function* ({ n }) {
    return { n: n + 1 }
  }, options)

it.effect("A declined message makes no transition and stays; in an ordered network it holds up its link", () =>
  Effect.gen(function* () {
    const world = { nodes: { r: [Picky], s: [makeSource(3, 2, 1)] }, properties: [gotAll] }
    expect(yield* check(world)).toMatchObject({ verdict: "holds", states: 4, transitions: 3 })
    expect(yield* check({ ...world, network: "ordered" })).toMatchObject({ verdict: "violated", states: 1 })
    const clients = [3, 2, 1].map((n) => Model.client(`c${n}`, { node: "r", role: Picky, message: Ping({ n }) }))
    expect(yield* check({ ...world, nodes: { r: [Picky] }, clients })).toMatchObject({ verdict: "holds", states: 4 })
  }))

it("A step that declines has no effect, and a timer cannot be declined", () => {
  expect(step(Picky, { last: 0 }, message(Ping({ n: 2 })))).toEqual({ state: { last: 0 }, outputs: [] })
  expect(() => step(Picky, { last: 0 }, timer("Tick"))).toThrow("only a message can be declined")
})

it.effect("A guard says when an action is possible, and may look at other nodes", () =>
  Effect.gen(function* () {
    const nodes = Model.everywhere(["a", "b"], Number)
    expect(yield* check({ nodes, actions: [grow({ when: ({ n }) => n < 2 })] })).toMatchObject({ states: 9 })
    const follow = grow({ when: ({ n }, { self }, { state }) => n < (self.node === "a" ? 2 : state(Number, "a").n) })
    expect(yield* check({ nodes, actions: [follow] })).toMatchObject({ states: 6 })
  }))

it.effect("An optional action or request need not happen, even with fairness", () =>
  Effect.gen(function* () {
    const grown = Property.eventually("grown", ({ state }) => state(Number, "n").n === 1)
    const asked = Property.eventually("asked", ({ state }) => state(Lister, "r").got.length === 1)
    for (const optional of [false, true]) {
      for (const property of [grown, asked]) {
        const report = yield* check({
          nodes: { n: [Number], r: [Lister] },
          actions: [grow({ when: ({ n }) => n === 0, optional })],
          clients: [Model.client("ada", { node: "r", role: Lister, message: Ping({ n: 1 }), optional })],
          fairness: { actions: "strong", clients: "strong" },
          properties: [property],
        })
        expect(report.states).toBe(4)
        expect(Report.format(report)).toContain(optional ? "only faults or optional steps" : "every property holds")
      }
    }
  }))

it.effect("In a timely world, a timer waits for all messages that can be delivered", () =>
  Effect.gen(function* () {
    const nodes = { r: [Picky], s: [makeSource(1, 2, 9)], t: [makeTicker(1)] }
    expect(yield* check({ nodes })).toMatchObject({ states: 6 })
    expect(yield* check({ nodes, timely: true })).toMatchObject({ states: 4 })
    const gone = Property.always("none to a stopped node", ({ down, messages }) => !down("r") || messages.length === 0)
    expect(yield* check({ nodes, timely: true, faults: { stops: 1 }, properties: [gone] })).toMatchObject({
      verdict: "holds",
    })
    expect(String(yield* Effect.flip(check({ nodes, timely: true, network: "set" })))).toContain("cannot be timely")
  }))

it.effect("States beyond the constraint are neither counted nor checked, and its edge is no dead end", () =>
  Effect.gen(function* () {
    const isSmall = ({ state }: Property.View) => state(Number, "n").n <= 3
    const properties = [Property.always("small", isSmall), Property.eventually("large", (view) => !isSmall(view))]
    const report = yield* check({ actions: [grow()], constraint: isSmall, properties })
    expect(report).toMatchObject({ verdict: "holds", states: 4, transitions: 3, beyond: 1 })
    expect(Report.format(report)).toContain("every property holds within the constraint")
    expect(String(yield* Effect.flip(check({ constraint: () => false })))).toContain("false at the start")
  }))

it.effect("A report warns if the constraint ends a behaviour while a liveness property is still due", () =>
  Effect.gen(function* () {
    const reaches = (n: number) => Property.eventually(`reaches ${n}`, ({ state }) => state(Number, "n").n === n)
    const constraint = ({ state }: Property.View) => state(Number, "n").n <= 3
    const report = yield* check({ actions: [grow()], constraint, properties: [reaches(2), reaches(-1)] })
    expect(report.verdict).toBe("holds")
    expect(report.warnings).toEqual([expect.stringMatching(/^"reaches -1" may hold only because the constraint/)])
  }))

it.effect("A report warns if a liveness property is still due when a timer has used up its budget", () =>
  Effect.gen(function* () {
    const Ticker = makeTicker(9)
    const warningsWith = (rest: Partial<Model.Model>) =>
      check({
        nodes: { r: [Picky], s: [makeSource(1)], t: [Ticker] },
        properties: [Property.eventually("it arrives", ({ state }) => state(Picky, "r").last === 1)],
        ...rest,
      }).pipe(Effect.map(({ warnings }) => warnings))
    expect(yield* warningsWith({ timers: { Tick: 2 } })).toEqual([
      expect.stringMatching(/^"it arrives" may hold only because the timer Tick/),
    ])
    // These budgets cut nothing while it is due, or switch the timer off altogether.
    expect(yield* warningsWith({ timers: { Tick: 9 } })).toEqual([])
    expect(yield* warningsWith({ timers: { Tick: 2 }, timely: true })).toEqual([])
    expect(yield* warningsWith({ timers: { Tick: 0 } })).toEqual([])
  }))

it.effect("A client with a guard asks only while the guard holds, and only as often as it may", () =>
  Effect.gen(function* () {
    const asks = (n: number, when: (view: Property.View) => boolean) =>
      Model.client(`${n}`, { node: "r", role: Lister, message: Ping({ n }), when })
    const clients = [asks(1, () => true), asks(2, ({ state }) => state(Lister, "r").got.length > 0)]
    // [], [1], [1,2].
    expect(yield* check({ nodes: { r: [Lister] }, clients })).toMatchObject({ states: 3, transitions: 2 })
  }))

it.effect("A timer with a budget per node fires that often at each, and never at the others", () =>
  Effect.gen(function* () {
    const nodes = Model.everywhere(["a", "b", "c"], makeTicker(9))
    expect(yield* check({ nodes, timers: { Tick: { a: 2, b: 1 } } })).toMatchObject({ states: 3 * 2 })
    expect(String(yield* Effect.flip(check({ nodes, timers: { Tick: { d: 1 } } })))).toContain("timers.Tick names d")
    expect(String(yield* Effect.flip(check({ nodes, timers: { Tick: { a: 1 } }, symmetry: [["a", "b"]] }))))
      .toContain("a budget per node")
  }))

it.effect("An urgent message arrives before anything else happens", () =>
  Effect.gen(function* () {
    const nodes = { r: [Lister], s: [makeSource(1)], t: [makeSource(2)], u: [makeTicker(1)] }
    // [], then [2] and [2,1], each before and after the tick.
    expect(yield* check({ nodes, urgent: ({ from }) => from.node === "t" })).toMatchObject({ states: 5 })
  }))

it.effect("In a set network, an urgent message does not arrive again after a restart", () =>
  Effect.gen(function* () {
    const act = Model.action("act", Keeper, (state) => Role.ignore({ ...state, durable: state.volatile - 2 }))
    const { counterexamples } = yield* check({
      nodes: { r: [Keeper], s: [makeSource(1)] },
      network: "set",
      urgent: () => true,
      faults: { restarts: { times: 1, nodes: ["r"] } },
      actions: [act],
      properties: [Property.always("it never acts on a lost number", ({ state }) => state(Keeper, "r").durable !== -2)],
    })
    // The message, the restart and the action.
    expect(counterexamples).toMatchObject([{ transitions: { length: 3 } }])
  }))

it.effect("In a set network, urgent messages do not hold up everything else for ever", () =>
  Effect.gen(function* () {
    const report = yield* check({
      nodes: { r: [Keeper], s: [makeSource(1, 2)], u: [makeTicker(1)] },
      network: "set",
      urgent: () => true,
    })
    // Before both have arrived: 3 states. Then either was the last to arrive, before and after the tick.
    expect(report).toMatchObject({ states: 3 + 2 * 2 })
  }))

it.effect("With `untilReached`, the search ends at the last goal, says so, and checks no invariant", () =>
  Effect.gen(function* () {
    const isThree = ({ state }: Property.View) => state(Number, "n").n === 3
    const endless = { actions: [grow()], untilReached: true }
    const report = yield* check({ ...endless, properties: [Property.sometimes("three", isThree)] })
    expect(report).toMatchObject({ verdict: "holds", states: 4, endedEarly: true })
    expect(Report.format(report)).toContain("the search ends there")
    expect(String(yield* Effect.flip(check({ ...endless, properties: [Property.always("three", isThree)] }))))
      .toContain("only `sometimes`")
  }))

it.effect("A constraint bounds the network; without one, the bound on memory names what has grown", () =>
  Effect.gen(function* () {
    const Source = makeSource()
    const flood = Model.action("flood", Source, function* (state) {
      yield* send(at("r", "Receiver"), Ping({ n: 9 }))
      return state
    })
    const flooded: Model.Model = {
      name: "m",
      nodes: { r: [Picky], s: [Source] },
      network: "multiset",
      actions: [flood],
      properties: [],
    }
    expect(yield* check({ ...flooded, constraint: ({ messages }) => messages.length < 5 })).toMatchObject({ states: 5 })
    const told = (model: Model.Model) => Effect.map(Explore.check(model, { maxBytes: 500_000 }), Report.format)
    expect(yield* told(flooded)).toMatch(/maxBytes was reached[^]*on their way to Receiver@r, such as \d+ × Ping/)
    expect(yield* told({ ...flooded, nodes: { n: [Number] }, actions: [grow()] }))
      .toMatch(/\d{3} values of the field n of Number@n, such as \d{3}/)
  }))
