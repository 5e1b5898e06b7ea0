/** Buckets, and the directories of partitions. */
import { expect, it } from "@effect/vitest"
import { Array as Arr, Effect, Random } from "effect"
import { bucketOf, buckets, contains, merge, ownerOf, rangeAt } from "../../src/model/Partition.ts"

it("the hash is a stored format, and never changes", () => {
  expect(["null", '"acme"', "42", '"42"', '{"team":"acme","name":"general"}', '"Zoë 😀"'].map(bucketOf)).toEqual([
    168,
    160,
    40,
    97,
    74,
    177,
  ])
})

it("keys that count up spread evenly", () => {
  const sizes = Map.groupBy(Arr.range(1, 400 * buckets), (at) => bucketOf(`"user-${at}"`)).values().map(({ length }) =>
    length
  ).toArray()
  expect(sizes.filter((size) => size > 320 && size < 480)).toHaveLength(buckets)
})

it.effect.each([1, 2, 3, 4, 5])(
  "directories merge alike in any order, and give each bucket one owner (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const starts = [0, ...(yield* Random.shuffle(Arr.range(1, buckets - 1))).slice(0, 3 * seed)].sort((a, b) => a - b)
      const at = (version: number) =>
        starts.map((from, number) => ({ number, from, name: "", id: "", members: [], version }))
      const directory = Arr.chunksOf(yield* Random.shuffle([0, 1, 2].flatMap(at)), 1).reduce(merge, [])
      expect(directory).toEqual(at(2))
      expect(merge(directory, at(1))).toBe(directory)
      for (const bucket of Arr.range(0, buckets - 1)) {
        expect(directory.filter(({ from }) => contains(rangeAt(directory, from), bucket))).toEqual([
          ownerOf(directory, bucket),
        ])
      }
    }).pipe(Random.withSeed(seed)),
)
