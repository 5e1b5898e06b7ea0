/**
 * Goes through every order of a few calls and of all that they cause: first with one call, then with two, and so on.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { violated } from "../../../internal/invariant.ts"
import { mapLeaves } from "../../campaign/services/randomCalls.ts"
import { type Call, kindOf, type Step } from "../Step.ts"
import { textOfRow, textOfWaiting } from "../world/Contents.ts"
import { dateOf, firing, nextTimers, type Rules } from "../world/Rules.ts"
import { contents, type World } from "../world/World.ts"
import { isQuiet } from "./drain.ts"
import { settle } from "./rest.ts"
import { oddnessOf } from "./shrink.ts"

/** The most times that time passes or a timer fires in one order, and the most attempts at a job. */
export const bounds = { timers: 2, attempts: 2 }

/** Each state takes some kilobytes. */
const maxStates = 40_000

/** A world, and how much of the bound on timers it has used. */
type Visit = readonly [world: World, timers: number]

/** Equal for worlds with the same future. */
export const fingerprintOf = (world: World): string => {
  const { attempts, cancelled, draws, nowMs, remembered } = world
  const { rows, waiting } = contents(world)
  const maps = [...attempts, ...draws, ...remembered].map((pair) => JSON.stringify(pair)).sort()
  const late = cancelled.map(({ attempt, job }) => JSON.stringify([textOfWaiting(job), attempt]))
  const parts = [nowMs, ...rows.map(textOfRow), ...waiting.map(textOfWaiting), ...maps, ...late]
  return createHash("sha1").update(parts.join("\n")).digest("base64")
}

/**
 * A few of these calls, which meet on the same values. For each procedure: the plainest call, the plainest from another user or
 * for another actor, and the plainest with other flags.
 */
export const menuOf = (calls: Iterable<Call>): ReadonlyArray<Call> => {
  const sorted = [...calls].sort((a, b) => oddnessOf([a]) - oddnessOf([b]))
  const endsOf = ({ caller, to }: Call) => JSON.stringify([to, caller])
  const flagsOf = ({ payload }: Call) => JSON.stringify(mapLeaves(payload, () => 0))
  return [...Map.groupBy(sorted, kindOf)].sort(([a], [b]) => a < b ? -1 : 1).flatMap(([, alike]) => {
    const [plainest = violated("a group is empty")] = alike
    const others = [endsOf, flagsOf].map((partOf) => alike.find((call) => partOf(call) !== partOf(plainest)))
    return [...new Set([plainest, ...others])].filter((call) => call !== undefined)
  })
}

export class Exhaustive {
  /** Every order of up to so many calls has been tried, and those orders have so many states. */
  proven = { calls: 0, states: 0 }
  /** The calls from which each order chooses. */
  readonly calls: ReadonlyArray<Call>
  readonly #rules: Rules
  readonly #known = new Set<string>()
  readonly #worlds: Iterator<World, undefined>

  constructor(rules: Rules, calls: ReadonlyArray<Call>, seed: number) {
    this.calls = calls
    this.#rules = rules
    this.#worlds = this.#visitAll(rules.start(seed))
  }

  /** The world after one more step; `undefined` if the search has ended, or has no room to go on. */
  next(): World | undefined {
    return this.#known.size < maxStates ? this.#worlds.next().value : undefined
  }

  *#visitAll(start: World): Generator<World, undefined> {
    let level: ReadonlyArray<Visit> = [[start, 0]]
    this.#isNew([start, 0])
    for (let calls = 1; level.length > 0; calls++) {
      const reached: Array<Visit> = []
      for (const visit of level) yield* this.#expand(visit, this.calls, reached)
      // The list grows meanwhile.
      for (const visit of reached) yield* this.#expand(visit, this.#stepsAt(visit), reached)
      this.proven = { calls: reached.length === 0 ? Infinity : calls, states: this.#known.size }
      level = reached
    }
  }

  *#expand([world, timers]: Visit, steps: ReadonlyArray<Step>, reached: Array<Visit>): Generator<World> {
    const hasRest = this.#rules.program.invariants?.some(({ isAtRest }) => isAtRest) === true
    for (const step of steps) {
      const next = this.#rules.take(world, step)
      if (next === undefined) continue
      yield next
      const visit = [next, step._tag === "Timer" || step._tag === "Wait" ? timers + 1 : timers] as const
      if (!this.#isNew(visit)) continue
      reached.push(visit)
      if (hasRest && isQuiet(next)) yield settle(this.#rules, next)
    }
  }

  #stepsAt([world, timers]: Visit): ReadonlyArray<Step> {
    const rules = this.#rules
    const { faults, usual } = rules.ofJobs(world)
    const mayRepeat = world.attempts.values().every(({ number }) => number < bounds.attempts)
    const ofJobs = [...usual, ...faults].filter(({ _tag }) => _tag !== "JobAgain" || mayRepeat)
    const waits = nextTimers(world).map((timer): Step => ({ _tag: "Wait", ms: dateOf(timer) - world.nowMs }))
    return [
      ...rules.messages(world),
      ...ofJobs,
      ...timers < bounds.timers ? [...nextTimers(world).map(firing), ...waits] : [],
    ]
  }

  #isNew([world, timers]: Visit): boolean {
    const { size } = this.#known
    return this.#known.add(timers + fingerprintOf(world)).size > size
  }
}
