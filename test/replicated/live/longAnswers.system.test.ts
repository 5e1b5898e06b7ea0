/** A node makes the JSON of a long answer in slices. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Layer, Schema, type Scope, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService } from "@synod/synod"
import { founder, machines, simulate } from "../../serve/simulated.ts"
import { collect } from "./Board.ts"

const text = "x".repeat(2 ** 20)
const probe = { runs: 0, outside: "" }

const Pages = ReplicatedService.make("Pages", {
  rpcs: RpcGroup.make(
    Rpc.make("Set", { payload: { last: Schema.String } }),
    Rpc.make("Read", { payload: { count: Schema.Int }, success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
    Rpc.make("Last", { success: Schema.String }).annotate(ReadOnly, true),
  ),
  state: Schema.Struct({ last: Schema.String }),
  initial: { last: "first" },
  handlers: {
    *Set(_, next) {
      return [next, undefined]
    },
    *Read(state, { count }) {
      probe.runs++
      return [state, [...Array(count).fill(text), state.last + probe.outside]]
    },
    *Last(state) {
      return [state, state.last]
    },
  },
})

type Client = Effect.Success<typeof Pages.client>
type Follow = <A, E>(
  stream: Stream.Stream<A, E, Effect.Services<typeof Pages.client>>,
) => Effect.Effect<A[], never, Scope.Scope>

const within = (
  test: (pages: Client, follow: Follow) => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void, never>,
) =>
  simulate(Effect.gen(function* () {
    const { client } = yield* machines({ a: founder("a", "a", { services: [Pages] }) })
    const context = yield* Layer.build(client("a"))
    const pages = yield* Effect.provide(Pages.client, context)
    yield* pages.Last()
    Object.assign(probe, { runs: 0, outside: "" })
    yield* Effect.gen(() => test(pages, (stream) => Effect.provide(collect(stream), context)))
  }))

const lastOf = Stream.map(Pages.live.Read({ count: 4 }), (all) => all.at(-1))

it.effect("a short read and a call pass a long answer", () =>
  within(function* (pages) {
    const long = yield* Effect.forkChild(pages.Read({ count: 16 }))
    while (probe.runs === 0) yield* Effect.sleep(1)
    yield* pages.Set({ last: "second" })
    expect([yield* pages.Last(), long.pollUnsafe()]).toEqual(["second", undefined])
    expect((yield* Fiber.join(long)).at(-1)).toBe("first")
  }))

it.effect("long answers do not pile up in the memory", () =>
  within(function* (pages) {
    yield* pages.Read({ count: 8 })
    let answered = 1
    let mostAtOnce = 0
    const read = Effect.map(pages.Read({ count: 8 }), () => mostAtOnce = Math.max(mostAtOnce, probe.runs - answered++))
    yield* Effect.replicateEffect(read, 6, { concurrency: 6 })
    expect(mostAtOnce).toBeLessThanOrEqual(2)
  }))

it.effect("a live query gets each new long answer, together with the short ones of its moment", () =>
  within(function* (pages, follow) {
    const stamped = <A, E, R>(stream: Stream.Stream<A, E, R>) =>
      Stream.mapEffect(stream, (last) => Effect.map(Clock.currentTimeMillis, (atMs) => ({ atMs, last })))
    const long = yield* follow(stamped(lastOf))
    const short = yield* follow(stamped(Pages.live.Last()))
    yield* Effect.sleep(500)
    yield* pages.Set({ last: "second" })
    yield* Effect.sleep(500)
    expect(long.map(({ last }) => last)).toEqual(["first", "second"])
    expect(short.at(-1)).toEqual(long.at(-1))
  }))

it.effect("a write while the first long answer is being made is not missed", () =>
  within(function* (pages, follow) {
    const seen = yield* follow(Stream.map(Pages.live.Read({ count: 16 }), (all) => all.at(-1)))
    while (probe.runs === 0) yield* Effect.sleep(1)
    yield* pages.Set({ last: "second" })
    expect(seen).toEqual([])
    yield* Effect.sleep(1000)
    expect(seen.at(-1)).toBe("second")
  }))

it.effect("an idle long answer is only probed, and still follows a change outside the state", () =>
  within(function* (_, follow) {
    const seen = yield* follow(lastOf)
    yield* Effect.sleep("10 seconds")
    expect(probe.runs).toBeLessThanOrEqual(5)
    probe.outside = " and more"
    yield* Effect.sleep("10 seconds")
    expect(seen).toEqual(["first", "first and more"])
  }))
