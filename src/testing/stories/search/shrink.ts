/**
 * Replays a story, and shrinks one that has a problem.
 *
 * @module
 */
import { Number, Record, type Schema } from "effect"
import { type Leaf, leavesOf, mapLeaves } from "../../campaign/services/randomCalls.ts"
import { type Address, nameOf, placeOf, type Step, type Story } from "../Step.ts"
import type { Rules } from "../world/Rules.ts"
import { storyOf, type World } from "../world/World.ts"
import { maxChain, settle } from "./rest.ts"

/** Takes those steps of a story that are possible, and comes to rest. It stops at the first problem. */
export const replay = (rules: Rules, { seed, steps }: Story, chainLimit: number = maxChain): World => {
  let world = rules.start(seed)
  for (const step of steps) if (world.problem === undefined) world = rules.take(world, step) ?? world
  return settle(rules, world, chainLimit)
}

/** A trial takes a shorter chain for an endless one. */
const quickChain = 200

/** The most stories to try. */
const maxTrials = 3000

type Steps = ReadonlyArray<Step>

/** The steps without a stretch of them, without all at one actor, or without two. Large cuts come first. */
function* cuts(steps: Steps): Generator<Steps> {
  for (let length = steps.length >> 1; length >= 1; length >>= 1) {
    for (let from = steps.length - length; from > -length; from -= length) {
      yield steps.toSpliced(Math.max(0, from), length)
    }
  }
  const actorOf = (step: Step) => nameOf(placeOf(step) ?? ["", null])
  for (const actor of new Set(steps.map(actorOf))) yield steps.filter((step) => actorOf(step) !== actor)
  for (let second = 1; second < steps.length && steps.length <= 30; second++) {
    for (let first = 0; first < second; first++) yield steps.toSpliced(second, 1).toSpliced(first, 1)
  }
}

/** The steps with one value in place of another, in all keys and payloads. */
const replaced = (steps: Steps, old: Leaf, value: Leaf): Steps => {
  const inJson = (json: Schema.Json) => mapLeaves(json, (leaf) => leaf === old ? value : leaf)
  const inKey = ([type, key]: Address): Address => [type, inJson(key)]
  return steps.map((step) => {
    if (step._tag === "Call") {
      const caller = step.caller && { caller: Record.map(step.caller, inJson) }
      return { ...step, to: inKey(step.to), payload: inJson(step.payload), ...caller }
    }
    if (step._tag === "Message") return { ...step, from: inKey(step.from), to: inKey(step.to) }
    return step._tag === "Wait" ? step : { ...step, of: inKey(step.of) }
  })
}

const leavesIn = (steps: Steps): ReadonlyArray<Leaf> =>
  steps.flatMap((step) => step._tag === "Call" ? leavesOf([step.to[1], step.payload, step.caller ?? null]) : []).map((
    [leaf],
  ) => leaf)

const plainValues: ReadonlyArray<Leaf> = ["a", "b", "c", 1, 2, 3, 10, 100]

const rankOf = (leaf: Leaf): number => plainValues.includes(leaf) ? plainValues.indexOf(leaf) : plainValues.length

/** The steps with plainer values. */
function* plainer(steps: Steps): Generator<Steps> {
  for (const old of new Set(leavesIn(steps))) {
    for (const value of plainValues.slice(0, rankOf(old))) {
      if (typeof value === typeof old) yield replaced(steps, old, value)
    }
  }
}

/** How far the values of some calls are from the plainest ones. */
export const oddnessOf = (steps: Steps): number => Number.sumAll(leavesIn(steps).map(rankOf))

/** Fewer steps count most, and then plainer values. */
const isSimpler = (one: Steps, other: Steps): boolean =>
  one.length === other.length ? oddnessOf(one) < oddnessOf(other) : one.length < other.length

/** A world with the same problem, and a story from which no step can be left out. */
export const shrink = (rules: Rules, found: World): World => {
  const isSame = ({ problem }: World) => problem?.kind === found.problem?.kind && problem?.name === found.problem?.name
  let [least, trials] = [found, 0]
  const improve = (candidates: (steps: Steps) => Iterable<Steps>): boolean => {
    const { seed, steps } = storyOf(least)
    for (const tried of candidates(steps)) {
      if (trials++ >= maxTrials) break
      const quick = replay(rules, { seed, steps: tried }, quickChain)
      if (!isSame(quick) || !isSimpler(storyOf(quick).steps, steps)) continue
      if (quick.problem?.kind === "endless" && !isSame(replay(rules, storyOf(quick)))) continue
      least = quick
      return true
    }
    return false
  }
  while (improve(cuts) || improve(plainer));
  return least
}
