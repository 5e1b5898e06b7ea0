/**
 * Lets a world come to rest: no client calls any more, and all waiting work gets its turn.
 *
 * @module
 */
import * as Outbox from "../../../actors/Outbox.ts"
import { Dice } from "../../faults/Dice.ts"
import type { Story } from "../Step.ts"
import { Chance } from "../world/Chance.ts"
import { contentsOf, keysOf, placeOfWaiting } from "../world/Contents.ts"
import { firing, nextTimers, type Rules } from "../world/Rules.ts"
import { contents, pathTo, type Problem, type Reached, type World } from "../world/World.ts"
import { onlyCounts, repeats } from "./circles.ts"
import { drain, fullPatience, isQuiet, leap, type Patience, timersOf } from "./drain.ts"

/** How many timers fire if the invariants hold meanwhile. */
const usualTimers = 6

/** Many years pass after so many timers. */
const timersBeforeLeap = 30

/** If so many timers in a row lead back to the same state, later ones are taken to do the same. */
const maxIdleTimers = 40

/** The longest of the other waits between two timers: 30 days. */
const maxWaitMs = 30 * 24 * 3_600_000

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

/** Whether no timer of an earlier world still waits. */
const haveAllFired = (earlier: World, later: World): boolean => {
  const left = new Set(timersOf(later).map(placeOfWaiting))
  return !timersOf(earlier).some((timer) => left.has(placeOfWaiting(timer)))
}

/** Whether the timers lead nowhere. `broken` has the world before each of them. Counters count only at the limit. */
const areIdle = (broken: ReadonlyArray<World>, last: World, isAtLimit: boolean): boolean => {
  const isAlike = (earlier: World) => repeats(earlier, last) || (isAtLimit && onlyCounts(earlier, last))
  const candidates = broken.slice(isAtLimit ? 0 : -2 * maxIdleTimers, -maxIdleTimers)
  return candidates.some((earlier) => isAlike(earlier) && haveAllFired(earlier, last))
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
  rules.unjudged.add(`the invariant "${name}", which was still broken when ${reason}`)
  return world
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
    if ((isAtLimit && patience.isTrial) || areIdle(broken, world, isAtLimit)) return endOfStory(broken) ?? world
    const next = isAtLimit ? undefined : fireNext(rules, world, fired)
    if (next === undefined) return problem ? giveUp(rules, world, problem, "the search gave up on its timers") : world
    world = drain(rules, next, dice, patience)
  }
  return world
}

/** Takes those steps of a story that are possible, and comes to rest. It stops at the first problem. */
export const replay = (rules: Rules, { seed, steps }: Story): World => {
  let world = rules.start(seed)
  for (const step of steps) if (world.problem === undefined) world = rules.take(world, step) ?? world
  return settle(rules, world)
}
