import { Effect, Random } from "effect"
import { expect, it } from "@effect/vitest"
import { type Entry, IntervalTree } from "../../src/internal/IntervalTree.ts"

it.effect.each([1, 2, 3, 4])(
  "a tree finds what a search of all intervals finds (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const below = (end: number) => Random.nextIntBetween(0, end, { halfOpen: true })
      const text = Effect.map(below(150), (number) => number.toString(5))
      const [tree, all] = [new IntervalTree<number>(), new Array<Entry<number>>()]
      let hits = 0
      for (let step = 0; step < 1500; step++) {
        if ((yield* below(1000)) > step / 2) all.push(tree.add(yield* text, yield* text, step))
        else for (const entry of all.splice(yield* below(all.length + 1), 1)) tree.delete(entry)
        const [point, found] = [yield* text, new Array<number>()]
        tree.visitAt(point, (value) => found.push(value))
        const expected = all.filter(({ from, to }) => from <= point && point < to).map(({ value }) => value)
        expect(found.sort((a, b) => a - b)).toEqual(expected)
        expect(tree.isEmpty).toBe(all.length === 0)
        hits += found.length
      }
      expect(hits).toBeGreaterThan(10_000)
    }).pipe(Random.withSeed(seed)),
)
