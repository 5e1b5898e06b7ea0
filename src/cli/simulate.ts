/**
 * Tests protocols and services in simulated days with faults.
 *
 * @module
 */
import { availableParallelism } from "node:os"
import { Effect, Option, Schema, Stdio, Struct } from "effect"
import { counted } from "../internal/counted.ts"
import { invariant } from "../internal/invariant.ts"
import * as Claims from "../protocols/Claims.ts"
import * as Application from "../serve/Application.ts"
import { dayOf } from "../testing/campaign/Guide.ts"
import {
  Campaign,
  Coverage,
  Finding,
  Plan,
  shrink,
  Verdict,
  withLiars,
  withNodeCount,
  WorkerPool,
} from "../testing/campaign/mod.ts"
import { withoutStates } from "../testing/campaign/services/audit/Failure.ts"
import type { Subject } from "../testing/campaign/Subject.ts"
import { withReason } from "../testing/campaign/unjudged.ts"
import { endOf, isIdle, Schedule } from "../testing/faults/Schedule.ts"
import { Extensions } from "./Extensions.ts"
import { print, printNotice, type ProgressReporter, progressReporter, showProgress } from "./output.ts"
import { write } from "./pipes.ts"
import { isSandboxed, undisturbed, withSandbox, workers } from "./sandbox.ts"
import * as Self from "./self.ts"
import { isOwnService, named, type Names, problemWithInvariants, Subjects, withService } from "./subjects.ts"

/** How long to search for the smallest schedule. A day may take many seconds, and the search tries some hundreds. */
export const maxShrinkMs = 180_000

/** What to simulate, and for how long. */
export interface Options extends Names {
  /** The number of nodes, instead of the one that each seed draws. */
  readonly nodes: Option.Option<number>
  /** The number of nodes that lie, whatever the subject tolerates. */
  readonly liars: Option.Option<number>
  /** How far clocks differ at most, instead of what the protocol claims. */
  readonly skewMs?: number | undefined
  /** How long faults strike on each day, in virtual milliseconds. */
  readonly durationMs: number
  /** Where to write the trace of a day. */
  readonly trace: Option.Option<string>
}

export interface CampaignOptions extends Options, Omit<Campaign.Options, "subjects" | "seeds"> {
  /** The number of days of each subject. Default: all scenarios of a subject that has them, and otherwise 100. */
  readonly seeds: Option.Option<number>
}

export interface DayOptions extends Options {
  readonly seed: number
  /** Whether this is the small day of that seed. */
  readonly small?: boolean
  /** The faults, instead of those that the seed draws. */
  readonly schedule: Option.Option<Schedule>
}

/** Reads the value of `--schedule`. */
export const decodeSchedule = Schema.decodeEffect(Schema.fromJsonString(Schedule))

/** Flags or options that exclude each other. */
export class Contradiction extends Schema.TaggedError<Contradiction>()("Contradiction", { problem: Schema.String }) {
  override get message(): string {
    return this.problem
  }
}

/** Fails if a flag would have no effect with `--seed`, or without it. */
export const checkTogether = (
  { schedule, seed, small }: Pick<DayOptions, "schedule" | "small"> & { readonly seed: Option.Option<number> },
  ofCampaigns: { readonly [flag: string]: boolean },
): Effect.Effect<void, Contradiction> => {
  const idle = Object.keys(ofCampaigns).filter((flag) => ofCampaigns[flag])
  if (Option.isNone(seed) && (small || Option.isSome(schedule))) {
    return new Contradiction({ problem: `${small ? "--small" : "--schedule"} is for a single day: add its --seed` })
  }
  return Option.isNone(seed) || idle.length === 0
    ? Effect.void
    : new Contradiction({ problem: `--seed repeats a single day: remove ${idle.join(", ")}` })
}

