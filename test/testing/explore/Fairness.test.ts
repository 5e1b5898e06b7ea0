import { expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { Explore, Model, Property, Transcript } from "../../../src/testing/explore/mod.ts"
import { Lister, makeSource, makeTicker, Number, Ping } from "./roles.ts"

const is = (n: number, node = "n") => ({ state }: Property.View) => state(Number, node).n === n

/** An action that takes each number to the one at its index, if there is one. */
const move = (name: string, to: ReadonlyArray<number | undefined>) =>
  Model.action(name, Number, function* ({ n }) {
    return { n: to[n] ?? n }
  })

const spin = move("spin", [1, 0])

const model = (rest: Partial<Model.Model>): Model.Model => ({
  name: "m",
  nodes: { n: [Number] },
  network: "multiset",
  properties: [Property.eventually("2", is(2))],
  ...rest,
})

/** The verdicts without fairness, with weak and with strong fairness of one kind of step. */
const verdicts = (kind: keyof Model.Fairness, name: string, rest: Partial<Model.Model>) =>
  Effect.forEach(
    [{}, { [kind]: { [name]: "weak" } }, { [kind]: { [name]: "strong" } }],
    (fairness) => Effect.map(Explore.check(model({ ...rest, fairness })), ({ verdict }) => verdict),
  )

it.effect("Weak fairness forces an action that stays possible, and strong fairness one that returns", () =>
  Effect.gen(function* () {
    expect(yield* verdicts("actions", "end", { actions: [spin, move("end", [2, 2])] })).toEqual([
      "violated",
      "holds",
      "holds",
    ])
    expect(yield* verdicts("actions", "end", { actions: [spin, move("end", [2])] })).toEqual([
      "violated",
      "violated",
      "holds",
    ])
  }))

it.effect("Fairness applies to deliveries, requests and timers, and to each node by itself", () =>
  Effect.gen(function* () {
    const Ticker = makeTicker(1)
    const got = (n: number) => Property.eventually("got", ({ state }) => state(Lister, "r").got.includes(n))
    const world = {
      nodes: { n: [Number], o: [Number], r: [Lister], s: [makeSource(7)], t: [Ticker] },
      clients: [Model.client("ada", { node: "r", role: Lister, message: Ping({ n: 8 }) })],
      actions: [spin],
    }
    for (
      const [kind, name, property] of [
        ["messages", "Ping", got(7)],
        ["clients", "ada", got(8)],
        ["timers", "Tick", Property.eventually("ticks", ({ state }) => state(Ticker, "t").ticks > 0)],
        ["actions", "spin", Property.eventually("o spins", is(1, "o"))],
      ] as const
    ) {
      expect(yield* verdicts(kind, name, { ...world, properties: [property] }), kind).toEqual([
        "violated",
        "holds",
        "holds",
      ])
    }
  }))

it.effect("A counterexample of `leadsTo` says since when it is due, and shows its loop", () =>
  Effect.gen(function* () {
    const properties = [Property.eventually("0", is(0)), Property.leadsTo("back to 0", is(1), is(0))]
    const told = (to: ReadonlyArray<number>) =>
      Explore.check(model({ actions: [move("go", to)], properties })).pipe(
        Effect.map(({ counterexamples }) => counterexamples.map(Transcript.format).join()),
      )
    expect(yield* told([1, 2, 0])).toBe("")
    expect(yield* told([1, 2])).toContain('"back to 0" has been due since step 1, and only faults could happen now')
    expect(yield* told([1, 2, 3, 2])).toMatch(
      /1 → 2\s+↻ +The loop begins here.\s+3 [^]*after step 2 again.* since step 1:/,
    )
  }))

it.effect("Fairness is refused for unknown names, and together with symmetry", () =>
  Effect.gen(function* () {
    const problem = (rest: Partial<Model.Model>) => Effect.map(Effect.flip(Explore.check(model(rest))), String)
    expect(yield* problem({ actions: [spin], fairness: { actions: { spun: "weak" } } })).toMatch(/names spun.*\[spin\]/)
    expect(yield* problem({ nodes: { r: [Lister] }, fairness: { messages: { Pong: "weak" } } })).toMatch(
      /Pong.*\[Ping\]/,
    )
    expect(
      yield* problem({ nodes: { n: [Number], o: [Number] }, symmetry: [["n", "o"]], fairness: { actions: "weak" } }),
    )
      .toContain("remove `symmetry`")
  }))

interface Arrow {
  readonly from: number
  readonly to: number
  readonly name: string
}

const reached = (start: number, arrows: ReadonlyArray<Arrow>): ReadonlySet<number> => {
  const all = new Set([start])
  for (const n of all) for (const { from, to } of arrows) if (from === n) all.add(to)
  return all
}

const numbers = [0, 1, 2, 3, 4, 5]
const subsets = Array.from({ length: 31 }, (_, bits) => numbers.filter((n) => (bits + 1) & (1 << n)))
const strengths = { a: "weak", b: "weak", c: "strong", d: "strong" } as const

/** The definition of fairness, for a behaviour that takes these arrows for ever. */
const isFair = (loop: ReadonlyArray<Arrow>, all: ReadonlyArray<Arrow>) =>
  Object.entries(strengths).every(([name, strength]) => {
    const isPossible = ({ from }: Arrow) => all.some((arrow) => arrow.from === from && arrow.name === name)
    return loop.some((arrow) => arrow.name === name) ||
      !(strength === "weak" ? loop.every(isPossible) : loop.some(isPossible))
  })

/** Whether 1 leads to 5, by trying every set of numbers as a loop. */
const leads = (all: ReadonlyArray<Arrow>): boolean => {
  const due = reached(1, all.filter(({ to }) => to !== 5))
  const ends = [...due].some((n) => all.every(({ from }) => from !== n))
  const loops = subsets.some((set) => {
    const loop = all.filter(({ from, to }) => set.includes(from) && set.includes(to))
    return set.length > 1 && set.every((n) => due.has(n) && reached(n, loop).size === set.length) && isFair(loop, all)
  })
  return !reached(0, all).has(1) || !(ends || loops)
}

it.effect("On random graphs, verdicts agree with the definition of fairness, and each loop that is shown is fair", () =>
  Effect.gen(function* () {
    const endings = new Set<string | undefined>()
    for (let seed = 0; seed < 300; seed++) {
      const tables = yield* Effect.forEach(
        ["a", "b", "c", "d", "unfair"],
        (name) =>
          Effect.forEach(
            numbers,
            (from) => Effect.map(Random.nextIntBetween(0, 11), (to) => ({ name, from, to: to > 5 ? from : to })),
          ),
      ).pipe(Random.withSeed(seed))
      const all = tables.flat().filter(({ from, to }) => from !== to)
      const { counterexamples: [found] } = yield* Explore.check(model({
        actions: tables.map((table) => move(table[0]?.name ?? "", table.map(({ to }) => to))),
        fairness: { actions: strengths },
        properties: [Property.leadsTo("1 leads to 5", is(1), is(5))],
      }))
      expect(found === undefined, `seed ${seed}`).toBe(leads(all))
      endings.add(found?.ending._tag)
      if (found?.ending._tag !== "Loops") continue
      const steps = Transcript.format(found).split("↻")[1]?.matchAll(/does (\w+)\s+n: (\d) → (\d)/g) ?? []
      const loop = Array.from(steps, ([, name = "", from = "", to = ""]) => ({ name, from: +from, to: +to }))
      expect(isFair(loop, all) && loop[0]?.from === loop.at(-1)?.to, `seed ${seed}`).toBe(true)
    }
    expect(endings).toEqual(new Set([undefined, "Ends", "Loops"]))
  }))
