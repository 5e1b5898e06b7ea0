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
import { callInWords } from "../telling/words.ts"
import { isOfActors } from "../world/requests.ts"
import { Rules, trapped } from "../world/Rules.ts"
import { contents, type Reached, type World } from "../world/World.ts"
import { type Offer, offersOf } from "./Caller.ts"
import { bounds, Exhaustive, menuOf } from "./Exhaustive.ts"
import { Guided, hasEffect } from "./Guided.ts"
import { play } from "./scenarios.ts"

/** A line of the verdict. */
export type Line = readonly [section: "proven" | "searched" | "unfinished" | "notJudged", text: string]

/** Drawn runs take so many steps before the exhaustive search begins, since it learns from them which calls have an effect. */
const warmUp = 3000

/** The exhaustive search takes so many steps after each drawn run. */
const stepsPerTurn = 25

export class Search {
  readonly rules: Rules
  readonly #seed: number
  readonly #offers: ReadonlyArray<Offer>
  readonly #guided: Guided
  readonly #gaps: Array<Line>
  #exhaustive: Exhaustive | undefined
  #hasBegun = false
  /** The procedures that have succeeded or taken a message, and those whose messages were set aside. */
  readonly #reached = new Set<string>()
  readonly #setAside = new Set<string>()
  /** The calls that have had an effect during the warm-up, by their JSON. */
  readonly #effective = new Map<string, Call>()

  private constructor(rules: Rules, offers: ReadonlyArray<Offer>, gaps: Array<Line>, seed: number) {
    this.rules = rules
    this.#seed = seed
    this.#offers = offers
    this.#gaps = gaps
    this.#guided = new Guided(rules, offers, seed, (world) => this.#note(world))
  }

  /** `uncalled` names the types of actor that get no random calls. */
  static readonly make = Effect.fnUntraced(
    function* (program: Program, seed: number, uncalled: ReadonlyArray<string> = []) {
      const gaps: Array<Line> = []
      const called = program.services.filter((service) => isOfActors(service) && !uncalled.includes(service.name))
      const offers = yield* Effect.forEach(called, (service) =>
        Effect.catchCause(offersOf(service), (cause) => {
          gaps.push(["notJudged", `actors: random calls of ${service.name}, because ${messageOf(Cause.squash(cause))}`])
          return Effect.succeed([])
        }))
      return new Search(yield* Rules.make(program), offers.flat(), gaps, seed)
    },
  )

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
    const searched = `actors: ${counted(this.steps, "step")} in drawn orders (${
      counted(this.reached, "abstract state")
    })`
    const unreached = this.rules.program.services.filter(isOfActors).flatMap(({ name, rpcs }) =>
      rpcs.requests.keys().filter((tag) => !/^[_~]/.test(tag)).map((tag) => `${name}.${tag}`).toArray()
    ).filter((name) => !this.#reached.has(name))
    const notJudged = [
      ...unreached.map((name) => `${name}, which has never succeeded; a scenario can lead there`),
      ...this.#setAside.values().map((name) => `what an operator does with ${name}, which can fail and be set aside`),
      ...this.rules.jobs.gaps.entries().map(([job, { _tag, why }]) =>
        _tag === "Outside"
          ? `the code of the job ${job} (${why}): its results were drawn from its Schemas`
          : `the end of the job ${job}, because ${why}`
      ),
    ]
    return [
      ...this.#proven(),
      ["searched", searched],
      ...notJudged.map((text): Line => ["notJudged", `actors: ${text}`]),
      ...this.#gaps,
    ]
  }

  #proven(): ReadonlyArray<Line> {
    if (this.#exhaustive === undefined || this.#exhaustive.proven.calls === 0) return []
    const { calls: menu, proven: { calls, states } } = this.#exhaustive
    if (menu.length === 0) return []
    const invariants = (this.rules.program.invariants ?? []).map(({ name }) => name)
    const length = calls === Infinity ? "any number" : `up to ${calls}`
    return [
      `actors: ${["no handler dies", ...invariants].join("; ")}`,
      `actors: in every order of ${length} of the calls below, and of their messages, timers and jobs (${
        counted(states, "state")
      })`,
      `actors: with at most ${bounds.timers} timers or waits, one repeated job at a time, and one draw of Random`,
      ...Map.groupBy(menu, ({ procedure, to: [type] }) => `${type}.${procedure}`).values()
        .map((alike) => `  ${alike.map(callInWords).join(", ")}`),
    ].map((text) => ["proven", text])
  }

  #playScenarios(): World | undefined {
    const start = this.rules.start(this.#seed)
    if (start.problem !== undefined) return start
    for (const [name, scenario] of Object.entries(this.rules.program.scenarios ?? {})) {
      // The results of jobs are drawn, and a scenario may need others.
      const tries = Array.from({ length: 8 }, (_, seed) => seed).values().map((seed) =>
        play(this.rules, scenario, seed)
      )
      const { obstacle, world } = tries.find((one) => one.obstacle === undefined || one.world.problem !== undefined) ??
        play(this.rules, scenario, 0)
      if (world.problem !== undefined) return world
      if (obstacle !== undefined) this.#gaps.push(["unfinished", `actors: the scenario "${name}", because ${obstacle}`])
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
    const { event, step } = world.last
    if (event._tag === "Called" && event.exit._tag === "Success") {
      this.#reached.add(`${event.request.service}.${event.request.procedure}`)
    }
    if (event._tag === "Delivered") {
      const { procedure, service } = event.waiting.entry
      this.#reached.add(`${service}.${procedure}`)
      const isSetAside = contents(world).waiting.some(({ entry }) =>
        entry.kind === "failed" && entry.procedure === procedure
      )
      if (isSetAside) this.#setAside.add(`the message ${service}.${procedure}`)
    }
    if (step._tag !== "Call" || this.#exhaustive !== undefined || !hasEffect(world)) return
    this.#effective.set(JSON.stringify(step), step)
  }
}