const skewed = (subject: Subject, { skewMs }: Options): Effect.Effect<Subject, Contradiction> => {
  if (skewMs === undefined) return Effect.succeed(subject)
  const problem = Claims.problemWithSkew(subject.claims ?? subject.protocol)
  return problem === undefined
    ? Effect.succeed({ ...subject, skewMs })
    : new Contradiction({ problem: `cannot simulate ${subject.name}: ${problem}` })
}

/** The subjects that the flags name, with the sizes that they fix. */
export const chosen = Effect.fnUntraced(function* (options: Options, isMeant = (_: Subject): boolean => true) {
  const { liars, nodes, trace } = options
  const program = yield* Extensions
  const problem = problemWithInvariants(program) ?? Application.problemWith(program)
  if (problem !== undefined) return yield* new Contradiction({ problem })
  const subjects = yield* Effect.forEach(
    (yield* named(options)).filter((one) => isMeant(one)),
    (one) => skewed(one, options),
  )
  const scripted = subjects.find(({ scenarios }) => scenarios !== undefined)
  if (scripted !== undefined && options.durationMs !== Plan.usualDurationMs) {
    return yield* new Contradiction({
      problem: `the scenarios of ${scripted.name} have a fixed length: remove --duration`,
    })
  }
  if (Option.isSome(trace) && subjects.length > 1) {
    const problem = `--trace writes a single file, but there are ${subjects.length} protocols and services: ` +
      "choose one with --protocol or --service"
    return yield* new Contradiction({ problem })
  }
  const sized = Option.isNone(nodes)
    ? subjects
    : yield* Effect.forEach(subjects, (one) => withNodeCount(one, nodes.value))
  return Option.isNone(liars) ? sized : yield* Effect.forEach(sized, (one) => withLiars(one, liars.value))
})

const seedsOf = Effect.fnUntraced(
  function* ({ from, seeds, withinMs }: CampaignOptions, [first]: ReadonlyArray<Subject>) {
    if (Option.isSome(seeds)) return seeds.value
    if (first?.scenarios === undefined) return withinMs === Infinity ? 100 : Infinity
    const { setup } = yield* Plan.plan(first, from)
    return first.scenarios(setup.nodes, first.liarCount).count
  },
)

/** Simulates one day, and writes its trace if there is a file for it. */
const simulateDay = Effect.fnUntraced(function* (plan: Plan.Plan, file?: string) {
  const { durationMs, schedule, seed, small = false, subject } = plan
  const task = { ...dayOf(subject, seed, durationMs), small, schedule, traces: file !== undefined }
  const pool = yield* withSandbox(WorkerPool.alone([subject]), [subject])
  const { trace, ...verdict } = yield* pool.live(task)
  if (file === undefined) return verdict
  invariant(trace !== undefined, "a worker has left out the trace")
  return yield* Effect.as(write(file, trace), verdict)
}, Effect.scoped)

/** The command that draws a trace. */
const picture = (file: string) => Finding.shell([...Self.typed(), "trace", file])

/** Writes the trace of a finding, and adds it to the report. The finding counts even if that fails. */
export const traced = <R>(
  { data, words }: { readonly words: string; readonly data: object },
  file: string,
  writeTrace: Effect.Effect<unknown, Error, R>,
) =>
  Effect.match(writeTrace, {
    onSuccess: () => ({ words: `${words}\nPicture: ${picture(file)}`, data: { ...data, trace: file } }),
    onFailure: ({ message }) => ({ words: `${words}\nNo trace: ${message}`, data }),
  })

const simulated = (ms: number): string => {
  const inUnits = ms < 120_000
    ? `${Math.round(ms / 1000)} s`
    : ms < 7_200_000
    ? `${Math.round(ms / 60_000)} min`
    : `${(ms / 3_600_000).toFixed(1)} h`
  return `${inUnits} of simulated time`
}

const progressInWords = ({ days, elapsedMs, failures, simulatedMs }: Campaign.Progress): string =>
  `${counted(days, "day")}, ${simulated(simulatedMs)}, ${(days / elapsedMs * 1000).toFixed(1)} days per second` +
  (failures.length === 0 ? "" : `, ${failures.length} failed`)

