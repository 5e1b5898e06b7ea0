/**
 * The searches of `check` that consist of jobs: exhaustive worlds, conformance and guided search.
 *
 * @module
 */
import { Effect, Iterable, Number, Option } from "effect"
import { counted } from "../../internal/counted.ts"
import type { AnyProtocol } from "../../protocols/Protocol.ts"
import { Finding } from "../../testing/campaign/mod.ts"
import { flagsOf, jobOf, type Selected, titleOf, unsentIn } from "../explore.ts"
import { printNotice } from "../output.ts"
import { write } from "../pipes.ts"
import * as Self from "../self.ts"
import { type Chosen, traced } from "../simulate.ts"
import { type Answer, type Job, maxWorkers, type Workers } from "./Job.ts"
import { Found, type Line, type Search } from "./Search.ts"

export interface Options extends Pick<Job, "nodes">, Pick<Chosen, "showsStates" | "trace"> {
  readonly workers: Workers
  /** The first seed. */
  readonly from: number
}

/** A job that has begun. */
interface Run {
  readonly job: Job
  readonly resume: ReturnType<Workers>
  latest?: Answer
}

/** The violation in an answer, in a few lines. */
const violationIn = (answer: Answer): string | undefined => {
  if (answer._tag === "Paused") return answer.violated && `"${answer.violated}" is violated`
  if (answer._tag === "Tested") return answer.failure
  return answer.verdict === "violated" ? answer.outline.split("\n", 1)[0] : undefined
}

const hasEnded = (answer: Answer | undefined): answer is Exclude<Answer, { readonly _tag: "Paused" }> =>
  answer !== undefined && answer._tag !== "Paused"

/** Names a violation at once. If its worker has only paused, it has yet to shrink it. */
const found = Effect.fnUntraced(function* ({ job, resume }: Run, first: Answer, options: Options) {
  const { protocol, search, world } = job
  const flags = search === "conformance" ? ["check", "--protocol", protocol, "--only", search] : flagsOf(job)
  const again = Finding.shell([...Self.typed(), ...flags])
  const notice = `${protocol}, ${world ? `${world} (${search})` : search}, failed:\n  ${violationIn(first)}`
  yield* printNotice(`${notice}\nAgain:   ${again}`)
  const report = Effect.fnUntraced(function* () {
    const last = hasEnded(first) ? first : yield* Effect.repeat(resume, { until: hasEnded })
    const lines = last._tag === "Tested" ? [notice] : [options.showsStates ? last.words : last.outline, ...last.notes]
    const data = { ...job, what: violationIn(last), again, ...last._tag === "Explored" && { report: last.data } }
    const finding = { words: [...lines, `Again:   ${again}`].join("\n"), data }
    const file = Option.getOrElse(options.trace, () => `${protocol}-${world ?? search}.trace.json`)
    return last.trace === undefined ? finding : yield* traced(finding, file, write(file, last.trace))
  })
  return yield* new Found({ report, hasStates: search !== "conformance" })
})

/** Jobs that take turns. Only a few are open at once, because each holds its tables in a process. */
class Jobs {
  readonly #runs: Array<Run> = []
  readonly #paused: Array<Run> = []
  readonly #reached = new Map<string, number>()
  readonly #waiting: Iterator<Job, undefined>
  readonly #options: Options

  constructor(jobs: Iterable<Job>, options: Options) {
    this.#waiting = jobs[Symbol.iterator]()
    this.#options = options
  }

  /** The latest answers about a world, about a protocol, or about all. */
  answers(protocol?: string, world?: string): ReadonlyArray<Answer> {
    return this.#runs
      .filter(({ job }) => job.protocol === (protocol ?? job.protocol) && job.world === (world ?? job.world))
      .flatMap(({ latest }) => latest === undefined ? [] : [latest])
  }

