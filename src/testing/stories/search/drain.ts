/**
 * Runs messages and jobs until none waits, and tells work that never ends from work that is only long.
 *
 * @module
 */
import { Duration } from "effect"
import { counted } from "../../../internal/counted.ts"
import type { Dice } from "../../faults/Dice.ts"
import { kindOf, type Step } from "../Step.ts"
import type { Waiting } from "../world/Contents.ts"
import { dateOf, firing, nextTimers, type Rules } from "../world/Rules.ts"
import { contents, pathTo, type Reached, type World } from "../world/World.ts"
import { countersSince, hasDrawn, haveAllRun, repeats } from "./circles.ts"
import { ahead, roundsToMilestones } from "./counters.ts"

/** How long to wait for rest. */
export interface Patience {
  /** The most messages and steps of jobs without a call or a timer, unless ever fewer wait. */
  readonly steps: number
  /** The most timers to fire while an invariant at rest is broken. */
  readonly timers: number
  /** Whether a limit counts as a problem. That is enough to shrink a story, but not to report one. */
  readonly isTrial: boolean
}

export const fullPatience: Patience = { steps: 1000, timers: 1500, isTrial: false }

/** A job that keeps failing is given up after so many attempts, as by its default retries. */
const maxAttempts = 11

/** The most steps, or timers, in one round of a loop that counts. */
export const maxRoundSteps = 20

/** How many steps of endless work a story shows. */
export const shownSteps = 6

/** Whatever waits for a date is taken to have seen it after twenty years. */
export const leapMs: number = Duration.toMillis("7305 days")

const isWork = ({ entry: { kind } }: Waiting): boolean => kind === "message" || kind === "job"

const backlogOf = (world: World): number => contents(world).waiting.filter(isWork).length

/** Whether no message and no job waits. */
export const isQuiet = (world: World): boolean => !contents(world).waiting.some(isWork)

/** The timers and dated messages. */
export const timersOf = (world: World): ReadonlyArray<Waiting> =>
  contents(world).waiting.filter(({ entry }) => entry.dateMs !== null)

/** Lets many years pass, and more if a timer is not due by then. `undefined` if no story lasts that long. */
export const leap = (rules: Rules, world: World): Reached | undefined => {
  const ms = timersOf(world).reduce((ms, timer) => Math.max(ms, dateOf(timer) - world.nowMs), leapMs)
  return rules.take(world, { _tag: "Wait", ms })
}

/** Takes one of the steps that are possible, in random order. */
export const takeAny = (rules: Rules, world: World, steps: ReadonlyArray<Step>, dice: Dice): Reached | undefined => {
  for (const left = [...steps]; left.length > 0;) {
    const [step] = left.splice(dice.below(left.length), 1)
    const next = step && rules.take(world, step)
    if (next !== undefined) return next
  }
}

/** Takes at most so many steps of messages and jobs. A job mostly succeeds, since a retry is no endless work. */
const work = (rules: Rules, from: World, dice: Dice, steps: number): World => {
  let world = from
  while (world.problem === undefined && !isQuiet(world) && world.depth - from.depth < steps) {
    const { faults, usual } = rules.ofJobs(world)
    const isHopeless = world.attempts.values().some(({ number }) => number >= maxAttempts)
    const going = [...rules.messages(world), ...usual.filter(({ _tag }) => _tag !== "JobAgain" || !isHopeless)]
    const endings = isHopeless ? faults.filter(({ _tag }) => _tag === "JobEnd") : []
    const next = takeAny(rules, world, going, dice) ?? takeAny(rules, world, endings, dice)
    if (next === undefined) break
    world = next
  }
  return world
}

/** Whether the work goes on for so many steps after many years, in which every timer has fired. */
const outlastsTimers = (rules: Rules, from: World, dice: Dice, steps: number): boolean => {
  let world: World | undefined = leap(rules, from)
  for (let left = timersOf(from).length; left > 0 && world !== undefined; left--) {
    const [timer] = nextTimers(world)
    if (timer !== undefined) world = rules.take(world, firing(timer))
  }
  return world !== undefined && !isQuiet(work(rules, world, dice, steps))
}

