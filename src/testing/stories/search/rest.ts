/**
 * Lets a world come to rest: no client calls any more, and all waiting work gets its turn.
 *
 * @module
 */
import * as Outbox from "../../../actors/Outbox.ts"
import { Dice } from "../../faults/Dice.ts"
import { nameOf, type Story } from "../Step.ts"
import { Chance } from "../world/Chance.ts"
import { contentsOf, keysOf, type Waiting } from "../world/Contents.ts"
import { firing, nextTimers, type Rules } from "../world/Rules.ts"
import { contents, pathTo, type Problem, type Reached, type World } from "../world/World.ts"
import { countersSince, hasDrawn, haveAllRun, onlyAges, onlyCounts } from "./circles.ts"
import { ahead, roundsToMilestones } from "./counters.ts"
import { drain, fullPatience, isQuiet, leap, leapMs, maxRoundSteps, type Patience, timersOf } from "./drain.ts"
import { Renaming } from "./Renaming.ts"

/** How many timers fire if the invariants hold meanwhile. */
const usualTimers = 6

/** Many years pass after so many timers. */
const timersBeforeLeap = 30

/** The longest of the other waits between two timers. With 30 days and 61 minutes, they fire at every time of day. */
const maxWaitMs = (30 * 24 * 60 + 61) * 60_000

/** A plain service has no timers to show. Its due rows run whenever time passes. */
const mayHaveDueRows = ({ versions }: World): boolean =>
  versions.some((version) => keysOf(version.service) === undefined && contentsOf(version).rows.length > 0)

/** The world in which the next timer fires. After the first few, ever more time passes in between, so that all become due. */
const waitForNext = (rules: Rules, world: World, fired: number): World | undefined => {
  if (fired < usualTimers && timersOf(world).length > 0) return world
  if (fired === timersBeforeLeap) return leap(rules, world)
  return rules.take(world, { _tag: "Wait", ms: Math.min(maxWaitMs, 1000 * 4 ** Math.max(0, fired - usualTimers)) })
}

/** Single timers go first. Others fire for ever, if they repeat or set themselves again. */
const fireNext = (rules: Rules, world: World, fired: number): World | undefined => {
  const later = waitForNext(rules, world, fired)
  if (later === undefined || later.problem !== undefined || timersOf(later).length === 0) return later
  const timers = nextTimers(later)
  const single = fired < usualTimers ? timers.find(({ entry }) => entry.everyMs === undefined) : undefined
  const timer = single ?? timers[0]
  return timer && rules.take(later, firing(timer))
}

/** A job that is set aside still waits, for an operator. */
const waitsForOperator = (world: World): boolean =>
  contents(world).waiting.some(({ entry }) => entry.kind === "failed" && Outbox.isOfJob(entry))

/** Whether a timer has fired as often as it would in all the years that the search waits for. */
const hasRunForYears = (world: World, { entry: { everyMs, name }, from }: Waiting): boolean => {
  const isItsTick = ({ last: { event } }: Reached) =>
    event._tag === "Delivered" && event.waiting.entry.name === name && nameOf(event.waiting.from) === nameOf(from)
  return everyMs !== undefined && everyMs * pathTo(world).filter(isItsTick).length >= leapMs
}

/** Whether an invariant at rest stays broken while so many timers fire. */
const staysBroken = (rules: Rules, from: World, dice: Dice, timers: number): boolean => {
  let world = from
  for (let fired = 0; fired < timers; fired++) {
    const next = fireNext(rules, world, timersBeforeLeap + 1)
    if (next === undefined) return false
    world = drain(rules, next, dice)
    if (world.problem !== undefined || !isQuiet(world) || rules.problemAtRest(world) === undefined) return false
  }
  return onlyCounts(from, world)
}

