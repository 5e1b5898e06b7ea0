/**
 * Tells whether messages, jobs or timers go round in a circle, or may be getting somewhere.
 *
 * @module
 */
import { Array as Arr, type Schema } from "effect"
import { memoize } from "effect/Function"
import { mapLeaves } from "../../campaign/services/randomCalls.ts"
import { placeOfWaiting, type Row, type Waiting } from "../world/Contents.ts"
import type { Rules } from "../world/Rules.ts"
import { contents, pathTo, type Reached, startMs, type World } from "../world/World.ts"
import type { Counters } from "./counters.ts"

/** A row or a waiting entry: its text without numbers, and those numbers. */
interface Part {
  readonly shape: string
  readonly numbers: ReadonlyArray<number>
}

const partOf = (place: Schema.Json, json: Schema.Json): Part => {
  const numbers: Array<number> = []
  const rest = mapLeaves(json, (leaf) => {
    if (typeof leaf === "string") return leaf
    numbers.push(leaf)
    return 0
  })
  return { shape: JSON.stringify([place, rest]), numbers }
}

const ofRow = memoize(({ id, json }: Row): Part => partOf(id, json))

const ofWaiting = memoize(({ entry: { kind, procedure }, from, payload, to }: Waiting): Part =>
  partOf([kind, from, to, procedure], payload)
)

const partsOf = (world: World): ReadonlyArray<Part> => {
  const { rows, waiting } = contents(world)
  return [...rows.map(ofRow), ...waiting.map(ofWaiting)]
}

const textOf = memoize(({ numbers, shape }: Part): string => shape + numbers.join())

/** Whether a world holds the same as an earlier one. The same entry may wait more often. */
export const repeats = (earlier: World, later: World): boolean => {
  const before = Map.groupBy(partsOf(earlier), textOf)
  const after = Map.groupBy(partsOf(later), textOf)
  return before.size === after.size &&
    before.entries().every(([text, { length }]) => after.getOrInsert(text, []).length >= length)
}

/** Each number in both worlds; `undefined` if they differ in anything else. */
const numbersOf = (earlier: World, later: World): ReadonlyArray<readonly [was: number, is: number]> | undefined => {
  const inOrder = (world: World) => partsOf(world).toSorted((a, b) => a.shape < b.shape ? -1 : +(a.shape > b.shape))
  const before = inOrder(earlier)
  const after = inOrder(later)
  const pairs = Arr.zip(before, after)
  if (before.length !== after.length || pairs.some(([was, is]) => was.shape !== is.shape)) return undefined
  return pairs.flatMap(([was, is]) => Arr.zip(was.numbers, is.numbers))
}

/** Whether a world differs from an earlier one only in dates that have moved on. */
export const onlyAges = (earlier: World, later: World): boolean =>
  numbersOf(earlier, later)?.every(([was, is]) => was === is || (startMs <= was && was < is)) === true

/** Whether a world differs from an earlier one only in dates, and in counters that have passed all its other numbers. */
export const onlyCounts = (earlier: World, later: World): boolean => {
  const pairs = numbersOf(earlier, later)
  if (pairs === undefined) return false
  const aims = pairs.filter(([was, is]) => was === is && is < startMs).map(([, is]) => is)
  return pairs.every(([was, is]) => was === is || (was < is && aims.every((aim) => aim < is)))
}

/** The numbers that have grown since an earlier world. None if anything but those and dates has changed. */
export const countersSince = (earlier: World, later: World): Counters => {
  const pairs = onlyCounts(earlier, later) ? numbersOf(earlier, later) : undefined
  return new Map(pairs?.filter(([was, is]) => was < is && is < startMs).map(([was, is]) => [is, is - was]))
}

/** The entry that a step has taken from its outbox. */
const entriesTaken = ({ last: { event } }: Reached): ReadonlyArray<Waiting> =>
  event._tag === "Delivered" ? [event.waiting] : event._tag === "Ended" ? [event.job] : []

/** Whether each of these entries of an earlier world has had its turn by a later one. */
export const haveAllRun = (entries: ReadonlyArray<Waiting>, earlier: World, later: World): boolean => {
  const taken = new Set(pathTo(later, earlier.depth).flatMap(entriesTaken).map(placeOfWaiting))
  const left = new Set(contents(later).waiting.map(placeOfWaiting))
  return entries.map(placeOfWaiting).every((place) => taken.has(place) || !left.has(place))
}

/** Whether chance has had a part in the way to a later world, so that the same way may lead elsewhere next time. */
export const hasDrawn = ({ jobs }: Rules, earlier: World, later: World): boolean =>
  pathTo(later, earlier.depth).some(({ last: { event, hasUsedRandom } }) =>
    hasUsedRandom || (event._tag === "Ended" && jobs.isRandom(event))
  )
