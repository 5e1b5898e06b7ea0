import { expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { Dice } from "../../../src/testing/faults/Dice.ts"
import { Corpus } from "../../../src/testing/search/Corpus.ts"

it.effect.each([1, 2, 3])(
  "a corpus keeps the first way to each state, and favours rare states (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const dice = new Dice(yield* Random.Random)
      const corpus = new Corpus<{ readonly signature: number; readonly run: number }>()
      const firsts = new Map<number, number>()
      for (let run = 0; run < 2000; run++) {
        const signature = dice.isDrawn(0.02) ? 10 + dice.below(10) : dice.below(10)
        expect(corpus.reached(signature, () => ({ signature, run }))).toBe(!firsts.has(signature))
        if (!firsts.has(signature)) firsts.set(signature, run)
      }
      expect(corpus.size).toBe(firsts.size)
      const picks = Array.from({ length: 100 }, () => corpus.pick(dice))
      for (const { run, signature } of picks) expect(run).toBe(firsts.get(signature))
      expect(picks.filter(({ signature }) => signature >= 10).length).toBeGreaterThan(90)
    }).pipe(Random.withSeed(seed)),
)