/** Whether timers that only count mend nothing when their counters pass each number at which they might. */
const countForEver = (rules: Rules, broken: ReadonlyArray<World>, last: World, dice: Dice): boolean => {
  const recent = broken.slice(-maxRoundSteps, -1).toReversed()
  const before = recent.find((one) => countersSince(one, last).size > 0 && haveAllRun(timersOf(one), one, last))
  if (before === undefined) return false
  const counters = countersSince(before, last)
  return roundsToMilestones(counters).every((rounds) => {
    const moved = ahead(last, counters, rounds)
    return moved !== undefined && staysBroken(rules, moved, dice, 4 * (recent.indexOf(before) + 1))
  })
}

/** Whether the later half of the timers has led nowhere. `broken` has the world before each timer. */
const areIdle = (rules: Rules, broken: ReadonlyArray<World>, last: World, dice: Dice): boolean => {
  const candidates = broken.slice(0, broken.length / 2)
  const middle = candidates.at(-1)
  if (middle === undefined || hasDrawn(rules, middle, last)) return false
  const isAlike = timersOf(last).every((timer) => hasRunForYears(last, timer)) ? onlyCounts : onlyAges
  return haveAllRun(timersOf(middle), middle, last) &&
    (candidates.some((earlier) => isAlike(earlier, last)) || countForEver(rules, broken, last, dice))
}

const isOfSingleTimer = ({ last: { event, step } }: Reached): boolean =>
  step._tag === "Timer" && event._tag === "Delivered" && event.waiting.entry.everyMs === undefined

/** The world at which the story ends, of those in which an invariant has stayed broken. It has the first few single timers. */
const endOfStory = (broken: ReadonlyArray<World>): World | undefined => {
  const isTold = (world: World, before: World | undefined) =>
    before === undefined || pathTo(world, before.depth).some(isOfSingleTimer)
  return broken.filter((world, index) => isTold(world, broken[index - 1])).slice(0, usualTimers).at(-1)
}

/** Notes that a world which is not at rest breaks an invariant, so that no verdict claims it. */
const giveUp = (rules: Rules, world: World, { name }: Problem, reason: string): World => {
  const doubt = `the invariant "${name}", which was still broken when ${reason}`
  rules.unjudged.add(doubt)
  return { ...world, doubt }
}

/**
 * The world at rest, or the first one with a problem. An invariant at rest counts as broken only if no later timer mends it.
 * The same world always takes the same way.
 */
export const settle = (rules: Rules, from: World, patience: Patience = fullPatience): World => {
  const dice = new Dice(new Chance(from.seed))
  let world = drain(rules, from, dice, patience)
  let broken: ReadonlyArray<World> = []
  for (let fired = 0; world.problem === undefined; fired++) {
    const problem = rules.problemAtRest(world)
    if (!isQuiet(world)) return problem ? giveUp(rules, world, problem, "the search gave up on waiting work") : world
    if (waitsForOperator(world)) {
      return problem ? giveUp(rules, world, problem, "a failed job waited for an operator") : world
    }
    const judged = problem === undefined ? world : { ...world, problem }
    const isStill = timersOf(world).length === 0 && !mayHaveDueRows(world)
    if (isStill || (problem === undefined && fired >= usualTimers)) return judged
    broken = problem === undefined ? [] : [...broken.filter((one) => one.problem?.name === problem.name), judged]
    const isAtLimit = fired >= patience.timers
    const next = isAtLimit ? undefined : fireNext(rules, world, fired)
    if (next === undefined) {
      if (patience.isTrial || areIdle(rules, broken, world, dice)) return endOfStory(broken) ?? world
      return problem ? giveUp(rules, world, problem, "the search gave up on its timers") : world
    }
    world = drain(rules, next, dice, patience)
  }
  return world
}

/** Takes those steps of a story that are possible, and comes to rest. It stops at the first problem. */
export const replay = (rules: Rules, { seed, steps }: Story): World => {
  let world = rules.start(seed)
  const ids = new Renaming()
  for (const step of steps) {
    const next = world.problem === undefined ? rules.take(world, ids.of(step)) : undefined
    if (next !== undefined && step._tag === "Call") ids.learn(step.answered ?? [], next)
    world = next ?? world
  }
  return settle(rules, world)
}
