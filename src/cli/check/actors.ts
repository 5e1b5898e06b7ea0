/**
 * The search of a program's actors as a search of `check`. It runs in one worker, which under Deno is a sandbox.
 *
 * @module
 */
import { basename } from "node:path"
import process from "node:process"
import { type Context, Effect, Option, Schema, type Scope, Struct } from "effect"
import { counted } from "../../internal/counted.ts"
import * as Process from "../../internal/Process.ts"
import { hasActors } from "../../serve/services.ts"
import { Finding as Commands, type Subject } from "../../testing/campaign/mod.ts"
import type { Finding } from "../../testing/stories/Finding.ts"
import { jobsOf, problemWithProgram, type Program } from "../../testing/stories/Program.ts"
import { Extensions } from "../Extensions.ts"
import { printNotice } from "../output.ts"
import { write } from "../pipes.ts"
import { sandboxFlags } from "../sandbox.ts"
import * as Self from "../self.ts"
import { type Chosen, Contradiction, traced } from "../simulate.ts"
import { type ActorsJob, maxTurnMs, Searched, Stuck, Told } from "./actorsWorker.ts"
import { Found, type Line, type Search, type Work } from "./Search.ts"

export interface Options extends Pick<Chosen, "showsStates" | "trace"> {
  readonly from: number
}

/** Most bugs show within these turns, and then no simulated day needs to start. */
const turnsAlone = 5

const mark = '"_tag":'

/** A worker reports a turn that is stuck, unless a job's code blocks it between turns. It also needs time to start. */
const maxSilenceMs = 2 * maxTurnMs

const Report = Schema.Union([Searched, Stuck])

/** How a worker runs. */
interface Mode {
  readonly flags: ReadonlyArray<string>
  readonly followsJobs: boolean
}

const plain: Mode = { flags: [], followsJobs: false }

/** The modes to try in turn. A job's code may end or block its worker, and a program may need more than a sandbox just to load. */
const modesOf = (program: Program): ReadonlyArray<Mode> => {
  if (process.versions.deno === undefined) return [plain]
  const hasOwnCode = jobsOf(program).size > (program.standIns ?? []).length
  const following = hasOwnCode ? [{ flags: sandboxFlags, followsJobs: true }] : []
  return [...following, { flags: sandboxFlags, followsJobs: false }, plain]
}

const start = ({ flags }: Mode) => {
  const { args, command } = Self.command()
  const worker = Process.start({ command, args: [...args.toSpliced(-1, 0, ...flags), Self.jobsName] })
  return Effect.acquireRelease(worker, ({ kill }) => Effect.ignore(kill))
}

const indented = (lines: ReadonlyArray<string>): ReadonlyArray<string> => lines.map((line) => line && `  ${line}`)

const inWords = (finding: Finding, { showsStates }: Options): ReadonlyArray<string> => {
  const program = basename(Self.program())
  const imports = finding.imports.join(", ")
  const needed = finding.neededStandIns.join(", ")
  const lack = `It runs no job's own code, so pass it standIns for ${needed} first.`
  return [
    finding.what,
    ...indented(finding.story),
    ...showsStates ? ["The actors then hold:", ...indented(finding.states)] : [],
    ...finding.notes,
    "",
    `This test fails until the bug is fixed. Put it beside ${program}, which must export ${imports}:`,
    ...needed === "" ? [] : [lack],
    "",
    ...indented(finding.test.split("\n")),
    "",
  ]
}

/** Names a problem at once. The worker has yet to shrink it. */
const found = Effect.fnUntraced(function* (worker: Process.Process, problem: string, options: Options) {
  const again = Commands.shell([...Self.typed(), "check", "--only", "actors", "--from", String(options.from)])
  yield* printNotice(`actors failed:\n  ${problem.split("\n", 1)[0]}\nAgain:   ${again}`)
  const report = Effect.fnUntraced(function* () {
    const { finding } = yield* Effect.andThen(worker.say({}), worker.hear(Told, mark))
    const data = Struct.omit(finding, ["imports", "trace"])
    const words = [...inWords(finding, options), `Again:   ${again}`].join("\n")
    const file = Option.getOrElse(options.trace, () => "actors.trace.json")
    return yield* traced({ words, data: { search: "actors", ...data, again } }, file, write(file, finding.trace))
  })
  return yield* new Found({ report })
})

