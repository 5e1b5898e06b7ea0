/**
 * Checks protocols and services with every search that applies to them, and gives one verdict.
 *
 * @module
 */
import { availableParallelism } from "node:os"
import { Duration, Effect, Option, Record } from "effect"
import { toleratesByzantine } from "../../protocols/Claims.ts"
import { Plan, type Subject } from "../../testing/campaign/mod.ts"
import { select } from "../explore.ts"
import { Extensions } from "../Extensions.ts"
import { print, progressReporter, showProgress } from "../output.ts"
import { Protocols } from "../protocols.ts"
import { type Chosen, chosen, Contradiction, maxShrinkMs } from "../simulate.ts"
import { isOwnService, withService } from "../subjects.ts"
import { actors } from "./actors.ts"
import { days } from "./days.ts"
import { type Job, workers } from "./Job.ts"
import { Found, type Line, type Search, share } from "./Search.ts"
import * as Worlds from "./worlds.ts"

export { worker } from "./worker.ts"

export interface Options extends Pick<Chosen, "nodes" | "protocol" | "service" | "showsStates" | "trace"> {
  readonly only: "actors" | Job["search"] | "days" | undefined
  /** The first seed. */
  readonly from: number
  readonly withinMs: number
}

/** The longest head start of the searches that have an end, and the time to shrink a finding of the last moment. */
const [maxHeadStartMs, minShrinkMs] = [10_000, 10_000]

const ofDays = { liars: Option.none(), durationMs: Plan.usualDurationMs }

/** The subjects that the flags name, or else the program's own. */
const subjectsOf = Effect.fnUntraced(function* (options: Options) {
  const program = yield* Extensions
  const { protocols = [], subjects: listed } = program
  const isMeant = ({ name, tested }: Subject) =>
    Option.isSome(options.protocol) || Option.isSome(options.service) ||
    [...protocols, ...listed].some((own) => own.name === name) ||
    (tested !== undefined && isOwnService(tested.service.name, program))
  const names = yield* withService(options)
  const subjects = yield* chosen({ ...options, ...ofDays, ...names, trace: Option.none() }, isMeant)
  if (subjects.length === 0) {
    return yield* new Contradiction({ problem: "say what to check, as in --protocol raft or --service key-value" })
  }
  for (const { name } of subjects.filter(({ scenarios }) => scenarios !== undefined)) {
    return yield* new Contradiction({ problem: `${name} is a list of scenarios: run simulate --protocol ${name}` })
  }
  return subjects
})

/** The searches that apply, and the lines of the verdict that say what they leave out. */
const searchesOf = Effect.fnUntraced(function* (options: Options) {
  const [{ from, only }, nodes] = [options, Option.getOrUndefined(options.nodes)]
  const subjects = yield* subjectsOf(options)
  const names = subjects.filter(({ kind }) => kind === "protocol").map(({ name }) => name)
  const protocols = (yield* Protocols).filter(({ name }) => names.includes(name))
  const gaps: Array<Line> = only === undefined ? [] : [["notJudged", `every search but --only ${only}`]]
  const runs = (search: Options["only"]) => only === undefined || only === search
  const ofJobs = { ...options, nodes, workers: yield* workers }
  const ofWorlds = Effect.fnUntraced(function* (search: "exhaustive" | "guided") {
    const [worlds, refusals] = yield* Effect.partition(
      runs(search) ? protocols : [],
      ({ name }) => select({ search, protocol: name, nodes }),
    )
    for (const { message } of refusals) gaps.push(["unfinished", message])
    return worlds.length === 0 ? [] : [Worlds[search](worlds.flat(), ofJobs)]
  })
  const testable = protocols.filter(({ kind, sizes }) => kind !== "log" || sizes.most >= 3)
  for (const protocol of protocols) {
    const { kind, name } = protocol
    if (!testable.includes(protocol)) gaps.push(["notJudged", `${name}: conformance, which needs three nodes`])
    if (kind === "log" && toleratesByzantine(protocol)) {
      gaps.push(["notJudged", `${name}: all scenarios of Twins, which simulate --protocol ${name}-twins runs`])
    }
  }
  const tests = runs("conformance") && testable.length > 0 ? [Worlds.conformance(testable, ofJobs)] : []
  if (tests.length > 0 && nodes !== undefined) {
    gaps.push(["notJudged", "--nodes in conformance: each test has its size"])
  }
  const ofActors = runs("actors") ? yield* actors(subjects, options) : []
  const followedJobs = () => ofActors.flatMap((search) => search.followedJobs)
  const simulated = runs("days") ? [yield* days({ ...options, ...ofDays, subjects }, from, followedJobs)] : []
  const finite = [...ofActors, ...yield* ofWorlds("exhaustive"), ...tests]
  const endless = [...simulated, ...yield* ofWorlds("guided")]
  return { finite, endless, gaps }
})

