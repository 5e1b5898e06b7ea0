import { expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { ChangeHistory, type TopicFinder } from "../../../src/replicated/machine/Changes.ts"
import { standard } from "../../../src/replicated/machine/limits.ts"

const of: TopicFinder["of"] = (changes) => changes.map((change) => [`${Number(change) % 2}`])
const finder = { of, ofJson: of }
const limits = { ...standard, historyCalls: 5 }

it.effect.each([1, 2, 3, 4, 5])(
  "a history that skips indexes gives each change once, or refuses (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      let history = new ChangeHistory(finder)
      let next = 1
      const all: Array<number> = []
      for (let step = 0; step < 30; step++) {
        const drawn = yield* Random.nextIntBetween(0, 9)
        if (drawn < 4) history.skipTo(next += drawn)
        else if (drawn === 4) history = new ChangeHistory(finder, history.image)
        else {
          history.append([next], limits, of([next]))
          all.push(next++)
        }
        expect([history.next, history.isUnused]).toEqual([next, all.length === 0])
        for (let from = 1; from <= next; from++) {
          const later = all.filter((index) => index >= from).map((index) => ({ index, changes: [index] }))
          const isKept = later.length <= limits.historyCalls
          expect(history.since(undefined, from)).toEqual(isKept ? later : undefined)
          if (isKept) expect(history.since("0", from)).toEqual(later.filter(({ index }) => index % 2 === 0))
          expect(history.has({ index: from })).toBe(all.includes(from) || [...all, next].includes(from + 1))
        }
      }
    }).pipe(Random.withSeed(seed)),
)
