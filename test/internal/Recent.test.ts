import { expect, it } from "@effect/vitest"
import { Effect, Number, Random } from "effect"
import { Recent } from "../../src/internal/Recent.ts"

it.effect.each([0, 1, 5])(
  "a cache keeps the latest values that fit, and at least one: seed and overhead %i",
  (overhead) =>
    Effect.gen(function* () {
      const [recent, keys] = [new Recent<number>(40, overhead), ["a", "b", "c", "d", "e"] as const]
      let plain: Array<{ readonly key: string; readonly length: number }> = []
      const taken = () => Number.sumAll(plain.map(({ length }) => length + overhead))
      for (let step = 0; step < 300; step++) {
        const [key, length] = [yield* Random.choice(keys), yield* Random.choice([0, 1, 5, 10, 20, 50])]
        plain = plain.filter((one) => one.key !== key)
        if (length === 0) recent.delete(key)
        else {
          recent.set(key, length, length)
          while (plain.length > 0 && taken() + length > 40) plain.shift()
          plain.push({ key, length })
        }
        for (const key of keys) expect(recent.get(key)).toBe(plain.find((one) => one.key === key)?.length)
        expect(recent.isEmpty).toBe(plain.length === 0)
      }
    }).pipe(Random.withSeed(overhead)),
)
