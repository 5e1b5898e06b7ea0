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

/** How many timers fire if the invariants hold meanwhile, and how many in a row may change no row. */
const [usualTimers, maxIdleTimers] = [6, 40]

const maxWaitMs = 30 * 24 * 3_600_000

/** The attempts after which a job that keeps failing is given up, and the steps of endless work that a story shows. */
const [maxAttempts, shownSteps] = [5, 6]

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

const hasChangedRows = (world: World, since: World): boolean =>
  pathTo(world, since.depth).some((one) => changesOf(one).length > 0)

/**
 * The world at rest, or the first one with a problem. An invariant at rest counts as broken only if no later timer mends it.
 * The same world always takes the same way.
 */
export const settle = (rules: Rules, from: World, patience: Patience = full): World => {
  const dice = new Dice(new Chance(from.seed))
  let world = drain(rules, from, dice, patience.chain)
  /** The world since which an invariant has stayed broken. The first few single timers are still part of its story. */
  let broken: World | undefined
  let [singles, singlesTold] = [0, 0]
  for (let [fired, idle] = [0, 0]; world.problem === undefined && isQuiet(world) && !waitsForOperator(world); fired++) {
    const problem = rules.problemAtRest(world)
    const isAsBefore = broken?.problem?.name === problem?.name && (singles === singlesTold || singles > usualTimers)
    singlesTold = singles
    broken = problem && (isAsBefore ? broken : { ...world, problem })
    if (contents(world).waiting.every(({ entry }) => entry.dateMs === null)) {
      return problem ? { ...world, problem } : world
    }
    if (broken === undefined && fired >= usualTimers) return world
    if (idle >= maxIdleTimers || fired >= patience.timers) return broken ?? world
    const next = fireNext(rules, world, fired)
    if (next === undefined) return world
    const { event } = next.last
    if (event._tag === "Delivered" && event.waiting.entry.everyMs === undefined) singles++
    const drained = drain(rules, next, dice, patience.chain)
    idle = hasChangedRows(drained, world) ? 0 : idle + 1
    world = drained
  }
  return world
}

/** Takes those steps of a story that are possible, and comes to rest. It stops at the first problem. */
export const replay = (rules: Rules, { seed, steps }: Story): World => {
  let world = rules.start(seed)
  for (const step of steps) if (world.problem === undefined) world = rules.take(world, step) ?? world
  return settle(rules, world)
}