const failureOf = (failed: Verdict.Verdict): string => {
  if (Verdict.isOnlyCostly(failed)) return "exceeded a bound on cost"
  return failed.beyondClaim === undefined ? "failed" : "failed with clocks beyond the claim"
}

const outcomeOf = (failed: Verdict.Verdict): string =>
  `${Verdict.isOnlyCostly(failed) ? "was safe, but " : ""}${failureOf(failed)}`

/** Names the days that failed, by the way in which they did. */
const summaryOf = (failures: ReadonlyArray<Verdict.Verdict>): string =>
  Array.from(Map.groupBy(failures, failureOf), ([failure, days]) => {
    const seeds = days.map(({ seed, small, subject }) => `${subject} ${small ? "small " : ""}${seed}`)
    return `${days.length} ${failure} (${[...new Set(seeds)].join(", ")})`
  }).join("; ") || "all passed"

/** A campaign's options, with the subjects that they name. */
export interface Chosen extends Options, Pick<Campaign.Options, "subjects"> {
  /** Whether reports have whole states and settings. */
  readonly showsStates: boolean
}

/** Names a failed day and the command that repeats it at once, because its full report may be minutes away. */
export const announce = Effect.fnUntraced(function* (failed: Verdict.Verdict, options: Chosen) {
  const { durationMs, liars, showsStates, subjects } = options
  const subject = yield* WorkerPool.find(subjects, failed.subject)
  const isSeedEnough = !failed.varied && durationMs === Plan.usualDurationMs && Option.isNone(liars) &&
    subject.skewMs === undefined
  const again = Finding.command(Self.typed(), subject, isSeedEnough ? Struct.omit(failed, ["schedule"]) : failed)
  const what = showsStates ? Finding.violations(failed) : Finding.violations(failed).split("\n", 1)[0]
  yield* printNotice(`${Verdict.nameOf(failed)}, ${outcomeOf(failed)}:\n${what}\nAgain:   ${again}`)
})

const reportDay =
  (options: Chosen, reportProgress: ProgressReporter) => (progress: Campaign.Progress, latest: Verdict.Verdict) =>
    Effect.andThen(
      Verdict.isPassed(latest) ? Effect.void : announce(latest, options),
      reportProgress(progressInWords(progress)),
    )

/** A day may fail only because its protocol claims more than it can do. */
const claimsOf = ({ setup: { nodes }, subject: { protocol, claims = protocol } }: Plan.Plan): ReadonlyArray<string> =>
  claims === undefined ? [] : [`claims of ${claims.name}: ${Claims.format(claims, nodes.length)}`]

const needsNoFault = ({ violations }: Verdict.Verdict): boolean =>
  violations.find(({ isCost }) => !isCost)?.needsNoFault === true

/** If calls alone cause the failure, it only tries the day without faults, which has a shorter command and a plainer trace. */
const fewestFaults = Effect.fnUntraced(
  function* (failed: Verdict.Verdict, durationMs: number, pool: WorkerPool.WorkerPool, withinMs: number) {
    if (needsNoFault(failed)) return yield* shrink(failed, durationMs, pool, { maxTrials: 1 })
    const name = Verdict.nameOf(failed)
    const reportProgress = yield* progressReporter
    const tell = (trials: number, strikes: number) =>
      reportProgress(`${name}, failed; after ${counted(trials, "more day")}, ${counted(strikes, "fault")} left`)
    yield* printNotice(
      `${name}: looking for the fewest faults that fail it, for up to ${Math.round(withinMs / 1000)} s`,
    )
    return yield* Effect.tap(shrink(failed, durationMs, pool, { told: tell, withinMs }), showProgress(""))
  },
)

