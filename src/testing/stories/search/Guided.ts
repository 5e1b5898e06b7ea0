/**
 * Draws runs of steps. Each begins at a world that was the first to reach something new, and ends at rest.
 *
 * @module
 */
import { Duration } from "effect"
import { leavesOf, mapLeaves } from "../../campaign/services/randomCalls.ts"
import { Dice } from "../../faults/Dice.ts"
import { Corpus } from "../../search/Corpus.ts"
import { foldValue } from "../../search/Digest.ts"
import { type Call, kindOf, type Step } from "../Step.ts"
import { Chance } from "../world/Chance.ts"
import { dateOf, firing, nextTimers, type Rules } from "../world/Rules.ts"
import { changesOf, contents, pathTo, type Reached, storyOf, type World } from "../world/World.ts"
import { Caller, type Offer } from "./Caller.ts"
import { takeAny } from "./drain.ts"
import { Novelty } from "./Novelty.ts"
import { pick, pickByWeight } from "./picks.ts"
import { settle } from "./rest.ts"

/** No run begins at a world that is deeper than this. */
const maxDepth = 120

/** The most worlds in each corpus. With the way to it, each takes about 15 KB. */
const maxKept = 10_000

/** How many calls are drawn until one has an effect. */
const maxTries = 6

/** How many steps a run takes at least after it has come somewhere new. */
const stepsAfterNews = 8

const likelihoods = {
  /** A run begins without any data. */
  emptyStart: 0.15,
  /** It begins within a scenario. */
  startInScenario: 0.2,
  /** It begins a few steps earlier, since a race may need another order of those. */
  earlierStart: 0.25,
  /** It makes the calls of a scenario again, or else those of an earlier run. */
  scenarioScript: 0.3,
  runScript: 0.25,
  /** It draws a call although its script has more. */
  leavesScript: 0.15,
  /** It drops a call of its script that has no effect yet. */
  dropsCall: 0.3,
  /** It changes its habits before a step. */
  newHabits: 0.08,
  /** It takes a step that no run has tried at such an actor, if there is one. */
  untriedStep: 0.5,
  /** A wait is measured by a timer. */
  waitForTimer: 0.6,
}

const otherWaits = ["1 second", "1 minute", "20 minutes", "2 hours", "1 day", "40 days", "1000 days"] as const

/** How one run chooses its steps. */
interface Habits {
  /** The weights of the kinds of step. That of a message or a job that goes on as it should is 1. */
  readonly weights: Readonly<Record<"call" | "timer" | "wait" | "fault", number>>
  /** Whether a step is held back for now, as a partition or a busy worker would do. */
  readonly isHeld: (step: Step) => boolean
}

const drawHabits = (dice: Dice): Habits => {
  const salt = dice.below(2 ** 30)
  const heldTenths = dice.oneOf(0, 0, 2, 4)
  return {
    weights: {
      call: dice.oneOf(0.1, 0.4, 1, 2),
      timer: dice.oneOf(0, 0.05, 0.3, 1),
      wait: dice.oneOf(0, 0.03, 0.2),
      fault: dice.oneOf(0, 0.2, 1),
    },
    isHeld: (step) => (foldValue(salt, kindOf(step)) >>> 0) % 10 < heldTenths,
  }
}

/** Whether the last step has changed a row, or any waiting work. */
export const hasEffect = (world: Reached): boolean => {
  const was = contents(world.last.before).waiting
  const is = contents(world).waiting
  return changesOf(world).length > 0 || was.length !== is.length || was.some((one, index) => one !== is[index])
}

/** These calls with one name in place of another, as a second customer would make them. */
const renamed = (calls: ReadonlyArray<Call>, dice: Dice): ReadonlyArray<Call> => {
  const texts = calls.flatMap(({ to: [, key] }) => leavesOf(key)).filter(([leaf]) => typeof leaf === "string")
  const [old] = pick(dice, texts) ?? []
  const name = dice.oneOf("a", "b", "c")
  const rename = (leaf: string | number) => leaf === old ? name : leaf
  const isInPayloads = dice.isDrawn(0.5)
  return calls.map(({ to: [type, key], ...call }) => ({
    ...call,
    to: [type, mapLeaves(key, rename)],
    payload: isInPayloads ? mapLeaves(call.payload, rename) : call.payload,
  }))
}

export class Guided {
  /** How many steps it has taken. */
  steps = 0
  readonly #onStep: (world: Reached) => void
  readonly #rules: Rules
  readonly #offers: ReadonlyArray<Offer>
  readonly #dice: Dice
  readonly #novelty: Novelty
  /** Worlds with something new, by the view that shows it. A finer view has far more, and must not crowd out the others. */
  readonly #outlines = new Corpus<World>()
  readonly #local = new Corpus<World>()
  readonly #whole = new Corpus<World>()
  readonly #examples: Array<World> = []

  constructor(rules: Rules, offers: ReadonlyArray<Offer>, seed: number, onStep: (world: Reached) => void) {
    this.#onStep = onStep
    this.#rules = rules
    this.#offers = offers
    this.#dice = new Dice(new Chance(seed))
    this.#novelty = new Novelty(rules.program.services)
  }

  /** How many different things it has reached. */
  get reached(): number {
    return this.#outlines.size + this.#local.size + this.#whole.size
  }

  /** Takes in the way to a world, such as a scenario. Runs will go on from its steps, and make its calls in other orders. */
  adopt(world: World): void {
    this.#examples.push(world)
    for (const one of pathTo(world)) this.#note(one)
  }

