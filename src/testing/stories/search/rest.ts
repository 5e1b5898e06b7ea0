/**
 * Lets a world come to rest: no client calls any more, and all waiting work gets its turn.
 *
 * @module
 */
import * as Outbox from "../../../actors/Outbox.ts"
import { Dice } from "../../faults/Dice.ts"
import { leavesOf } from "../../campaign/services/randomCalls.ts"
import { kindOf, type Step } from "../Step.ts"
import { Chance } from "../world/Chance.ts"
import type { Rules } from "../world/Rules.ts"
import { changesOf, contents, pathTo, type Reached, type World } from "../world/World.ts"

/** Work is taken to be endless if so many messages and steps of jobs follow each other without a call or a timer. */
export const maxChain = 3000

/**
 * How many timers fire if the invariants hold meanwhile. If one does not, timers go on until so many in a row have changed no
 * row, or until the last limit.
 */
const [usualTimers, maxIdleTimers, maxTimers] = [6, 40, 1000]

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

/** A loop may count up to a number that a client has named. */
const mayTakeLong = (world: World): boolean =>
  pathTo(world).some(({ last: { step } }) =>
    step._tag === "Call" && leavesOf(step.payload).some(([leaf]) => typeof leaf === "number" && Math.abs(leaf) > 100)
  )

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
export const drain = (rules: Rules, from: World, dice: Dice, limit: number = maxChain): World => {
  let world = from
  while (world.problem === undefined && !isQuiet(world)) {
    if (world.depth - from.depth >= limit) return mayTakeLong(from) ? world : endless(from, world)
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

/** Timers fire for ever if they repeat, or set themselves again. Then ever more time passes in between, so that all become due. */
const fireNext = (rules: Rules, world: World, fired: number): Reached | undefined => {
  const ms = Math.min(maxWaitMs, 1000 * 2 ** (fired - usualTimers))
  const later = fired < usualTimers ? world : rules.take(world, { _tag: "Wait", ms })
  const [timer] = later === undefined ? [] : rules.timers(later)
  return later && timer && rules.take(later, timer)
}

/** A job that is set aside still waits, for an operator. */
const waitsForOperator = (world: World): boolean =>
  contents(world).waiting.some(({ entry }) => entry.kind === "failed" && Outbox.isOfJob(entry))

/**
 * The world at rest, or the first one with a problem. An invariant at rest counts as broken only if no later timer mends it.
 * The same world always takes the same way.
 */
export const settle = (rules: Rules, from: World, chainLimit: number = maxChain): World => {
  const dice = new Dice(new Chance(from.seed))
  let world = drain(rules, from, dice, chainLimit)
  /** The first world since which an invariant has stayed broken, and no single timer has waited. */
  let broken: World | undefined
  for (let [fired, idle] = [0, 0]; world.problem === undefined && isQuiet(world) && !waitsForOperator(world); fired++) {
    const problem = rules.problemAtRest(world)
    const timers = contents(world).waiting.filter(({ entry }) => entry.dateMs !== null)
    const hasSingle = timers.some(({ entry }) => entry.everyMs === undefined)
    const isAsBefore = broken?.problem?.name === problem?.name && (!hasSingle || fired > usualTimers)
    broken = problem && (isAsBefore ? broken : { ...world, problem })
    if (timers.length === 0) return problem === undefined ? world : { ...world, problem }
    if (broken === undefined && fired >= usualTimers) return world
    if (idle >= maxIdleTimers || fired >= maxTimers) return broken ?? world
    const next = fireNext(rules, world, fired)
    if (next === undefined) return world
    const drained = drain(rules, next, dice, chainLimit)
    idle = hasChangedRows(drained, world) ? 0 : idle + 1
    world = drained
  }
  return world
}

const hasChangedRows = (world: World, since: World): boolean =>
  pathTo(world, since.depth).some((one) => changesOf(one).length > 0)