/** The faults that are left of those of the failed day. */
const faultsInWords = (failed: Verdict.Verdict, verdict: Verdict.Verdict, trials: number): ReadonlyArray<string> => {
  const { schedule } = verdict
  const strikes = schedule.strikes.filter((strike) => !isIdle(strike))
  const share = `${strikes.length} of ${counted(failed.schedule.strikes.length, "fault")}`
  return [
    strikes.length === 0
      ? "The day fails even with:"
      : `${share} ${strikes.length === 1 ? "is" : "are"} enough, as ${counted(trials, "more day")} showed:`,
    Finding.schedule({ ...verdict, schedule: { ...schedule, strikes } }),
    ...schedule.strikes.filter(isIdle).map(({ atMs }) =>
      `  but a short day passes: the schedule below has an idle strike that keeps it going until ${atMs} ms`
    ),
  ]
}

/** Shrinks the schedule of a failed day, writes its trace, and explains how to repeat it. */
export const report = Effect.fnUntraced(
  function* (failed: Verdict.Verdict, options: Chosen, pool: WorkerPool.WorkerPool, withinMs: number) {
    const { durationMs, showsStates, subjects, trace } = options
    const name = Verdict.nameOf(failed)
    const { trials, verdict } = yield* fewestFaults(failed, durationMs, pool, withinMs)
    const subject = yield* WorkerPool.find(subjects, failed.subject)
    const file = Option.getOrElse(trace, () => `${failed.subject}-${failed.seed}.trace.json`)
    const plan = yield* Plan.plan(subject, verdict.seed, Struct.pick(verdict, ["schedule", "small"]))
    const settings = showsStates ? [`settings: ${JSON.stringify(verdict.mix)}`] : []
    const commit = yield* Self.commit
    const again = Finding.command(Self.typed(), subject, verdict, file)
    const words = [
      `${name}, ${commit === "unknown" ? "" : `commit ${commit}, `}${outcomeOf(verdict)}:`,
      showsStates ? Finding.violations(verdict) : withoutStates(Finding.violations(verdict)),
      ...needsNoFault(verdict) ? [] : [...faultsInWords(failed, verdict, trials), ...settings, ...claimsOf(plan)],
      `Again:   ${again}`,
    ].join("\n")
    return yield* traced({ words, data: { commit, verdict, trials, again } }, file, simulateDay(plan, file))
  },
)

/** A worker for each core. */
export const poolFor = Effect.fnUntraced(function* (subjects: ReadonlyArray<Subject>) {
  const all = yield* withSandbox(yield* workers(availableParallelism()), subjects)
  const stdio = yield* Effect.context<Stdio.Stdio>()
  return WorkerPool.withDeadline(all, (notice) => Effect.provideContext(printNotice(notice), stdio))
})

/** Simulates the days of a campaign on all cores, and returns whether all of them passed. */
export const campaign = Effect.fnUntraced(function* (options: CampaignOptions) {
  const mayAddService = options.withinMs < Infinity && Option.isNone(options.seeds) && Option.isNone(options.trace)
  const subjects = yield* chosen({ ...options, ...mayAddService && (yield* withService(options)) })
  const [pool, ofReports] = [yield* poolFor(subjects), { ...options, subjects, showsStates: true }]
  const seeds = yield* seedsOf(options, subjects)
  const program = yield* Extensions
  const own = subjects.flatMap(({ name, tested }) => tested && isOwnService(tested.service.name, program) ? [name] : [])
  if (own.length > 0 && Option.isNone(options.service) && options.withinMs < Infinity) {
    yield* printNotice(`${subjects.length} subjects share the time. To give it all to yours, add --service ${own[0]}`)
  }
  const lived = Campaign.run(
    {
      ...Struct.pick(options, ["from", "withinMs", "durationMs", "keepsGoing"]),
      subjects,
      seeds,
      isGuided: seeds === Infinity,
    },
    pool,
    reportDay(ofReports, yield* progressReporter),
  )
  const { coverage, days, elapsedMs, failures, simulatedMs } = yield* Effect.ensuring(lived, showProgress(""))
  // Report one failure per subject, because most others have the same cause.
  const worstFirst = failures.toSorted((a, b) => Number(Verdict.isOnlyCostly(a)) - Number(Verdict.isOnlyCostly(b)))
  const firsts = [...new Map(worstFirst.toReversed().map((failed) => [failed.subject, failed])).values()]
  const reports = yield* Effect.forEach(firsts, (failed) => report(failed, ofReports, pool, maxShrinkMs))
  const unjudged = failures.length > 0 ? [] : [...new Set(coverage.flatMap(Coverage.unjudged))]
  yield* print(
    { days, simulatedMs, elapsedMs, coverage, failures, reports: reports.map(({ data }) => data) },
    [
      ...coverage.map((one) => own.includes(one.subject) ? Coverage.formatForService(one) : Coverage.format(one)),
      ...failures.length > 0
        ? []
        : ["Simulated days can miss a bug. To run every search that applies, use synod check."],
      `${counted(days, "day")}, ${simulated(simulatedMs)}, in ${(elapsedMs / 1000).toFixed(1)} s: ` +
      summaryOf(failures),
      ...unjudged.length === 0 ? [] : ["That says nothing about the following, which no day has judged:"],
      ...unjudged.map((what) => `  ${withReason(what)}`),
      ...reports.map(({ words }) => `\n${words}`),
    ].join("\n"),
  )
  return failures.length === 0
}, Effect.scoped)

