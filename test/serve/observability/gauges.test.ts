/** The gauges that a service computes from its state, as `/metrics` shows them. */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "@synod/synod"
import { Replica } from "../../../src/replicated/mod.ts"
import { scrape } from "../../../src/serve/observability/gauges.ts"
import { Inbox, inbox, room, run } from "../../actors/fixture.ts"
import { founder, machines, simulate } from "../simulated.ts"

type Words = ReadonlyArray<string>

/** One node whose service holds words, and has these gauges. */
const nodeWith = Effect.fnUntraced(function* (gauges: ReplicatedService.Gauges<Words>) {
  const Words = ReplicatedService.make("Words", {
    rpcs: RpcGroup.make(Rpc.make("Set", { payload: { words: Schema.Array(Schema.String) } })),
    state: Schema.Array(Schema.String),
    initial: [],
    handlers: { Set: (_, { words }) => Effect.succeed([words, undefined]) },
    gauges,
  })
  const { on } = yield* machines({ a: founder("a", "a", { services: [Words] }) })
  const client = yield* on("a")(Words.client)
  const text = on("a")(Effect.flatMap(Replica, scrape))
  return {
    set: (...words: Words) => client.Set({ words }),
    lines: (start: string) => Effect.map(text, (text) => text.split("\n").filter((line) => line.startsWith(start))),
  }
})

const count = { description: "words", read: (words: Words) => words.length }
const lengths = {
  description: "letters",
  read: (words: Words) => words.map((word) => [{ word }, word.length] as const),
}

describe("The gauges of a service", () => {
  it.effect("follow its state, and a series ends with its data", () =>
    simulate(Effect.gen(function* () {
      const { lines, set } = yield* nodeWith({ words_count: count, words_length: lengths })
      yield* set("one", "three")
      expect(yield* lines("words_")).toEqual([
        "words_count 2",
        'words_length{word="one"} 3',
        'words_length{word="three"} 5',
      ])
      yield* set("three")
      expect(yield* lines("words_")).toEqual(["words_count 1", 'words_length{word="three"} 5'])
    })))

  it.effect("may be shared with another service, as those of all types of actor are", () =>
    simulate(Effect.gen(function* () {
      const { on } = yield* machines({ a: founder("a", "a", { services: [room(), inbox()] }) })
      yield* on("a")(run((room) => Effect.andThen(room.set({ topic: "x" }), Inbox.send("ann").Put({ text: "hi" }))))
      const text = yield* Effect.delay(on("a")(Effect.flatMap(Replica, scrape)), 100)
      expect(text.match(/^synod_actors\b.*/gm)?.sort()).toEqual(
        ["Inbox", "Room"].map((it) => `synod_actors{actor="${it}"} 1`),
      )
    })))

  it.effect("get the present time, also when the log is quiet", () =>
    simulate(Effect.gen(function* () {
      const { lines, set } = yield* nodeWith({
        words_time: { description: "time", read: (_, { dateMs, nowMs }) => [[{ by: "date" }, dateMs], [{}, nowMs]] },
      })
      yield* set("one")
      yield* Effect.sleep("20 seconds")
      const nowMs = yield* Clock.currentTimeMillis
      const times = (yield* lines("words_time")).map((line) => Number(line.split(" ")[1]))
      expect(times).toEqual([expect.closeTo(nowMs, -2), expect.closeTo(nowMs, -2)])
    })))

  it.effect("keep the text of a label within its quotes", () =>
    simulate(Effect.gen(function* () {
      const { lines, set } = yield* nodeWith({ words_length: lengths })
      yield* set('\\"} 1\nwords_forged 1')
      expect(yield* lines("words_")).toEqual([String.raw`words_length{word="\\\"} 1\nwords_forged 1"} 20`])
    })))

  it.effect("have at most 2,000 series each, even if they would never end", () =>
    simulate(Effect.gen(function* () {
      function* read(): Iterable<ReplicatedService.Series> {
        for (let n = 0;; n++) yield [{ n: `${n}` }, n]
      }
      const { lines } = yield* nodeWith({ words_endless: { description: "numbers", read } })
      expect(yield* lines("words_endless")).toHaveLength(2000)
    })))

  it.effect("are left out and counted as defects if they throw, return something else, or have another metric's name", () =>
    simulate(Effect.gen(function* () {
      const { lines } = yield* nodeWith({
        words_thrown: { description: "throws", read: () => JSON.parse("{") },
        words_untyped: { description: "has a number as a label", read: () => JSON.parse('[[{"n": 1}, 1]]') },
        words_count: count,
        synod_leads: { description: "has the name of another metric", read: () => 77 },
      })
      expect(yield* lines("words_")).toEqual(["words_count 0"])
      expect(yield* lines("synod_leads")).toEqual(["synod_leads 1"])
      expect(yield* lines('synod_service_defects_total{where="Words')).toEqual([
        expect.stringContaining("the gauge words_thrown"),
        expect.stringContaining("the gauge words_untyped"),
        expect.stringContaining("the gauge synod_leads"),
      ])
    })))
})
