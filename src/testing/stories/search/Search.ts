/**
 * The search of a program's actors: its scenarios first, and then drawn runs in turn with the exhaustive search.
 *
 * @module
 */
import { Cause, Effect } from "effect"
import { counted } from "../../../internal/counted.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import type { Program } from "../Program.ts"
import type { Call } from "../Step.ts"
import { isOfActors } from "../world/requests.ts"
import { Rules, trapped } from "../world/Rules.ts"
import type { Reached, World } from "../world/World.ts"
import { type Offer, offersOf } from "./Caller.ts"
import { Exhaustive, menuOf } from "./Exhaustive.ts"
import { Guided, hasEffect } from "./Guided.ts"
import { play } from "./scenarios.ts"
import { Gaps, type Line, provenBy } from "./Verdict.ts"

/** Drawn runs take so many steps before the exhaustive search begins, since it learns from them which calls have an effect. */
const warmUp = 3000

/** The exhaustive search takes so many steps after each drawn run. */
const stepsPerTurn = 25

export class Search {
  readonly rules: Rules
  readonly #seed: number
  readonly #guided: Guided
  readonly #gaps: Gaps
  /** The types of actor that it cannot call, and the scenarios that it cannot finish. */
  readonly #obstacles: Array<Line>
  #exhaustive: Exhaustive | undefined
  #hasBegun = false
  /** The calls that have had an effect during the warm-up, by their JSON. */
  readonly #effective = new Map<string, Call>()

  private constructor(rules: Rules, offers: ReadonlyArray<Offer>, obstacles: Array<Line>, seed: number) {
    this.rules = rules
    this.#seed = seed
    this.#gaps = new Gaps(rules)
    this.#obstacles = obstacles
    this.#guided = new Guided(rules, offers, seed, (world) => this.#note(world))
  }

  /** `uncalled` names the types of actor that get no random calls. */
  static make(program: Program, seed: number, uncalled: ReadonlyArray<string> = []): Effect.Effect<Search> {
    const obstacles: Array<Line> = []
    const giveUp = (type: string, cause: Cause.Cause<never>) => {
      obstacles.push(["notJudged", `actors: random calls of ${type}, because ${messageOf(Cause.squash(cause))}`])
      return Effect.succeed([])
    }
    const called = program.services.filter((service) => isOfActors(service) && !uncalled.includes(service.name))
    const offers = Effect.forEach(called, (one) => Effect.catchCause(offersOf(one), (cause) => giveUp(one.name, cause)))
    return Effect.zipWith(Rules.make(program), offers, (rules, all) => new Search(rules, all.flat(), obstacles, seed))
  }

  get steps(): number {
    return this.#guided.steps
  }

  /** How many different things the drawn runs have reached. */
  get reached(): number {
    return this.#guided.reached
  }

  /** Goes on for some milliseconds. Returns a world with a problem, if it meets one. The seed decides all that it does. */
  advance(): World | undefined {
    return trapped(() => {
      const found = this.#hasBegun ? undefined : this.#playScenarios()
      this.#hasBegun = true
      const world = found ?? this.#guided.run()
      return world.problem === undefined ? this.#enumerate() : world
    })
  }

  /** What it has proven so far, what it has only searched, and what it has left out. */
  verdict(): ReadonlyArray<Line> {
    const steps = counted(this.steps, "step")
    const states = counted(this.reached, "abstract state")
    return [
      ...this.#exhaustive === undefined ? [] : provenBy(this.#exhaustive, this.rules),
      ["searched", `actors: ${steps} in drawn orders (${states})`],
      ...this.#gaps.lines,
      ...this.#obstacles,
    ]
  }

  #playScenarios(): World | undefined {
    const start = this.rules.start(this.#seed)
    if (start.problem !== undefined) return start
    for (const [name, scenario] of Object.entries(this.rules.program.scenarios ?? {})) {
      const { obstacle, world } = play(this.rules, scenario)
      if (world.problem !== undefined) return world
      if (obstacle !== undefined) {
        this.#obstacles.push(["unfinished", `actors: the scenario "${name}", because ${obstacle}`])
      }
      this.#guided.adopt(world)
    }
  }

  #enumerate(): World | undefined {
    if (this.steps < warmUp) return undefined
    const exhaustive = this.#exhaustive ??= new Exhaustive(this.rules, menuOf(this.#effective.values()), this.#seed)
    for (let steps = 0; steps < stepsPerTurn; steps++) {
      const world = exhaustive.next()
      if (world === undefined || world.problem !== undefined) return world
    }
  }

  #note(world: Reached): void {
    const { step } = world.last
    this.#gaps.note(world)
    if (step._tag !== "Call" || this.#exhaustive !== undefined || !hasEffect(world)) return
    this.#effective.set(JSON.stringify(step), step)
  }
}
