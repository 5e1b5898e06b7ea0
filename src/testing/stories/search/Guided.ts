/**
 * Draws runs of steps. Each begins at a world that was the first to reach something new, and ends at rest.
 *
 * @module
 */
import { leavesOf, mapLeaves } from "../../campaign/services/randomCalls.ts"
import { Dice } from "../../faults/Dice.ts"
import { Corpus } from "../../search/Corpus.ts"
import { foldValue } from "../../search/Digest.ts"
import { type Call, kindOf, type Step } from "../Step.ts"
import { Chance } from "../world/Chance.ts"
import { firing, nextTimers, type Rules } from "../world/Rules.ts"
import { changesOf, contents, pathTo, type Reached, storyOf, type World } from "../world/World.ts"
import { Caller, type Offer } from "./Caller.ts"
import { Novelty } from "./Novelty.ts"
import { settle, takeAny } from "./rest.ts"

/** The most steps before a world from which runs begin, and the most worlds of each kind to keep. */
const [maxDepth, maxKept] = [120, 15_000]

/** How many calls are drawn until one has an effect, and how many steps a run takes at least after a new one. */
const [maxTries, stepsAfterNews] = [6, 8]

const [second, minute, hour, day] = [1000, 60_000, 3_600_000, 86_400_000]

/** How one run chooses its steps. */
interface Habits {
  /** The weights of the kinds of step. That of a message or a job that goes on as it should is 1. */
  readonly weights: Readonly<Record<"call" | "timer" | "wait" | "fault", number>>
  /** Whether a step is held back for now, as a partition or a busy worker would do. */
  readonly isHeld: (step: Step) => boolean
}

const drawHabits = (dice: Dice): Habits => {
  const [salt, share] = [dice.below(2 ** 30), dice.oneOf(0, 0, 2, 4)]
  return {
    weights: {
      call: dice.oneOf(0.1, 0.4, 1, 2),
      timer: dice.oneOf(0, 0.05, 0.3, 1),
      wait: dice.oneOf(0, 0.03, 0.2),
      fault: dice.oneOf(0, 0.2, 1),
    },
    isHeld: (step) => (foldValue(salt, kindOf(step)) >>> 0) % 10 < share,
  }
}

/** Whether the last step has changed a row, or any waiting work. */
export const hasEffect = (world: Reached): boolean => {
  const [was, is] = [contents(world.last.before).waiting, contents(world).waiting]
  return changesOf(world).length > 0 || was.length !== is.length || was.some((one, index) => one !== is[index])
}

/** The same calls with one name in place of another, as a second customer would make them. */
const renamed = (calls: ReadonlyArray<Call>, dice: Dice): ReadonlyArray<Call> => {
  const texts = calls.flatMap(({ to: [, key] }) => leavesOf(key)).filter(([leaf]) => typeof leaf === "string")
  const [old] = texts[dice.below(texts.length)] ?? []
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
  /** Worlds with something new at one actor, and as a whole. The latter are far more, and must not crowd out the former. */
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
    return this.#local.size + this.#whole.size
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
      if (dice.isDrawn(0.08)) habits = drawHabits(dice)
      const next = this.#step(world, habits, caller, script)
      if (next === undefined) continue
      caller.learn(next)
      // A run that has just come somewhere new goes on from there.
      if (this.#note(next)) left = Math.max(left, stepsAfterNews)
      world = next
    }
    const settled = settle(this.#rules, world)
    for (const one of pathTo(settled, world.depth).slice(0, maxDepth)) this.#note(one)
    return settled
  }

  #drawStart(): World {
    const dice = this.#dice
    if (this.#local.size === 0 || dice.isDrawn(0.15)) return this.#rules.start(dice.below(1000))
    const example = dice.isDrawn(0.2) ? this.#examples[dice.below(this.#examples.length)] : undefined
    const world = example ?? (dice.isDrawn(0.7) ? this.#local : this.#whole).pick(dice)
    // A race may need another order of the last few steps.
    const back = example ? dice.below(world.depth) : dice.isDrawn(0.25) ? dice.below(6) : 0
    return pathTo(world, world.depth - back - 1)[0] ?? world
  }

  /** Calls that have led somewhere before, for a run to make again. */
  #drawScript(): ReadonlyArray<Call> {
    const dice = this.#dice
    if (this.#local.size === 0 || !dice.isDrawn(this.#examples.length > 0 ? 0.5 : 0.25)) return []
    const example = dice.isDrawn(0.6) ? this.#examples[dice.below(this.#examples.length)] : undefined
    const calls = storyOf(example ?? this.#local.pick(dice)).steps.filter((step) => step._tag === "Call")
    const part = calls.slice(dice.isDrawn(0.5) ? 0 : dice.below(calls.length))
    return dice.isDrawn(0.5) ? renamed(part, dice) : part
  }

  #step(world: World, { isHeld, weights }: Habits, caller: Caller, script: Array<Call>): Reached | undefined {
    const [rules, dice] = [this.#rules, this.#dice]
    const { faults, usual } = rules.ofJobs(world)
    const [going, timers] = [[...rules.messages(world), ...usual], nextTimers(world).map(firing)]
    const untried = dice.shuffled([...going, ...faults, ...timers]).find((step) => this.#novelty.isUntried(world, step))
    if (untried !== undefined && dice.isDrawn(0.5)) return rules.take(world, untried)
    const among = (all: ReadonlyArray<Step>, weight: number) => {
      const steps = all.filter((step) => !isHeld(step))
      return [weight * Math.min(steps.length, 2), () => takeAny(rules, world, steps, dice)] as const
    }
    const choices = [
      among(going, 1),
      among(faults, weights.fault),
      among(timers, weights.timer),
      [weights.wait, () => rules.take(world, this.#drawWait(world))],
      [weights.call, () => this.#follow(world, script) ?? this.#call(world, caller)],
    ] as const
    let drawn = choices.reduce((sum, [weight]) => sum + weight, 0) * dice.below(2 ** 20) / 2 ** 20
    return choices.find(([weight]) => (drawn -= weight) < 0)?.[1]()
  }

  /** Mostly until a timer is due, or nearly so. */
  #drawWait(world: World): Step {
    const dice = this.#dice
    const dates = nextTimers(world).flatMap(({ entry: { dateMs } }) =>
      dateMs !== null && dateMs > world.nowMs ? [dateMs] : []
    )
    const dateMs = dice.isDrawn(0.6) ? dates[dice.below(dates.length)] : undefined
    if (dateMs === undefined) {
      return { _tag: "Wait", ms: dice.oneOf(second, minute, 20 * minute, 2 * hour, day, 40 * day) }
    }
    const leftMs = dateMs - world.nowMs
    return { _tag: "Wait", ms: dice.oneOf(leftMs, leftMs + second, Math.ceil(leftMs / 2)) }
  }

  /** A call of the script that comes too early mostly keeps its place. */
  #follow(world: World, script: Array<Call>): Reached | undefined {
    const [call] = script
    if (call === undefined || this.#dice.isDrawn(0.15)) return undefined
    const next = this.#rules.take(world, call)
    const isKept = next !== undefined && (next.problem !== undefined || hasEffect(next))
    if (isKept || this.#dice.isDrawn(0.3)) script.shift()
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
    const { local, whole } = this.#novelty.note(world)
    if (this.#whole.size < maxKept) this.#whole.reached(whole, () => world)
    return this.#local.size < maxKept && local.map((one) => this.#local.reached(one, () => world))[0] === true
  }
}
