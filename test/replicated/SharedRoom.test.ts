import { expect, it } from "@effect/vitest"
import { Effect, Number, Random } from "effect"
import { SharedRoom } from "../../src/replicated/replica/space/SharedRoom.ts"

it.effect.each([1, 2, 3])(
  "a room keeps its limit, and evicts only when full, from the largest owner of the largest address: seed %i",
  (seed) =>
    Effect.gen(function* () {
      const [room, owners] = [new SharedRoom(100), [0, 1, 2, 3] as const]
      const connections = owners.map((id) => ({ address: `10.0.0.${id % 2}` }))
      const held = new Set<{ readonly owner: number; readonly length: number }>()
      const lengths = () => owners.map((id) => Number.sumAll([...held].map((one) => one.owner === id ? one.length : 0)))
      const lengthsBeside = (owner: number) => lengths().filter((_, id) => id % 2 === owner % 2)
      const releases: Array<() => void> = []
      let wanted = 0
      for (let step = 0; step < 200; step++) {
        const one = { owner: yield* Random.choice(owners), length: wanted = yield* Random.nextIntBetween(1, 30) }
        const release = room.take(connections[one.owner]!, one.length, () => {
          expect(Number.sumAll(lengths()) + wanted).toBeGreaterThan(100)
          expect(Number.sumAll(lengthsBeside(one.owner))).toBeGreaterThanOrEqual(Number.sumAll(lengths()) / 2)
          expect(lengths()[one.owner]).toBe(Math.max(...lengthsBeside(one.owner)))
          expect(held.delete(one)).toBe(true)
        })
        held.add(one)
        releases.push(() => (held.delete(one), release()))
        expect(Number.sumAll(lengths())).toBeLessThanOrEqual(100)
        if (yield* Random.nextBoolean) (yield* Random.choice(releases.slice(-10)))()
      }
    }).pipe(Random.withSeed(seed)),
)
