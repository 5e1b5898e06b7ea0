/**
 * The search of a program's actors as a search of `check`. It runs in one worker, which under Deno is a sandbox.
 *
 * @module
 */
import { basename } from "node:path"
import process from "node:process"
import { Effect, Option, type Scope } from "effect"
import { counted } from "../../internal/counted.ts"
import * as Process from "../../internal/Process.ts"
import { hasActors } from "../../serve/services.ts"
import { Finding as Commands, type Subject } from "../../testing/campaign/mod.ts"
import type { Finding } from "../../testing/stories/Finding.ts"
import { problemWithProgram } from "../../testing/stories/Program.ts"
import { Extensions } from "../Extensions.ts"
import { printNotice } from "../output.ts"
import { write } from "../pipes.ts"
import { denied } from "../sandbox.ts"
import * as Self from "../self.ts"
import { type Chosen, Contradiction, traced } from "../simulate.ts"
import { type ActorsJob, Searched, Told } from "./actorsWorker.ts"
import { Found, type Search } from "./Search.ts"

export interface Options extends Pick<Chosen, "showsStates" | "trace"> {
  readonly from: number
}

/** Most bugs show within these turns, and then no simulated day needs to start. */
const turnsAlone = 5

const mark = '"_tag":'

const start = (flags: ReadonlyArray<string>) => {
  const { args, command } = Self.command()
  const worker = Process.start({ command, args: [...args.toSpliced(-1, 0, ...flags), Self.jobsName] })
  return Effect.acquireRelease(worker, ({ kill }) => Effect.ignore(kill))
}

const takeTurn = (worker: Process.Process, job: ActorsJob) =>
  Effect.andThen(worker.say(job), worker.hear(Searched, mark))

/** Starts a worker, and lets it take its first turn. A program may need more than the sandbox allows just to load. */
const begin = (job: ActorsJob) => {
  const within = (flags: ReadonlyArray<string>) =>
    Effect.flatMap(start(flags), (worker) => Effect.map(takeTurn(worker, job), (first) => [worker, first] as const))
  if (process.versions.deno === undefined) return within([])
  return Effect.catchTag(within(denied.map((name) => `--deny-${name}`)), "ProcessFailed", () => within([]))
}

const indented = (lines: ReadonlyArray<string>): ReadonlyArray<string> => lines.map((line) => line && `  ${line}`)

const inWords = (finding: Finding, { showsStates }: Options): ReadonlyArray<string> => {
  const program = basename(Self.program())
  const imports = finding.imports.join(", ")
  return [
    finding.what,
    ...indented(finding.story),
    ...showsStates ? ["The actors then hold:", ...indented(finding.states)] : [],
    ...finding.notes,
    "",
    `This test fails until the bug is fixed. Put it beside ${program}, which must export ${imports}:`,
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
    const { imports: _, trace, ...data } = finding
    const words = [...inWords(finding, options), `Again:   ${again}`].join("\n")
    const file = Option.getOrElse(options.trace, () => "actors.trace.json")
    return yield* traced({ words, data: { search: "actors", ...data, again } }, file, write(file, trace))
  })
  return yield* new Found({ report })
})

/** The search, if one of the subjects is a type of actor of this program. It then runs all of them. */
export const actors = Effect.fnUntraced(function* (subjects: ReadonlyArray<Subject>, options: Options) {
  const program = yield* Extensions
  const problem = problemWithProgram(program)
  if (problem !== undefined) return yield* new Contradiction({ problem })
  const tested = program.services.filter(({ name }) => subjects.some(({ tested }) => tested?.service.name === name))
  if (!hasActors(tested)) return []
  const context = yield* Effect.context<Process.Spawner | Scope.Scope>()
  const job = { search: "actors", seed: options.from } as const
  let worker: Process.Process | undefined
  let latest: Searched | undefined
  let isBusy = false
  const turn = Effect.gen(function* () {
    const [own, report] = worker === undefined
      ? yield* Effect.provideContext(begin(job), context)
      : [worker, yield* takeTurn(worker, job)] as const
    worker = own
    latest = report
    if (report.problem !== undefined) return yield* found(own, report.problem, options)
    isBusy = false
    return report.reached
  })
  const search: Search = {
    turnsAlone,
    next() {
      if (isBusy) return undefined
      isBusy = true
      return turn
    },
    progress: () => `${counted(latest?.steps ?? 0, "step")} of actors`,
    verdict: () => latest?.verdict ?? [["unfinished", "actors: the search has not reported a step"]],
  }
  return [search]
})
