/**
 * Shrinks the story of a world that has a problem.
 *
 * @module
 */
import { Array as Arr, Number, Record, type Schema } from "effect"
import { type Leaf, leavesOf, mapLeaves } from "../../campaign/services/randomCalls.ts"
import { type Address, nameOf, placeOf, type Step } from "../Step.ts"
import type { Rules } from "../world/Rules.ts"
import { pathTo, type Reached, storyOf, type World } from "../world/World.ts"
import { type Patience, shownSteps } from "./drain.ts"
import { replay, settle } from "./rest.ts"

/** The most stories to try. */
const maxTrials = 3000

/** A step to try, and the world to which it has led before. */
interface Line {
  readonly step: Step
  readonly earlier: Reached
}

type Lines = ReadonlyArray<Line>

/** The lines without a stretch of them, without all at one actor, or without two. Large cuts come first. */
function* cuts(lines: Lines): Generator<Lines> {
  const actorOf = ({ step }: Line) => nameOf(placeOf(step) ?? ["", null])
  for (const actor of new Set(lines.map(actorOf))) yield lines.filter((line) => actorOf(line) !== actor)
  for (let length = lines.length >> 1; length >= 1; length >>= 1) {
    for (let end = lines.length; end > 0; end -= length) {
      yield [...lines.slice(0, Math.max(0, end - length)), ...lines.slice(end)]
    }
  }
  for (let second = 1; second < lines.length && lines.length <= 20; second++) {
    for (let first = 0; first < second; first++) yield lines.toSpliced(second, 1).toSpliced(first, 1)
  }
}

/** A step with other values in its keys, its payload and its caller. */
const replaced = (step: Step, values: ReadonlyMap<Leaf, Leaf>): Step => {
  if (values.size === 0 || step._tag === "Wait") return step
  const inJson = (json: Schema.Json) => mapLeaves(json, (leaf) => values.get(leaf) ?? leaf)
  const inKey = ([type, key]: Address): Address => [type, inJson(key)]
  if (step._tag === "Message") return { ...step, from: inKey(step.from), to: inKey(step.to) }
  if (step._tag !== "Call") return { ...step, of: inKey(step.of) }
  const caller = step.caller && { caller: Record.map(step.caller, inJson) }
  return { ...step, to: inKey(step.to), payload: inJson(step.payload), ...caller }
}

const valuesOf = (step: Step): Schema.Json =>
  step._tag === "Call" ? [step.to[1], step.payload, step.caller ?? null] : null

const leavesIn = (steps: ReadonlyArray<Step>): ReadonlyArray<Leaf> =>
  leavesOf(steps.map(valuesOf)).map(([leaf]) => leaf)

const plainValues: ReadonlyArray<Leaf> = ["a", "b", "c", 1, 2, 3, 10, 100]

const rankOf = (leaf: Leaf): number => plainValues.includes(leaf) ? plainValues.indexOf(leaf) : plainValues.length

/** How far the values of some calls are from the plainest ones. */
export const oddnessOf = (steps: ReadonlyArray<Step>): number => Number.sumAll(leavesIn(steps).map(rankOf))

/** The lines with a plainer value in place of another. */
function* plainer(lines: Lines): Generator<Lines> {
  for (const old of new Set(leavesIn(lines.map(({ step }) => step)))) {
    for (const value of plainValues.slice(0, rankOf(old)).filter((value) => typeof value === typeof old)) {
      yield lines.map(({ earlier, step }) => ({ earlier, step: replaced(step, new Map([[old, value]])) }))
    }
  }
}

/** Fewer steps count most, and then plainer values. */
const isSimpler = (one: World, other: World): boolean =>
  one.depth === other.depth ? oddnessOf(storyOf(one).steps) < oddnessOf(storyOf(other).steps) : one.depth < other.depth

const textsAnswered = ({ last: { event } }: Reached): ReadonlyArray<Leaf> =>
  event._tag === "Called" && event.exit._tag === "Success"
    ? leavesOf(event.exit.value).map(([leaf]) => leaf).filter((leaf) => typeof leaf === "string")
    : []

/** Takes the steps that are possible. If a call returns another id than before, later steps use that. */
const follow = (rules: Rules, start: World, lines: Lines): World => {
  const ids = new Map<Leaf, Leaf>()
  let world = start
  for (const { earlier, step } of lines) {
    if (world.problem !== undefined) break
    const isAsBefore = earlier.last.before === world && earlier.last.step === step && earlier.problem === undefined
    const next = isAsBefore ? earlier : rules.take(world, replaced(step, ids))
    if (next === undefined) continue
    for (const [old, id] of Arr.zip(textsAnswered(earlier), textsAnswered(next))) if (old !== id) ids.set(old, id)
    world = next
  }
  return world
}

/** The story of endless work ends with some steps of its loop, which each trial adds again. */
const linesOf = (world: World): Lines => {
  const path = world.problem?.kind === "endless" ? pathTo(world).slice(0, -shownSteps) : pathTo(world)
  return path.map((earlier) => ({ step: earlier.last.step, earlier }))
}

/** A trial waits only as long as its kind of problem needs, and less than a proof would. */
const patienceFor = ({ depth, problem }: World): Patience => {
  if (problem?.kind === "endless") return { steps: 100, timers: 0, isTrial: true }
  return problem?.kind === "rest"
    ? { steps: 100, timers: 30, isTrial: true }
    : { steps: depth, timers: 0, isTrial: true }
}

/** A world with the same problem, and a story from which no step can be left out. */
export const shrink = (rules: Rules, found: World): World => {
  const isSame = ({ problem }: World) => problem?.kind === found.problem?.kind && problem?.name === found.problem?.name
  const start = pathTo(found)[0]?.last.before ?? found
  let trials = 0
  const simplerThan = (least: World, candidates: (lines: Lines) => Iterable<Lines>): World | undefined => {
    for (const lines of candidates(linesOf(least))) {
      if (trials++ >= maxTrials) break
      const world = settle(rules, follow(rules, start, lines), patienceFor(least))
      if (isSame(world) && isSimpler(world, least)) return world
    }
  }
  const improve = (least: World) => simplerThan(least, cuts) ?? simplerThan(least, plainer)
  const better: Array<World> = []
  for (let world = improve(found); world !== undefined; world = improve(world)) better.push(world)
  // A trial has less patience than a replay.
  return better.findLast((world) => isSame(replay(rules, storyOf(world)))) ?? found
}