  readonly next: Search["next"] = () => {
    const run = this.#open() ?? this.#paused.shift()
    return run && Effect.flatMap(run.resume, (answer) => {
      run.latest = answer
      if (violationIn(answer) !== undefined) return found(run, answer, this.#options)
      if (!hasEnded(answer)) this.#paused.push(run)
      const { protocol, world } = run.job
      this.#reached.set(`${protocol} ${world}`, abstractStatesIn(this.answers(protocol, world)))
      return Effect.succeed(Number.sumAll(this.#reached.values()))
    })
  }

  #open(): Run | undefined {
    const isFull = this.#runs.filter(({ latest }) => !hasEnded(latest)).length >= Math.max(3, maxWorkers())
    const job = isFull ? undefined : this.#waiting.next().value
    const run = job && { job, resume: this.#options.workers(job) }
    if (run !== undefined) this.#runs.push(run)
    return run
  }
}

const statesIn = (answers: ReadonlyArray<Answer>): number => Number.sumAll(answers.map(({ states }) => states))

/** Searches with different seeds reach much the same abstract states, so only the best one counts. */
const abstractStatesIn = (answers: ReadonlyArray<Answer>): number =>
  Math.max(0, ...answers.map(({ abstractStates = 0 }) => abstractStates))

function* linesOfWorld(one: Selected, answers: ReadonlyArray<Answer>): Generator<Line> {
  const [[answer], title] = [answers, titleOf(one)]
  if (answer?._tag !== "Explored" || answer.verdict !== "holds") {
    const why = answer?._tag === "Explored" ? answer.verdict : "out of time"
    return yield ["unfinished", `${title}: ${why}, with ${counted(statesIn(answers), "state")}`]
  }
  const limit = one.world.untilReached ? " (in some run)" : answer.readsClocks ? " (at the times that were tried)" : ""
  yield ["proven", `${title}${limit}: ${one.world.about}`]
  for (const warning of answer.warnings) yield ["notJudged", `${title}: ${warning}`]
}

export const exhaustive = (worlds: ReadonlyArray<Selected>, options: Options): Search => {
  const jobs = new Jobs(worlds.map((one) => jobOf(one, { search: "exhaustive", nodes: options.nodes })), options)
  return {
    next: jobs.next,
    progress: () => `${jobs.answers().filter(hasEnded).length} of ${counted(worlds.length, "world")}`,
    *verdict() {
      for (const [protocol, own] of Map.groupBy(worlds, ({ protocol }) => protocol)) {
        const answersOn = ({ world }: Selected) => jobs.answers(protocol, world.name)
        const holds = (answer: Answer) => answer._tag === "Explored" && answer.verdict === "holds"
        const properties = own.filter((one) => answersOn(one).some(holds)).flatMap(({ world }) => world.properties)
        const names = new Set(properties.filter(({ _tag }) => _tag !== "Sometimes").map(({ name }) => name))
        if (names.size > 0) yield ["proven", `${protocol}, wherever they apply: ${[...names].join("; ")}`]
        for (const one of own) yield* linesOfWorld(one, answersOn(one))
        const unsent = unsentIn(jobs.answers(protocol).filter((answer) => answer._tag === "Explored"))
        if (unsent.length > 0) {
          yield ["notJudged", `${protocol}: in the small worlds, no role sent ${unsent.join(", ")}`]
        }
      }
    },
  }
}

export const conformance = (protocols: ReadonlyArray<AnyProtocol>, options: Options): Search => {
  const jobs = new Jobs(protocols.map(({ name }) => ({ search: "conformance", protocol: name })), options)
  return {
    next: jobs.next,
    progress: () => counted(statesIn(jobs.answers()), "test"),
    *verdict() {
      for (const { name } of protocols) {
        const tests = `${name}: ${counted(statesIn(jobs.answers(name)), "conformance test")} in memory`
        yield jobs.answers(name).some(hasEnded) ? ["searched", tests] : ["unfinished", `${tests}, and then out of time`]
      }
    },
  }
}

/** Searches each world with one seed after the other. There must be a world. */
export const guided = (worlds: ReadonlyArray<Selected>, options: Options): Search => {
  const withSeed = (seed: number) => worlds.map((one) => jobOf(one, { search: "guided", nodes: options.nodes, seed }))
  const jobs = new Jobs(Iterable.flatMap(Iterable.range(options.from), withSeed), options)
  return {
    next: jobs.next,
    progress: () => counted(statesIn(jobs.answers()), "guided step"),
    *verdict() {
      for (const one of worlds) {
        const answers = jobs.answers(one.protocol, one.world.name)
        const [steps, states] = [statesIn(answers), counted(abstractStatesIn(answers), "abstract state")]
        yield [steps > 0 ? "searched" : "unfinished", `${titleOf(one)}: ${counted(steps, "guided step")} (${states})`]
      }
    },
  }
}