/** A day with few faults is short, and may pass for that reason alone. */
const lengthOf = (schedule: Schedule): string =>
  `  The schedule ends at ${endOf(schedule)} ms, and the day winds down from there, whatever --duration says`

const wordsOf = (verdict: Verdict.Verdict, picture: Option.Option<string>, isGiven: boolean): string => {
  const { digest, recoveryMs, restartMs, schedule, simulatedMs } = verdict
  const hasPassed = Verdict.isPassed(verdict)
  return [
    `${Verdict.nameOf(verdict)}, ${counted(schedule.strikes.filter((strike) => !isIdle(strike)).length, "fault")}: ${
      hasPassed ? "passed" : `${outcomeOf(verdict)}:`
    }`,
    ...(hasPassed ? [] : [Finding.violations(verdict)]),
    `  ${Math.round(simulatedMs / 1000)} s simulated, digest ${digest >>> 0}; ` +
    `recovered in ${recoveryMs} ms, and in ${restartMs} ms after a restart of all nodes`,
    ...verdict.judged === undefined ? [] : Verdict.formatJudged(verdict.judged),
    ...isGiven && hasPassed ? [lengthOf(schedule)] : [],
    ...Option.match(picture, { onNone: () => [], onSome: (command) => [`Picture: ${command}`] }),
  ].join("\n")
}

/** Simulates one day of each subject, with a trace on request. Returns whether all of them passed. */
export const day = Effect.fnUntraced(function* (options: DayOptions) {
  const { durationMs, schedule, seed, small = false, trace } = options
  const given = { durationMs, small, ...Option.isSome(schedule) && { schedule: schedule.value } }
  if (Option.isSome(schedule) && options.skewMs !== undefined) {
    return yield* new Contradiction({ problem: "a schedule has its own maxSkewMs: remove --skew" })
  }
  let hasPassed = true
  for (const subject of yield* chosen(options)) {
    const plan = yield* Plan.plan(subject, seed, given)
    const verdict = yield* simulateDay(plan, Option.getOrUndefined(trace))
    hasPassed &&= Verdict.isPassed(verdict)
    yield* print(
      verdict,
      wordsOf(verdict, Option.map(trace, picture), Option.isSome(schedule)) +
        (Verdict.isPassed(verdict) ? "" : claimsOf(plan).map((line) => `\n${line}`).join("")),
    )
  }
  return hasPassed
})

/** Simulates the days that another process asks for. */
export const worker = Effect.gen(function* () {
  const { stdin } = yield* Stdio.Stdio
  const serve = WorkerPool.serve(yield* Subjects, stdin)
  yield* isSandboxed() ? undisturbed(serve) : serve
})
