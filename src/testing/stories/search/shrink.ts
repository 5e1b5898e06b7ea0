/**
 * Shrinks the story of a world that has a problem.
 *
 * @module
 */
import { Number, Predicate, Record, type Schema } from "effect"
import { type Leaf, leavesOf } from "../../campaign/services/randomCalls.ts"
import { nameOf, placeOf, type Step } from "../Step.ts"
import type { Rules } from "../world/Rules.ts"
import { pathTo, type Reached, storyOf, type World } from "../world/World.ts"
import { type Patience, shownSteps } from "./drain.ts"
import { Renaming, replaced, textsAnswered } from "./Renaming.ts"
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

const valuesOf = (step: Step): Schema.Json =>
  step._tag === "Call" ? [step.to[1], step.payload, step.caller ?? null] : null

const leavesIn = (steps: ReadonlyArray<Step>): ReadonlyArray<Leaf> =>
  leavesOf(steps.map(valuesOf)).map(([leaf]) => leaf)

const plainValues: ReadonlyArray<Leaf> = ["a", "b", "c", 1, 2, 3, 10, 100, "1"]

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

const fieldsOf = (json: Schema.Json): ReadonlyArray<string> => Predicate.isObject(json) ? Object.keys(json) : []

/** The lines without one field in all their callers. */
function* leaner(lines: Lines): Generator<Lines> {
  const callers = lines.flatMap(({ step }) => step._tag === "Call" ? Object.values(step.caller ?? {}) : [])
  for (const field of new Set(callers.flatMap(fieldsOf))) {
    const without = (json: Schema.Json) => fieldsOf(json).includes(field) ? Record.remove(Object(json), field) : json
    const lean = (step: Step) =>
      step._tag === "Call" && step.caller ? { ...step, caller: Record.map(step.caller, without) } : step
    yield lines.map(({ earlier, step }) => ({ earlier, step: lean(step) }))
  }
}

/** Fewer steps count most, then plainer values, and then a shorter text. */
const isSimpler = (one: World, other: World): boolean => {
  const own = storyOf(one).steps
  const others = storyOf(other).steps
  return (one.depth - other.depth || oddnessOf(own) - oddnessOf(others) ||
    JSON.stringify(own).length - JSON.stringify(others).length) < 0
}

/** Takes the steps that are possible. If a call returns another id than before, later steps use that. */
const follow = (rules: Rules, start: World, lines: Lines): World => {
  const ids = new Renaming()
  let world = start
  for (const { earlier, step } of lines) {
    if (world.problem !== undefined) break
    const isAsBefore = earlier.last.before === world && earlier.last.step === step && earlier.problem === undefined
    const next = isAsBefore ? earlier : rules.take(world, ids.of(step))
    if (next === undefined) continue
    ids.learn(textsAnswered(earlier), next)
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
      if (!lines.every(({ step }) => step._tag !== "Call" || rules.accepts(step))) continue
      const world = settle(rules, follow(rules, start, lines), patienceFor(least))
      if (isSame(world) && isSimpler(world, least)) return world
    }
  }
  const improve = (least: World) =>
    simplerThan(least, cuts) ?? simplerThan(least, leaner) ?? simplerThan(least, plainer)
  const better: Array<World> = []
  for (let world = improve(found); world !== undefined; world = improve(world)) better.push(world)
  // A trial has less patience than a replay.
  return better.findLast((world) => isSame(replay(rules, storyOf(world)))) ?? found
}
