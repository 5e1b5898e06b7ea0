/**
 * Moves the counters of a loop ahead, to see what it does with numbers that it would take too long to reach.
 *
 * @module
 */
import { Exit, Record, type Schema } from "effect"
import { leavesOf, mapLeaves } from "../../campaign/services/randomCalls.ts"
import { contentsOf, fieldOf, keysOf } from "../world/Contents.ts"
import type { Version } from "../world/Machine.ts"
import type { World } from "../world/World.ts"

/** The numbers that have grown in a round of a loop, each with its gain. */
export type Counters = ReadonlyMap<number, number>

const upTo = (count: number): ReadonlyArray<number> => Array.from({ length: count }, (_, index) => index)

/** A number beyond any limit, and the usual limits, since a handler may look for exactly one of those. */
const milestones: ReadonlyArray<number> = [
  // A larger number would pass for a date.
  2 ** 40,
  ...upTo(24).map((power) => 2 ** (power + 9)),
  ...[10, 100, 1000].flatMap((unit) => upTo(90).map((digits) => (digits + 10) * unit)),
  ...upTo(5).flatMap((power) => upTo(9).map((digit) => (digit + 1) * 10 ** (power + 5))),
]

/** After how many rounds a counter is just short of a milestone. The furthest comes first. */
export const roundsToMilestones = (counters: Counters): ReadonlyArray<number> => {
  const rounds = milestones.flatMap((aim) => Array.from(counters, ([is, gain]) => Math.floor((aim - is) / gain) - 2))
  return [...new Set(rounds)].filter((count) => count > 0)
}

/** The state of a type of actor with other numbers in its rows, and in the payloads of its waiting work. */
const moved = (version: Version, move: (json: Schema.Json) => Schema.Json): Version | undefined => {
  const { service, state } = version
  if (keysOf(service) === undefined) return undefined
  const json = service.state.encode(state.value)
  const system = Object(fieldOf(json, "system"))
  const outbox = Array.from(system.outbox, (entry: Schema.JsonObject) => ({
    ...entry,
    payload: JSON.stringify(move(JSON.parse(String(entry.payload)))),
  }))
  const decoded = service.state.decode({ ...Record.map(Object(json), move), system: { ...system, outbox } })
  if (Exit.isFailure(decoded)) return undefined
  return { ...version, state: state.with(state.validateAndFreeze(decoded.value, state.value)) }
}

/** The world after so many more rounds, if nothing else changes; `undefined` if a Schema refuses that, or a plain service counts. */
export const ahead = (world: World, counters: Counters, rounds: number): World | undefined => {
  const move = (json: Schema.Json) =>
    mapLeaves(json, (leaf) => typeof leaf === "number" ? leaf + rounds * (counters.get(leaf) ?? 0) : leaf)
  const counts = (version: Version) => {
    const { rows, waiting } = contentsOf(version)
    const leaves = leavesOf([...rows.map(({ json }) => json), ...waiting.map(({ payload }) => payload)])
    return leaves.some(([leaf]) => typeof leaf === "number" && counters.has(leaf))
  }
  const versions = world.versions.map((version) => counts(version) ? moved(version, move) : version)
  return versions.every((version) => version !== undefined) ? { ...world, versions } : undefined
}
