/**
 * What a search of actors says if it has found nothing.
 *
 * @module
 */
import { counted } from "../../../internal/counted.ts"
import type { Services } from "../../../serve/services.ts"
import { jobsOf } from "../Program.ts"
import { kindOf } from "../Step.ts"
import { callInWords, followedInWords } from "../telling/words.ts"
import { isOfActors } from "../world/requests.ts"
import type { Rules } from "../world/Rules.ts"
import { contents, type Reached } from "../world/World.ts"
import { bounds, type Exhaustive } from "./Exhaustive.ts"

/** A line of the verdict. */
export type Line = readonly [section: "proven" | "searched" | "unfinished" | "notJudged", text: string]

/** What holds, and in which orders. */
export const provenBy = ({ calls: menu, proven }: Exhaustive, { program, unjudged }: Rules): ReadonlyArray<Line> => {
  if (proven.calls === 0 || menu.length === 0) return []
  const judged = (program.invariants ?? []).filter(({ isAtRest }) => isAtRest !== true || unjudged.size === 0)
  const claims = ["no handler dies", ...judged.map(({ name }) => name)]
  const length = proven.calls === Infinity ? "any number" : `up to ${proven.calls}`
  const states = counted(proven.states, "state")
  const texts = [
    `actors: ${claims.join("; ")}`,
    `  in every order of ${length} of these calls, and of their messages, timers and jobs (${states}):`,
    ...Map.groupBy(menu, kindOf).values().map((alike) => `    ${alike.map(callInWords).join(", ")}`),
    `  with at most ${bounds.timers} timers or waits for a timer, one repeated job at a time, and one seed for Random;`,
    "  no other time passes unless a job waits, Clock shows the date, and no call is repeated after its key has expired;",
    "  a job's own code loses at most one call or answer per attempt, and a stand-in none;",
    "  no call arrives after its job has stopped waiting for it, and only a cancellation runs an attempt's finalizers early",
  ]
  return texts.map((text) => ["proven", text])
}

/** The procedures that an author has written. Synod's own begin with one of these signs. */
const proceduresOf = ({ name, rpcs }: Services[number]): ReadonlyArray<string> =>
  [...rpcs.requests.keys()].filter((tag) => !/^[_~]/.test(tag)).map((tag) => `${name}.${tag}`)

/** Follows the steps of a search, to say what it has not judged. */
export class Gaps {
  readonly #rules: Rules
  /** The procedures that have succeeded, or taken a message. */
  readonly #reached = new Set<string>()
  readonly #succeededJobs = new Set<string>()
  readonly #setAside = new Set<string>()

  constructor(rules: Rules) {
    this.#rules = rules
  }

  note(world: Reached): void {
    const { event } = world.last
    if (event._tag === "Called" && event.exit._tag === "Success") {
      this.#reached.add(`${event.request.service}.${event.request.procedure}`)
    }
    if (event._tag === "Ended" && event.ending.error === null) this.#succeededJobs.add(event.job.entry.procedure)
    if (event._tag !== "Delivered") return
    const { procedure, service } = event.waiting.entry
    const failed = contents(world).waiting.filter(({ entry }) => entry.kind === "failed")
    const hasFailed = failed.some(({ entry }) => entry.service === service && entry.procedure === procedure)
    this.#reached.add(`${service}.${procedure}`)
    if (hasFailed) this.#setAside.add(`${service}.${procedure}`)
  }

  get lines(): ReadonlyArray<Line> {
    const { expired, jobs, program, unjudged } = this.#rules
    const unreached = program.services.filter(isOfActors).flatMap(proceduresOf).filter((name) =>
      !this.#reached.has(name)
    )
    const ofJobs = Array.from(
      jobs.gaps,
      ([job, { _tag, why }]) =>
        _tag === "Outside"
          ? `the code of the job ${job}, because ${why}; its results were drawn from its Schemas`
          : `the end of the job ${job}, because ${why}`,
    )
    const texts = [
      ...unreached.map((name) => `${name}, which has never succeeded; a scenario can lead there`),
      ...this.#setAside.values().map((name) => `a retry of the message ${name}, which can fail and be set aside`),
      ...expired.values().map((name) => `a repeat of ${name} after its key has expired, which would count again`),
      ...jobsOf(program).difference(this.#succeededJobs).values()
        .map((job) => `what follows a success of the job ${job}, which has never had one; a stand-in can give it one`),
      ...jobs.defects.entries().map(([job, defect]) => `the job ${job} after its stand-in has died: ${defect}`),
      ...ofJobs,
      ...unjudged,
    ]
    return [
      ...followedInWords(jobs.unasked).map((text): Line => ["searched", `  ${text}`]),
      ...texts.map((text): Line => ["notJudged", `actors: ${text}`]),
    ]
  }
}
