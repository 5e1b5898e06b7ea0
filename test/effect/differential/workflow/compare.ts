/** Compares what a program does on the two engines, and shrinks one that differs. */
import { Effect } from "effect"
import { onEffect, onSynod } from "./engines.ts"
import type { Sighting, Sightings } from "./observe.ts"
import { type Execution, print, smaller, stepsOf } from "./Program.ts"

/** A parent on Effect's engine may hear of its child's end half a second late. */
const toleranceMs = 1000

/** The sightings that have no counterpart at about the same time. */
const beyond = (these: Sightings, those: Sightings, withinMs = toleranceMs): Sightings => {
  const left = [...those]
  return these.filter(({ atMs, what }) => {
    const index = left.findIndex((other) => other.what === what && Math.abs(other.atMs - atMs) <= withinMs)
    if (index >= 0) left.splice(index, 1)
    return index < 0
  })
}

const areAlike = (these: Sightings, those: Sightings): boolean =>
  these.length === those.length && beyond(these, those).length === 0

/** The latencies of Effect's storage, in the order in which they are tried. */
const latenciesMs = [2, 0, ...Array<number>(22).fill(20)]

export type Verdict =
  /** Effect's engine does the same in one of its runs. */
  | "agrees"
  | "differs"
  /**
   * Effect's runs differ from each other, and ours is none of them. That takes two branches that move at the same instant:
   * steps that take no time, or the replay of a race that is not durable.
   */
  | "depends on timing"
  /** After an interruption, Effect's engine may cut a compensation off. It then skips the rest, or replays for ever. */
  | "loses a compensation on Effect"
  /** Effect's engine also replays for a child whose result it has, or a deferred that has lost a plain race. */
  | "repeats more on Effect"

export interface Comparison {
  readonly program: Execution
  readonly verdict: Verdict
  readonly ours: Sightings
  readonly effects: Sightings
}

const cutsCompensationOff = (seen: Sightings): boolean =>
  seen.some(({ what }) => /^undo .* was interrupted$/.test(what))

const repeatsMore = (program: Execution, effects: Sightings, ours: Sightings): boolean =>
  stepsOf(program).slice(1).some(({ kind }) => kind === "execution" || kind === "race") &&
  effects.length > ours.length &&
  beyond(ours, effects, Infinity).length === 0 &&
  beyond(effects, ours, Infinity).every(({ what }) => /#\d (started|was interrupted)$/.test(what))

const judge = Effect.fnUntraced(function* (program: Execution, ours: Sightings): Effect.fn.Return<Comparison> {
  const runs: Array<Sightings> = []
  for (const [seed, latencyMs] of latenciesMs.entries()) {
    const effects = yield* onEffect(program, latencyMs, seed)
    if (cutsCompensationOff(effects) && !cutsCompensationOff(ours)) {
      return { program, verdict: "loses a compensation on Effect", ours, effects }
    }
    if (areAlike(effects, ours)) return { program, verdict: "agrees", ours, effects }
    runs.push(effects)
  }
  const [effects = []] = runs
  if (repeatsMore(program, effects, ours)) return { program, verdict: "repeats more on Effect", ours, effects }
  const verdict = runs.every((other) => areAlike(effects, other)) ? "differs" : "depends on timing"
  return { program, verdict, ours, effects }
})

export const compare = (programs: ReadonlyArray<Execution>, seed: number): Effect.Effect<ReadonlyArray<Comparison>> =>
  Effect.flatMap(onSynod(programs, seed), (seen) => Effect.forEach(programs, (one, index) => judge(one, seen[index]!)))

/** Cuts a program down for as long as it keeps its verdict. */
export const shrink = Effect.fnUntraced(function* (comparison: Comparison): Effect.fn.Return<Comparison> {
  const candidates = smaller(comparison.program)
  for (const [index, ours] of (yield* onSynod(candidates, 1)).entries()) {
    const candidate = yield* judge(candidates[index]!, ours)
    if (candidate.verdict === comparison.verdict) return yield* shrink(candidate)
  }
  return comparison
})

/** The program, and what happened when. */
export const explain = ({ effects, ours, program }: Comparison): string => {
  const [missing, added] = [beyond(effects, ours), beyond(ours, effects)]
  const whose = (one: Sighting) => missing.includes(one) ? "Effect" : added.includes(one) ? "Synod" : "both"
  const lines = [...effects, ...added].toSorted((a, b) => a.atMs - b.atMs)
    .map((one) => `${(one.atMs / 1000).toFixed(1).padStart(6)} s  ${whose(one).padEnd(6)}  ${one.what}`)
  return [print(program), ...lines].join("\n")
}
