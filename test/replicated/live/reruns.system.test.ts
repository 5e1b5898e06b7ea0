/** Which live queries a node runs again, and how often. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Metric, type Scope } from "effect"
import { founder, machines, simulate } from "../../serve/simulated.ts"
import { Board, collect, Mirror, probe, type Question, set } from "./Board.ts"

const alone = Effect.gen(function* () {
  const { client, on } = yield* machines({ a: founder("a", "a", { services: [Board, Mirror] }) })
  const context = yield* Layer.build(client("a"))
  const settled = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.tap(effect, Effect.sleep(50))
  return {
    on: on("a"),
    client: client("a"),
    follow: (question: Question) => settled(Effect.provide(collect(Board.live.Ask(question)), context)),
    /** How often the handler runs because of a write. */
    runsAfter: (write: ReturnType<typeof set>) =>
      Effect.gen(function* () {
        probe.runs = 0
        yield* settled(on("a")(write))
        return probe.runs
      }),
  }
})

const within = (
  test: (node: Effect.Success<typeof alone>) => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void, never>,
) => simulate(Effect.flatMap(alone, (node) => Effect.gen(() => test(node))))

it.effect("a write runs only the queries that have read its row, or missed it", () =>
  within(function* ({ follow, runsAfter }) {
    yield* runsAfter(set(0))
    const [one] = yield* Effect.forEach([1, 2, 3], (n) => follow({ kind: "has", n }))
    yield* follow({ kind: "title", n: 0 })
    expect([yield* runsAfter(set(9)), yield* runsAfter(set(1))]).toEqual([0, 1])
    expect(one).toEqual([false, true])
  }))

it.effect("a range counts only up to the last row that was read", () =>
  within(function* ({ follow, runsAfter }) {
    for (const id of [1, 2, 3]) yield* runsAfter(set(id, "a", id))
    yield* follow({ kind: "top", n: 0 })
    const writes = [set(4, "a", 4), set(3, "a", 3, "new"), set(5, "b", 0), set(6, "a", 0), set(6, "b", 0)]
    expect(yield* Effect.forEach(writes, runsAfter)).toEqual([0, 0, 0, 1, 1])
  }))

it.effect("equal queries of many clients run once, and one that leaves silences nobody", () =>
  within(function* ({ client, runsAfter }) {
    yield* runsAfter(set(0))
    const page = Effect.flatMap(
      Layer.build(Layer.fresh(client)),
      (context) => Effect.provide(collect(Board.live.Ask({ kind: "size", n: 0 })), context),
    )
    probe.runs = 0
    const pages = yield* Effect.replicateEffect(page, 10)
    yield* Effect.scoped(Effect.andThen(page, Effect.sleep(50)))
    expect([probe.runs, yield* runsAfter(set(1))]).toEqual([1, 1])
    expect(pages).toEqual(Array(10).fill([1, 2]))
  }))

it.effect.each(["time", "date"] as const)(
  "an answer follows the %s without any write",
  (kind) =>
    within(function* ({ follow }) {
      const seen = yield* follow({ kind, n: 0 })
      yield* Effect.sleep("33 seconds")
      expect(seen.slice(0, 4).map((tens) => Number(tens) - Number(seen[0]))).toEqual([0, 1, 2, 3])
    }),
)

it.effect("answers that depend on something outside the state still follow it", () =>
  within(function* ({ follow }) {
    probe.outside = 0
    const pages = yield* Effect.forEach([1, 2, 3, 4, 5], (n) => follow({ kind: "outside", n }))
    for (const value of [1, 2]) yield* Effect.andThen(Effect.sync(() => probe.outside = value), Effect.sleep(2100))
    expect(pages).toEqual(Array(5).fill([0, 1, 2]))
  }))

it.effect("the metrics count the queries, their reruns and their delay", () =>
  within(function* ({ follow, on, runsAfter }) {
    yield* runsAfter(set(0))
    for (const n of [1, 2]) yield* follow({ kind: "has", n })
    yield* runsAfter(set(1))
    const all = Object.fromEntries((yield* on(Metric.snapshot)).map(({ id, state }) => [id, state]))
    expect(all).toMatchObject({
      synod_live_queries: { value: 2 },
      synod_live_query_reruns_total: { count: 1 },
      synod_live_query_delay_seconds: { count: 1 },
    })
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))