/** A real retry comes after a pause, and may come more often than here. */
const isRetry = ({ last: { event } }: Reached): boolean => event._tag === "Restarted"

/** Whether all work of an earlier world has had its turn. */
const hasAllRun = (earlier: World, later: World): boolean =>
  haveAllRun(contents(earlier).waiting.filter(isWork), earlier, later)

/** Whether a loop that only counts goes on as before when its counters pass each number at which it might stop. */
const countsForEver = (rules: Rules, last: World, dice: Dice): boolean => {
  const counts = (earlier: World, later: World) => countersSince(earlier, later).size > 0 && hasAllRun(earlier, later)
  const before = pathTo(last, last.depth - maxRoundSteps).findLast((one) => counts(one, last))
  if (before === undefined) return false
  const counters = countersSince(before, last)
  const steps = last.depth - before.depth
  return roundsToMilestones(counters).every((rounds) => {
    const moved = ahead(last, counters, rounds)
    if (moved === undefined) return false
    const later = work(rules, moved, dice, 4 * steps)
    return later.problem === undefined && later.depth === moved.depth + 4 * steps && counts(moved, later)
  })
}

/** Whether the work goes round in a circle, in which neither time nor chance has had a part since `middle`. */
const isCircle = (rules: Rules, from: World, middle: World, last: World, dice: Dice): boolean => {
  if (last.nowMs !== middle.nowMs || hasDrawn(rules, middle, last)) return false
  if (pathTo(last, middle.depth).some(isRetry)) return false
  const comesBack = (earlier: World) => repeats(earlier, last) && hasAllRun(earlier, last)
  return pathTo(middle, from.depth).some(comesBack) || countsForEver(rules, last, dice)
}

const namesIn = (worlds: ReadonlyArray<Reached>): string => {
  const names = worlds.flatMap(({ last: { step } }) => {
    if (step._tag === "Message") return step.procedure.startsWith("_") ? [] : [`${step.to[0]}.${step.procedure}`]
    return "job" in step ? [`the job ${step.job}`] : []
  })
  return [...new Set(names)].sort().join(", ")
}

const endless = (from: World, middle: World, last: World): World => {
  const chain = pathTo(last, from.depth)
  const later = pathTo(last, middle.depth)
  const loop = new Set(later.map(({ last }) => kindOf(last.step)))
  const first = chain.findIndex(({ last }) => loop.has(kindOf(last.step)))
  const what = `work never ends: ${namesIn(later)} would go on for ever, without any call or timer`
  return { ...chain[first + shownSteps - 1] ?? last, problem: { kind: "endless", name: "endless work", what } }
}

/** Runs messages and jobs until none waits, none can go on, or it gives up. */
export const drain = (rules: Rules, from: World, dice: Dice, { isTrial, steps }: Patience = fullPatience): World => {
  const round = Math.ceil(steps / 2)
  const isOver = (before: World, after: World) =>
    after.problem !== undefined || isQuiet(after) || after.depth - before.depth < round
  let middle = work(rules, from, dice, round)
  if (isOver(from, middle)) return middle
  let last = work(rules, middle, dice, round)
  while (!isOver(middle, last) && backlogOf(last) < backlogOf(middle)) {
    middle = last
    last = work(rules, middle, dice, round)
  }
  if (isOver(middle, last)) return last
  if (isTrial || (isCircle(rules, from, middle, last, dice) && outlastsTimers(rules, last, dice, round))) {
    return endless(from, middle, last)
  }
  const names = namesIn(pathTo(last, middle.depth))
  const limit = `the search gave up after ${counted(steps, "step")}`
  rules.unjudged.add(`whether ${names} would come to an end, and what holds then; ${limit}`)
  return last
}