const headings: Record<Line[0], string> = {
  proven: "Proven in small worlds (explore says what each leaves out):",
  searched: "Searched, which proves nothing:",
  notJudged: "Not judged:",
  unfinished: "Not finished:",
}

const printVerdict = (lines: ReadonlyArray<Line>, elapsedMs: number) => {
  const textsIn = (section: Line[0]) => lines.flatMap(([own, text]) => own === section ? [text] : [])
  const sections = Record.map(headings, (_, section) => [...new Set(textsIn(section))])
  const verdict: "passed" | "unfinished" = sections.unfinished.length > 0 ? "unfinished" : "passed"
  const words = Record.toEntries(sections)
    .flatMap(([name, texts]) => texts.length === 0 ? [] : [headings[name], ...texts.map((text) => `  ${text}`)])
  const but = verdict === "passed" ? "" : ", but the check is not finished. If time ran out, raise --minutes"
  const last = `No violation was found in ${Math.round(elapsedMs / 1000)} s${but}.`
  return Effect.as(print({ verdict, elapsedMs, ...sections }, [...words, last].join("\n")), verdict)
}

const showingProgress = Effect.fnUntraced(function* (searches: ReadonlyArray<Search>, withinMs: number) {
  const reportProgress = yield* progressReporter
  for (let second = 0;; second++) {
    const counts = searches.map((search) => search.progress()).join(", ")
    yield* reportProgress(`${second} of ${Math.ceil(withinMs / 1000)} s: ${counts}`)
    yield* Effect.sleep("1 second")
  }
}, Effect.ensuring(showProgress("")))

/** Searches until the first violation, or until the time is over. */
export const check = Effect.fnUntraced(function* (options: Options) {
  const { only, withinMs } = options
  const { endless, finite, gaps } = yield* searchesOf(options)
  const all: ReadonlyArray<Search> = [...finite, ...endless]
  if (all.length === 0 && gaps.every(([section]) => section !== "unfinished")) {
    return yield* new Contradiction({ problem: `--only ${only} does not apply to this subject: leave it out` })
  }
  const limits = { cores: availableParallelism(), headStartMs: Math.min(maxHeadStartMs, withinMs / 4), withinMs }
  const [took, violation] = yield* share(finite, endless, limits).pipe(
    Effect.map((stuck) => void gaps.push(...stuck)),
    Effect.raceFirst(Effect.as(showingProgress(all, withinMs), undefined)),
    Effect.catchIf((error) => error instanceof Found, Effect.succeed),
    Effect.timed,
  )
  const [elapsedMs, found] = [Math.round(Duration.toMillis(took)), violation ?? all.find(({ minor }) => minor)?.minor]
  if (found === undefined) return yield* printVerdict([...all.flatMap((it) => [...it.verdict()]), ...gaps], elapsedMs)
  const { data, words } = yield* found.report(Math.min(maxShrinkMs, Math.max(minShrinkMs, withinMs - elapsedMs)))
  const hint = options.showsStates || found.hasStates === false ? "" : "\nFor whole states, add --states."
  yield* print({ verdict: "violated", elapsedMs, finding: data }, `\n${words}${hint}`)
  return "violated"
}, Effect.scoped)
