/**
 * Tells whether messages, jobs or timers go round in a circle, or are getting somewhere.
 *
 * @module
 */
import { Array as Arr, type Schema } from "effect"
import { memoize } from "effect/Function"
import { mapLeaves } from "../../campaign/services/randomCalls.ts"
import type { Row, Waiting } from "../world/Contents.ts"
import { contents, startMs, type World } from "../world/World.ts"

/** A row or a waiting entry: its text without numbers, and the sizes of those. */
interface Part {
  readonly shape: string
  readonly sizes: ReadonlyArray<number>
}

const partOf = (place: Schema.Json, json: Schema.Json): Part => {
  const sizes: Array<number> = []
  const rest = mapLeaves(json, (leaf) => {
    if (typeof leaf === "string") return leaf
    sizes.push(Math.abs(leaf))
    return 0
  })
  return { shape: JSON.stringify([place, rest]), sizes }
}

const ofRow = memoize(({ id, json }: Row): Part => partOf(id, json))

const ofWaiting = memoize(({ entry: { kind, procedure }, from, payload, to }: Waiting): Part =>
  partOf([kind, from, to, procedure], payload)
)

/** The numbers of a world's parts, by their shapes. Of parts with one shape, the smallest in each place counts. */
const viewOf = memoize((world: World): ReadonlyMap<string, ReadonlyArray<number>> => {
  const { rows, waiting } = contents(world)
  const view = new Map<string, ReadonlyArray<number>>()
  for (const { shape, sizes } of [...rows.map(ofRow), ...waiting.map(ofWaiting)]) {
    view.set(shape, Arr.zipWith(view.get(shape) ?? sizes, sizes, (one, other) => Math.min(one, other)))
  }
  return view
})

/** Each number in both worlds; `undefined` if they differ in anything else. */
const numbersOf = (earlier: World, later: World): ReadonlyArray<readonly [was: number, is: number]> | undefined => {
  const before = viewOf(earlier)
  const after = viewOf(later)
  if (before.size !== after.size) return undefined
  const pairs: Array<readonly [number, number]> = []
  for (const [shape, sizes] of after) {
    const old = before.get(shape)
    if (old === undefined) return undefined
    pairs.push(...Arr.zip(old, sizes))
  }
  return pairs
}

/** Whether a world holds the same as an earlier one. The same entry may wait more often. */
export const repeats = (earlier: World, later: World): boolean =>
  numbersOf(earlier, later)?.every(([was, is]) => was === is) === true

/**
 * Whether a world differs from an earlier one only in counters and dates that grow without an aim. A number that falls may
 * end the circle, and so may one that has yet to reach another number of that world.
 */
export const onlyCounts = (earlier: World, later: World): boolean => {
  const pairs = numbersOf(earlier, later)
  if (pairs === undefined || contents(earlier).waiting.length !== contents(later).waiting.length) return false
  const aims = pairs.filter(([was, is]) => was === is && is < startMs).map(([, is]) => is)
  return pairs.every(([was, is]) => was === is || (was < is && aims.every((aim) => aim < is)))
}