/** The search in one worker after another, until one lasts. */
class ActorsSearch implements Search {
  readonly turnsAlone = turnsAlone
  readonly #options: Options
  readonly #context: Context.Context<Process.Spawner | Scope.Scope>
  /** The present mode, and those that are left. */
  #modes: ReadonlyArray<Mode>
  #worker: Process.Process | undefined
  #latest: Searched | undefined
  #isBusy = false
  readonly #gaps: Array<Line> = []

  constructor(modes: ReadonlyArray<Mode>, options: Options, context: Context.Context<Process.Spawner | Scope.Scope>) {
    this.#modes = modes
    this.#options = options
    this.#context = context
  }

  /** The jobs whose own code has made calls, or given a result that says something. */
  get followedJobs(): ReadonlyArray<string> {
    return this.#latest?.followedJobs ?? []
  }

  next(): Work<number> | undefined {
    const [mode] = this.#modes
    if (this.#isBusy || mode === undefined) return undefined
    this.#isBusy = true
    return this.#turn(mode).pipe(
      Effect.timeout(maxSilenceMs),
      Effect.catchTags({
        ProcessFailed: (failure) => this.#afterCrash(mode, failure),
        TimeoutError: () => this.#afterStall(mode),
      }),
      Effect.map(() => {
        this.#isBusy = false
        return this.#latest?.reached ?? 0
      }),
    )
  }

  progress(): string {
    return `${counted(this.#latest?.steps ?? 0, "step")} of actors`
  }

  verdict(): ReadonlyArray<Line> {
    const silent: ReadonlyArray<Line> = this.#modes.length > 0
      ? [["unfinished", "actors: the search has not reported a step"]]
      : []
    return [...this.#latest?.verdict ?? silent, ...this.#gaps]
  }

  #turn(mode: Mode) {
    return Effect.gen({ self: this }, function* () {
      const worker = this.#worker ??= yield* Effect.provideContext(start(mode), this.#context)
      const job: ActorsJob = { search: "actors", seed: this.#options.from, followsJobs: mode.followsJobs }
      const report = yield* Effect.andThen(worker.say(job), worker.hear(Report, mark))
      if (report._tag === "Stuck") return yield* this.#afterStall(mode, report.handler)
      // A scenario that cannot be played shows in the first turn, and its author should not wait for the verdict.
      const obstacles = this.#latest === undefined ? report.verdict.filter(([section]) => section === "unfinished") : []
      for (const [, text] of obstacles) yield* printNotice(`Not finished: ${text}`)
      this.#latest = report
      if (report.problem !== undefined) return yield* found(worker, report.problem, this.#options)
    })
  }

  /** Only a program that cannot begin in a sandbox leaves it. */
  #afterCrash(mode: Mode, failure: Process.ProcessFailed): Effect.Effect<void, Process.ProcessFailed> {
    if (!mode.followsJobs && (mode === plain || this.#latest !== undefined)) return Effect.fail(failure)
    if (mode.followsJobs) {
      this.#gaps.push(["notJudged", "actors: the code of jobs, because its sandbox has failed; give them stand-ins"])
    }
    return this.#goOn(this.#modes.slice(1))
  }

  #afterStall({ followsJobs }: Mode, handler?: string): Effect.Effect<void> {
    const stall = `${handler ?? "a step"} had not ended after ${maxTurnMs / 1000} s`
    if (followsJobs && handler === undefined) {
      this.#gaps.push(["notJudged", `actors: the code of jobs, because ${stall}; give them stand-ins`])
      return this.#goOn(this.#modes.slice(1))
    }
    this.#gaps.push(["unfinished", `actors: ${stall}; look for an endless loop`])
    return this.#goOn([])
  }

  #goOn(modes: ReadonlyArray<Mode>): Effect.Effect<void> {
    const worker = this.#worker
    this.#modes = modes
    this.#worker = undefined
    if (modes.length > 0) this.#latest = undefined
    return worker === undefined ? Effect.void : Effect.ignore(worker.kill)
  }
}

/** The search, if one of the subjects is a type of actor of this program. It then runs all of them. */
export const actors = Effect.fnUntraced(function* (subjects: ReadonlyArray<Subject>, options: Options) {
  const program = yield* Extensions
  const problem = problemWithProgram(program)
  if (problem !== undefined) return yield* new Contradiction({ problem })
  const tested = program.services.filter(({ name }) => subjects.some(({ tested }) => tested?.service.name === name))
  if (!hasActors(tested)) return []
  const search = new ActorsSearch(
    modesOf(program),
    options,
    yield* Effect.context<Process.Spawner | Scope.Scope>(),
  )
  return [search]
})
