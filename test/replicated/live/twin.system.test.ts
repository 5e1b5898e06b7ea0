/** Live queries against their plain twin, which asks every question again after each write. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Random } from "effect"
import { founder, founderOfCommands, machines, simulate } from "../../serve/simulated.ts"
import { Board, collect, listOf, Mirror, probe, timeless } from "./Board.ts"

const below = (end: number) => Random.nextIntBetween(0, end, { halfOpen: true })

const questions = timeless.flatMap((kind) => [2, 7, 9].map((n) => ({ kind, n })))

const write = Effect.gen(function* () {
  const [board, choice, id] = [yield* Board.client, yield* below(40), yield* below(14)]
  const text = "x".repeat(yield* below(600))
  if (choice === 0) return yield* board.Clear()
  if (choice < 3) return yield* board.Rename({ title: text })
  if (choice < 5) return yield* board.Paint({ theme: text })
  if (choice < 14) return yield* board.Remove({ id })
  return yield* board.Set({ id, list: listOf(yield* below(3)), rank: yield* below(10), text })
})

it.effect.each([
  { name: "in memory", program: founder, snapshotBytes: 1e6, seed: 1 },
  { name: "on the disk", program: founder, snapshotBytes: 1500, seed: 2 },
  { name: "under commands", program: founderOfCommands, snapshotBytes: 1e6, seed: 3 },
])(
  "$name, each node's live answers are those of new reads after every write",
  ({ program, seed, snapshotBytes }) =>
    simulate(
      Effect.gen(function* () {
        const more = { services: [Board, Mirror], settings: { snapshotBytes } }
        const { client, on } = yield* machines(Object.fromEntries([..."abc"].map((n) => [n, program(n, "abc", more)])))
        const pages = yield* Effect.forEach([..."abc"], (node) =>
          Effect.flatMap(Layer.build(client(node)), (context) =>
            Effect.forEach(
              questions,
              (question, at) =>
                Effect.provide(collect((at % 4 === 0 ? Mirror : Board).live.Ask(question)), context),
            )))
        const askAll = Effect.flatMap(Board.client, ({ Ask }) =>
          Effect.forEach(questions, Ask, { concurrency: 64 }))
        let reruns = 0
        for (let step = 0; step < 60; step++) {
          probe.runs = 0
          yield* on("a")(write)
          yield* Effect.sleep(100)
          reruns += probe.runs
          const expected = yield* on("a")(askAll)
          for (const page of pages) expect(page.map((seen) => seen.at(-1)), `step ${step}`).toEqual(expected)
        }
        expect(reruns / (60 * pages.length * questions.length)).toBeLessThan(0.5)
      }).pipe(Random.withSeed(seed)),
    ),
)
