/**
 * Lets a world come to rest: no client calls any more, and all waiting work gets its turn.
 *
 * @module
 */
import * as Outbox from "../../../actors/Outbox.ts"
import { Dice } from "../../faults/Dice.ts"
import { type Leaf, leavesOf } from "../../campaign/services/randomCalls.ts"
import { kindOf, type Step, type Story } from "../Step.ts"
import { Chance } from "../world/Chance.ts"
import { firing, nextTimers, type Rules } from "../world/Rules.ts"
import { changesOf, contents, pathTo, type Reached, type World } from "../world/World.ts"

/** How long to wait for rest. */
export interface Patience {
  /** Work is endless if so many messages and steps of jobs follow each other without a call or a timer. */
  readonly chain: number
  /** The most timers to fire while an invariant at rest is broken. */
  readonly timers: number
}

const full: Patience = { chain: 1000, timers: 1000 }

/** How many timers fire if the invariants hold meanwhile. */
const usualTimers = 6

/** If so many timers in a row change no row, later ones are taken to do the same. */
const maxIdleTimers = 40

/** The longest wait between two timers: 30 days. */
const maxWaitMs = 30 * 24 * 3_600_000

/** A job that keeps failing is given up after so many attempts. */
const maxAttempts = 5

/** How many steps of endless work a story shows. */
export const shownSteps = 6

const isWork = ({ entry: { kind } }: { readonly entry: Outbox.Entry }): boolean => kind === "message" || kind === "job"

/** Whether no message and no job waits. */
export const isQuiet = (world: World): boolean => !contents(world).waiting.some(isWork)

/** Takes one of the steps that are possible, in random order. */
export const takeAny = (rules: Rules, world: World, steps: ReadonlyArray<Step>, dice: Dice): Reached | undefined => {
  for (const left = [...steps]; left.length > 0;) {
    const [step] = left.splice(dice.below(left.length), 1)
    const next = step && rules.take(world, step)
    if (next !== undefined) return next
  }
}

/** A loop may count up to a number that a client has named, or wait for a value that no drawn result has had. */
const mayEnd = (world: World, since: World): boolean => {
  const isLarge = ([leaf]: readonly [Leaf, string]) => typeof leaf === "number" && Math.abs(leaf) > 100
  return pathTo(since).some(({ last: { step } }) => step._tag === "Call" && leavesOf(step.payload).some(isLarge)) ||
    pathTo(world, (since.depth + world.depth) / 2).some(({ last: { event } }) =>
      event._tag === "Ended" && event.isDrawn && leavesOf(JSON.parse(event.ending.result)).length > 0
    )
}

const endless = (from: World, reached: World): World => {
  const chain = pathTo(reached, from.depth)
  const later = chain.slice(chain.length / 2).map(({ last }) => last.step)
  const loop = new Set(later.map(kindOf))
  const first = chain.findIndex(({ last }) => loop.has(kindOf(last.step)))
  const names = new Set(later.flatMap((step) => {
    if (step._tag === "Message") return step.procedure.startsWith("_") ? [] : [`${step.to[0]}.${step.procedure}`]
    return "job" in step ? [`the job ${step.job}`] : []
  }))
  const what = `work never ends: ${[...names].sort().join(", ")} would go on for ever, without any call or timer`
  return { ...chain[first + shownSteps - 1] ?? reached, problem: { kind: "endless", name: "endless work", what } }
}

/** Runs messages and jobs until none waits, or none can go on. A job mostly succeeds, since a retry is no endless work. */
export const drain = (rules: Rules, from: World, dice: Dice, limit: number = full.chain): World => {
  let world = from
  while (world.problem === undefined && !isQuiet(world)) {
    if (world.depth - from.depth >= limit) return mayEnd(world, from) ? world : endless(from, world)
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

/**
 * Single timers go first. Others fire for ever, if they repeat or set themselves again. Then ever more time passes in
 * between, so that all become due.
 */
const fireNext = (rules: Rules, world: World, fired: number): Reached | undefined => {
  const isEarly = fired < usualTimers
  const later = isEarly
    ? world
    : rules.take(world, { _tag: "Wait", ms: Math.min(maxWaitMs, 1000 * 4 ** (fired - usualTimers)) })
  if (later === undefined) return undefined
  const timers = nextTimers(later)
  const timer = (isEarly ? timers.find(({ entry }) => entry.everyMs === undefined) : undefined) ?? timers[0]
  return timer && rules.take(later, firing(timer))
}

/** A job that is set aside still waits, for an operator. */
const waitsForOperator = (world: World): boolean =>
  contents(world).waiting.some(({ entry }) => entry.kind === "failed" && Outbox.isOfJob(entry))

const hasTimers = (world: World): boolean => contents(world).waiting.some(({ entry }) => entry.dateMs !== null)

/** Whether the latest timers before a world have changed no row. `quiet` has the world before each of them. */
const isIdle = (world: World, quiet: ReadonlyArray<World>): boolean => {
  const since = quiet.at(-maxIdleTimers)
  return since !== undefined && pathTo(world, since.depth).every((one) => changesOf(one).length === 0)
}

const isOfSingleTimer = ({ last: { event, step } }: Reached): boolean =>
  step._tag === "Timer" && event._tag === "Delivered" && event.waiting.entry.everyMs === undefined

/** The world at which the story ends, of those in which an invariant has stayed broken. It has the first few single timers. */
const endOfStory = (broken: ReadonlyArray<World>): World | undefined => {
  const isTold = (world: World, before: World | undefined) =>
    before === undefined || pathTo(world, before.depth).some(isOfSingleTimer)
  return broken.filter((world, index) => isTold(world, broken[index - 1])).slice(0, usualTimers).at(-1)
}

/**
 * The world at rest, or the first one with a problem. An invariant at rest counts as broken only if no later timer mends it.
 * The same world always takes the same way.
 */
export const settle = (rules: Rules, from: World, patience: Patience = full): World => {
  const dice = new Dice(new Chance(from.seed))
  let world = drain(rules, from, dice, patience.chain)
  let broken: ReadonlyArray<World> = []
  for (let fired = 0; world.problem === undefined && isQuiet(world) && !waitsForOperator(world); fired++) {
    const problem = rules.problemAtRest(world)
    const judged = problem === undefined ? world : { ...world, problem }
    if (!hasTimers(world) || (problem === undefined && fired >= usualTimers)) return judged
    broken = problem === undefined ? [] : [...broken.filter((one) => one.problem?.name === problem.name), judged]
    if (fired >= patience.timers || isIdle(world, broken)) return endOfStory(broken) ?? world
    const next = fireNext(rules, world, fired)
    if (next === undefined) break
    world = drain(rules, next, dice, patience.chain)
  }
  return world
}

/** Takes those steps of a story that are possible, and comes to rest. It stops at the first problem. */
export const replay = (rules: Rules, { seed, steps }: Story): World => {
  let world = rules.start(seed)
  for (const step of steps) if (world.problem === undefined) world = rules.take(world, step) ?? world
  return settle(rules, world)
}