  /** Takes one run, and returns its last world. That has a problem if the run has met one. */
  run(): World {
    const dice = this.#dice
    let world = this.#drawStart()
    const caller = new Caller(this.#offers, this.#novelty.tags, world, dice)
    const script = [...this.#drawScript()]
    let habits = drawHabits(dice)
    for (let left = dice.oneOf(6, 12, 25, 50) + 3 * script.length; left > 0 && world.problem === undefined; left--) {
      if (dice.isDrawn(likelihoods.newHabits)) habits = drawHabits(dice)
      const next = this.#step(world, habits, caller, script)
      if (next === undefined) continue
      caller.learn(next)
      if (this.#note(next)) left = Math.max(left, stepsAfterNews)
      world = next
    }
    const settled = settle(this.#rules, world)
    for (const one of pathTo(settled, world.depth).slice(0, maxDepth)) this.#note(one)
    return settled
  }

  #drawStart(): World {
    const dice = this.#dice
    if (this.#local.size === 0 || dice.isDrawn(likelihoods.emptyStart)) return this.#rules.start(dice.below(1000))
    const example = dice.isDrawn(likelihoods.startInScenario) ? pick(dice, this.#examples) : undefined
    if (example !== undefined) return pick(dice, pathTo(example)) ?? example
    const world = dice.oneOf(this.#outlines, this.#outlines, this.#local, this.#local, this.#whole).pick(dice)
    return dice.isDrawn(likelihoods.earlierStart) ? pick(dice, pathTo(world, world.depth - 6)) ?? world : world
  }

  /** Calls that have led somewhere before, for a run to make again. */
  #drawScript(): ReadonlyArray<Call> {
    const dice = this.#dice
    const example = dice.isDrawn(likelihoods.scenarioScript) ? pick(dice, this.#examples) : undefined
    const followsRun = this.#local.size > 0 && dice.isDrawn(likelihoods.runScript)
    const model = example ?? (followsRun ? this.#local.pick(dice) : undefined)
    if (model === undefined) return []
    const calls = storyOf(model).steps.filter((step) => step._tag === "Call")
    const part = calls.slice(dice.oneOf(0, dice.below(calls.length)))
    return dice.oneOf(part, renamed(part, dice))
  }

  #step(world: World, { isHeld, weights }: Habits, caller: Caller, script: Array<Call>): Reached | undefined {
    const rules = this.#rules
    const dice = this.#dice
    const { faults, usual } = rules.ofJobs(world)
    const going = [...rules.messages(world), ...usual]
    const timers = nextTimers(world).map(firing)
    const untried = pick(dice, [...going, ...faults, ...timers].filter((step) => this.#novelty.isUntried(world, step)))
    if (untried !== undefined && dice.isDrawn(likelihoods.untriedStep)) return rules.take(world, untried)
    const among = (all: ReadonlyArray<Step>, weight: number) => {
      const steps = all.filter((step) => !isHeld(step))
      return [weight * Math.min(steps.length, 2), () => takeAny(rules, world, steps, dice)] as const
    }
    const take = pickByWeight(dice, [
      among(going, 1),
      among(faults, weights.fault),
      among(timers, weights.timer),
      [weights.wait, () => rules.take(world, { _tag: "Wait", ms: this.#drawWaitMs(world) })],
      [weights.call, () => this.#follow(world, script) ?? this.#call(world, caller)],
    ])
    return take?.()
  }

  /** Mostly until a timer is due, a little longer, or half as long. */
  #drawWaitMs(world: World): number {
    const dice = this.#dice
    const waits = nextTimers(world).map((timer) => dateOf(timer) - world.nowMs).filter((ms) => ms > 0)
    const leftMs = dice.isDrawn(likelihoods.waitForTimer) ? pick(dice, waits) : undefined
    if (leftMs === undefined) return Duration.toMillis(dice.oneOf(...otherWaits))
    return dice.oneOf(leftMs, leftMs + 1000, Math.ceil(leftMs / 2))
  }

  /** A call of the script that comes too early mostly keeps its place. */
  #follow(world: World, script: Array<Call>): Reached | undefined {
    const [call] = script
    if (call === undefined || this.#dice.isDrawn(likelihoods.leavesScript)) return undefined
    const next = this.#rules.take(world, call)
    const isKept = next !== undefined && (next.problem !== undefined || hasEffect(next))
    if (isKept || this.#dice.isDrawn(likelihoods.dropsCall)) script.shift()
    return isKept ? next : undefined
  }

  #call(world: World, caller: Caller): Reached | undefined {
    for (let tries = 0; tries < maxTries; tries++) {
      const call = caller.next(world)
      const next = call && this.#rules.take(world, call)
      if (next === undefined) continue
      if (next.problem !== undefined || hasEffect(next)) return next
      caller.learn(next)
      this.steps++
      this.#onStep(next)
    }
  }

  /** Returns whether the step has reached something new at its actor. */
  #note(world: Reached): boolean {
    this.steps++
    this.#onStep(world)
    if (world.depth > maxDepth || world.problem !== undefined) return false
    const { change, local, outline, whole } = this.#novelty.note(world)
    const keep = (corpus: Corpus<World>, signature: number) =>
      corpus.size < maxKept && corpus.reached(signature, () => world)
    keep(this.#outlines, outline)
    keep(this.#whole, whole)
    for (const signature of local) keep(this.#local, signature)
    return keep(this.#local, change)
  }
}
