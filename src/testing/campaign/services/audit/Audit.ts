/**
 * Judges a day of services. When the day is over, one fresh state machine applies its log, with the times and the seeds
 * that the log holds. Replicas and clients must have had the answers that this machine gives, and invariants must hold.
 *
 * @module
 */
import { Array, Exit } from "effect"
import type { Procedure } from "../../../../replicated/client/calls.ts"
import { accessOf, keysOf, keysOfService, propsOf } from "../../../../replicated/machine/service/annotations.ts"
import type { Answer, Batch, Call, Entry } from "../../../../replicated/machine/Batch.ts"
import type { Compiled } from "../../../../replicated/machine/service/Procedure.ts"
import type { Any } from "../../../../replicated/machine/service/Service.ts"
import { timeOf } from "../../../../replicated/machine/run/Timestamp.ts"
import { isWaiting } from "../../../../replicated/machine/transactions/Scheduler.ts"
import { nameOfJob } from "../../../../replicated/machine/transactions/Waiters.ts"
import type * as messages from "../../../../replicated/wire/messages.ts"
import type { Dice } from "../../../faults/Dice.ts"
import { drop } from "../../../faults/drop.ts"
import { localeUsedBy } from "../../../simulation/RealWorldTraps.ts"
import type { ClientOperations, Stage } from "../../Subject.ts"
import type { Judged } from "../../Verdict.ts"
import { afterDrawnResult, drawEnding, drawnResultInWords, jobOf } from "../jobs.ts"
import { type Leaf, leavesOf, mapLeaves, mayBeRefusal, RandomCaller, type Samples } from "../randomCalls.ts"
import type { Suite } from "../Suite.ts"
import { type Calls, type ClientCall, type HandlerAnswer, isSame, keyOf, mismatchesOf } from "./Calls.ts"
import {
  afterTheDay,
  callInWords,
  exitInWords,
  type Failure,
  failureInWords,
  harm,
  jobsBehind,
  partsOf,
  type Step,
  stepsAsOperations,
  unexplained,
} from "./Failure.ts"
import { type Applied, type Journal, type Read, withLate } from "./Journal.ts"
import { type LiveAnswers, liveChecksOf, LiveJudge } from "./LiveAnswers.ts"
import { checkOf, commits, dueWorkOf, type Program, Replay, requestOf, successOf, withoutSession } from "./Replay.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Tests services on one state machine, without a cluster. That is quick enough for long chains of calls, and it can skip
// the time until a deadline.

/** How many calls make a long run, which uses all procedures, and a short one. */
const [longRun, shortRun] = [500, 30]

/** How many deadlines to reach after the last call, and how far ahead one may be. */
const [maxDeadlines, horizonMs] = [100, 366 * 86_400_000]

/** When a service is next due; `undefined` if none is soon enough. */
const dueMs = (replay: Replay): number | undefined => {
  const nextMs = Math.min(replay.serviceDue, timeOf(replay.dateDue, replay))
  return nextMs < replay.nowMs + horizonMs ? Math.max(replay.nowMs, Math.ceil(nextMs)) : undefined
}

/** Goes from deadline to deadline. New batches follow the rules of `last`. */
const reachDeadlines = (replay: Replay, last: Batch): void => {
  for (let count = 0; count < maxDeadlines && replay.failure === undefined; count++) {
    const nowMs = dueMs(replay)
    if (nowMs === undefined) return
    replay.tick({ ...last, nowMs })
  }
}

/** The time after a long wait. That ends around the next deadline at the latest. */
const afterWait = (replay: Replay, dice: Dice): number => {
  const [nextMs, laterMs] = [dueMs(replay), replay.nowMs + dice.spread(1000, 7 * 86_400_000)]
  if (nextMs === undefined) return laterMs
  return Math.max(replay.nowMs, dice.oneOf(nextMs, nextMs, nextMs - 1, nextMs + 1000, Math.min(nextMs, laterMs)))
}

/** Makes random calls until one fails, and returns how many. Each run has its own pace. */
const callAtRandom = (replay: Replay, last: Batch, caller: RandomCaller, calls: number): number => {
  const { dice, results } = caller.samples
  const [waits, maxPauseMs] = [dice.oneOf(0.01, 0.03, 0.03, 0.2), dice.oneOf(2, 1000, 1000)]
  let request = 0
  while (request < calls && replay.failure === undefined) {
    const nowMs = dice.isDrawn(waits) ? afterWait(replay, dice) : replay.nowMs + dice.spread(1, maxPauseMs) - 1
    const batch = { ...last, nowMs, seed: dice.below(Number.MAX_SAFE_INTEGER) }
    const input = caller.next()
    const exit = replay.perform(batch, withoutSession(input.call, input.provided, request++))
    if (exit === undefined) throw new Error("a call has met a lock, although there are no transactions")
    caller.learn(input, exit)
    const ending = results.length > 0 && dice.isDrawn(0.3) ? drawEnding(replay, results, dice) : undefined
    if (ending !== undefined) replay.perform(batch, withoutSession(ending, undefined, request++))
  }
  return request
}

// ---------------------------------------------------------------------------------------------------------------------
// Searches for the fewest calls that cause a failure. They run on one state machine, which is far quicker than a day.

/** How many steps the search may take in all: some seconds. */
const maxSteps = 200_000

/** Without earlier calls, a call may return another id. Later calls then need the new one in place of the old. */
class Renaming {
  readonly #names = new Map<Leaf, Leaf>()
  readonly #types: ReadonlyArray<string>

  /** Only leaves of these types are renamed. */
  constructor(types: ReadonlyArray<string>) {
    this.#types = types
  }

  learn(before: messages.Exit, now: messages.Exit | undefined): void {
    if (before._tag !== "Success" || now?._tag !== "Success") return
    for (const [[old], [renamed]] of Array.zip(leavesOf(before.value), leavesOf(now.value))) {
      if (this.#types.includes(typeof old)) this.#names.set(old, renamed)
    }
  }

  /** The call stays as it is if its Schema would refuse the new names. */
  of(call: Call, replay: Replay): Call {
    const payload = mapLeaves(call.payload, (leaf) => this.#names.get(leaf) ?? leaf)
    const located = replay.find(call.service, call.procedure)
    const isValid = typeof located !== "string" && Exit.isSuccess(located.procedure.payload.decode(payload))
    return isValid ? { ...call, payload } : call
  }
}

const failureOf = (program: Program, steps: ReadonlyArray<Step>, renaming: Renaming): Failure | undefined => {
  const replay = new Replay(program)
  for (const { batch, ran } of steps.flatMap(partsOf)) {
    if (replay.failure !== undefined) break
    if (ran === undefined) replay.tick(batch)
    else renaming.learn(ran.exit, replay.perform(batch, renaming.of(ran.call, replay), ran.ordinal))
  }
  return replay.failure
}

/** A number may be an id or an amount, so there is more than one way to rename. */
const renamed = [["string"], ["string", "number"], []]

/** Shrinks a failure until no step can be left out; `undefined` if its steps do not cause it again. */
const fewestCalls = (program: Program, failure: Failure): Failure | undefined => {
  let smallest = failure
  let taken = 0
  const fails = (steps: ReadonlyArray<Step>) =>
    renamed.some((types) => {
      taken += steps.flatMap(partsOf).length
      const found = failureOf(program, steps, new Renaming(types))
      if (found?.where !== failure.where) return false
      smallest = found
      return true
    })
  if (!fails(failure.steps)) return undefined
  // A step that was needed only for its renaming is not needed in the next round.
  for (let before = Infinity; smallest.steps.length < before;) {
    before = smallest.steps.length
    const search = drop(smallest.steps, (steps) => steps)
    for (let next = search.next(); next.done !== true && taken < maxSteps;) next = search.next(fails(next.value))
  }
  return smallest
}

// ---------------------------------------------------------------------------------------------------------------------
// The audit.

/** What a day has left to judge. */
export interface Evidence {
  readonly suite: Suite
  readonly journal: Journal
  readonly calls: Calls
  readonly liveAnswers: LiveAnswers
  /** Further calls for a machine without a cluster; `undefined` if the suite has a workload. */
  readonly samples: Samples | undefined
}

const exitOf = (answer: Answer | undefined): messages.Exit | undefined =>
  answer?._tag === "Answered" ? answer.exit : undefined

const nameOf = ({ procedure, service }: Pick<Procedure, "procedure" | "service">): string => `${service}.${procedure}`

const isDenied = ({ outcome }: ClientCall): boolean =>
  typeof outcome !== "string" && outcome._tag === "Failure" && outcome.isDenial === true

const endOf = ({ began, ended = began }: ClientCall): number => ended.atMs

/** What a day should judge of a service. Every actor has procedures of Synod's own, and due work that it may never need. */
const checksOf = (definition: Any, { deadlines, name }: Compiled, counts: ReadonlyMap<string, number>): Judged => {
  const keys = keysOfService(definition)
  const hasDueWork = keys === undefined ? deadlines !== undefined : counts.has(dueWorkOf(name))
  const own = [...definition.rpcs.requests.values()].filter((rpc) => keysOf(rpc) === keys).map((rpc) => {
    const [job, success] = [jobOf(rpc), successOf(name, rpc._tag)]
    return [job === undefined ? success : `a result of the job "${job}" in ${name}.onResult`, counts.get(success) ?? 0]
  })
  return { ...Object.fromEntries(own), ...hasDueWork && { [dueWorkOf(name)]: counts.get(dueWorkOf(name)) ?? 0 } }
}

/** The audit of one day. It stops at the first failure, from which most others would follow. */
export class Audit {
  readonly #evidence: Evidence
  readonly #stage: Stage
  readonly #program: Program
  readonly #replay: Replay
  readonly #live: LiveJudge
  readonly #counts = new Map<string, number>()
  /** The calls of the log by their requests, because a client may send one several times. */
  readonly #entries = new Map<string, HandlerAnswer>()
  /** The calls that have had to wait for locks, by the names of their jobs. */
  readonly #waiting = new Map<string, Entry>()
  readonly #reads: Array<HandlerAnswer> = []
  #told: ClientOperations | undefined
  #heard = 0
  #madeAlone = 0
  /** A use of the machine's locale fails no day, since it is the same on all simulated nodes. */
  #locale: Error | undefined
  #hasFailed = false
  /** The jobs whose drawn results the failure needs. */
  #drawnJobs: ReadonlyArray<string> = []

  constructor(evidence: Evidence, stage: Stage) {
    const { journal, suite: { invariants, services } } = evidence
    this.#evidence = evidence
    this.#stage = stage
    // If no node has started, the journal has no services.
    const tested = journal.services.length === 0 ? [] : services.map(({ name }) => name)
    this.#program = { services: journal.services, tested, invariants }
    this.#replay = new Replay(this.#program, this.#counts)
    this.#live = new LiveJudge(evidence.liveAnswers, this.#replay)
  }

  /** Reports the first violation to the stage. */
  run(): void {
    this.#locale = localeUsedBy(() => {
      this.replayLog()
      if (!this.#hasFailed) this.#checkClients()
      if (!this.#hasFailed) this.#goOnAlone()
    })
  }

  /** Whether the audit has reported a violation. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** Whether the audit has reported the defect in this place. */
  hasExplained(where: string): boolean {
    const { failure } = this.#replay
    return failure?.kind === "defect" && failure.where === where
  }

  /** The first part of `run`, which needs only the log so far. */
  replayLog(): void {
    const { log, reads } = this.#evidence.journal
    for (let position = 0; position <= log.length && !this.#hasFailed; position++) {
      const applied = log[position - 1]
      if (applied !== undefined) this.#apply(applied, position)
      for (const read of reads.get(position) ?? []) this.#read(read, position)
      if (!this.#hasFailed) this.#judgeLiveAnswers(position)
    }
  }

  /** What the audit has judged, and how often. */
  get judged(): Judged {
    const { calls, samples, suite: { called, followed, invariants } } = this.#evidence
    const expected = [
      ...invariants.map(checkOf),
      ...calls.all.some(({ procedure }) => procedure.transaction !== undefined) ? [commits] : [],
    ]
    const ofServices = this.#program.services.flatMap((service) => {
      const definition = called.find(({ name }) => name === service.name)
      return definition === undefined ? [] : Object.entries(checksOf(definition, service, this.#counts))
    })
    const denied = Map.groupBy(calls.all.filter(isDenied), ({ procedure }) => nameOf(procedure))
    return {
      "an answer to a client, against the log and the handlers": this.#heard,
      ...this.#locale && { [`other locales: ${this.#locale.message}. ${harm}`]: 0 },
      ...samples && { "a further call without a cluster": this.#madeAlone },
      ...Object.fromEntries(expected.map((what) => [what, this.#counts.get(what) ?? 0])),
      ...Object.fromEntries(ofServices),
      ...Object.fromEntries(this.#drawnJobs.map((job) => [afterDrawnResult(job), 0])),
      ...liveChecksOf(followed, this.#live.counts),
      ...Object.fromEntries(this.#guarded.values().map((name) => [`an answer of ${name} after its middleware`, 0])),
      ...Object.fromEntries(
        denied.entries().map(([name, all]) => [`nothing of ${name}, because middleware denied the call`, all.length]),
      ),
    }
  }

  /** The calls, and those of them that show a violation. */
  get told(): ClientOperations {
    return this.#told ?? { operations: this.#evidence.calls.operations, wrong: [] }
  }

  #apply({ answers, atMs, batch, choices }: Applied, position: number): void {
    const evaluation = choices === undefined ? this.#replay.evaluate(batch) : this.#replay.follow(choices)
    if (this.#replay.failure !== undefined) return void this.#explain(this.#replay.failure, atMs)
    for (const [index, entry] of batch.entries.entries()) {
      if (entry._tag === "Call" && isWaiting(evaluation.answers[index])) this.#waiting.set(nameOfJob(entry), entry)
    }
    const own = withLate(evaluation)
    const late = evaluation.late.map(([job]) => this.#waiting.get(job))
    for (const [index, entry] of [...batch.entries, ...late].entries()) {
      const exit = exitOf(own[index])
      if (entry?._tag !== "Call" || exit === undefined) continue
      for (const theirs of answers) this.#compare(entry, exit, exitOf(theirs[index]), atMs)
      if (this.#entries.has(requestOf(entry))) continue
      this.#entries.set(requestOf(entry), { key: keyOf(this.#replay, entry), position, exit })
    }
  }

  #read(answered: Read, position: number): void {
    const { asked, atMs, exit } = answered
    const [{ procedure, service: { service } }, name, payload, , provided] = asked
    const read = { service: service.name, procedure: name, payload: procedure.payload.encode(payload) }
    const own = this.#replay.read(asked, withoutSession(read, provided && service.provided.encode(provided)))
    if (this.#replay.failure !== undefined) return void this.#explain(this.#replay.failure, atMs)
    this.#compare(read, own, exit, atMs)
    const key = keyOf(this.#replay, read)
    this.#reads.push({ key, position, exit: own })
    this.#live.ran(key, { ...answered, ordinal: this.#replay.ordinal })
  }

  #judgeLiveAnswers(position: number): void {
    const wrong = this.#live.judgeAt(position)
    const { failure } = this.#replay
    if (failure !== undefined) this.#explain(failure, this.#evidence.journal.nowMs)
    else if (wrong !== undefined) this.#fail(wrong.what, "safety", wrong.atMs)
  }

  #compare(call: Procedure, own: messages.Exit, theirs: messages.Exit | undefined, atMs: number): void {
    if (theirs !== undefined && isSame(own, theirs)) return
    const answer = theirs === undefined ? "nothing" : `"${exitInWords(theirs)}"`
    const alone = `run alone on the same log, the handlers answer "${exitInWords(own)}"`
    this.#fail(`a replica answered ${callInWords(call)} with ${answer}; ${alone}. ${unexplained}`, "safety", atMs)
  }

  #checkClients(): void {
    const { calls } = this.#evidence
    const guarded = this.#guarded
    const judged = calls.all.filter(({ procedure }) => !guarded.has(nameOf(procedure)))
    this.#heard += judged.filter(({ outcome }) => typeof outcome !== "string").length
    const [first] = mismatchesOf(this.#replay, judged, this.#entries.values(), this.#reads)
      .filter(({ asked, isMissing }) => !(isMissing && this.#mayBeRefused(asked)))
      .sort((a, b) => endOf(a.asked) - endOf(b.asked))
    if (first === undefined) return
    this.#told = { operations: calls.operations, wrong: [first.asked.id] }
    this.#fail(first.what, "safety", endOf(first.asked))
  }

  /** The procedures whose own middleware runs. It may answer in place of the handler, or change the answer. */
  get #guarded(): ReadonlySet<string> {
    const { services, workload } = this.#evidence.suite
    const all = services.flatMap(({ name, rpcs }) =>
      [...rpcs.requests.values()].filter((rpc) => accessOf(rpc) !== "handlers").map((rpc) =>
        [name, propsOf(rpc)] as const
      )
    )
    const guarded = all.filter(([, { middlewares }]) => workload !== undefined && middlewares.size > 0)
    return new Set(guarded.map(([service, { _tag: procedure }]) => nameOf({ service, procedure })))
  }

  #mayBeRefused({ outcome, procedure }: ClientCall): boolean {
    const service = this.#replay.services.get(procedure.service)?.service
    return typeof outcome !== "string" && service !== undefined && mayBeRefusal(service, procedure, outcome)
  }

  /** A day is shorter than most deadlines. The further calls start anew, so that they do not depend on its faults. */
  #goOnAlone(): void {
    const { journal, samples, suite } = this.#evidence
    const last = journal.log.at(-1)?.batch
    if (last === undefined) return
    reachDeadlines(this.#replay, last)
    let { failure } = this.#replay
    for (let run = 0; run <= suite.shortRuns && failure === undefined && samples !== undefined; run++) {
      const isLong = run === suite.shortRuns
      const replay = new Replay({ ...this.#program, limits: this.#replay.limits }, this.#counts)
      const caller = new RandomCaller(samples, isLong ? "all" : "some")
      this.#madeAlone += callAtRandom(replay, last, caller, isLong ? longRun : shortRun)
      reachDeadlines(replay, last)
      failure = replay.failure
    }
    if (failure !== undefined) this.#told = stepsAsOperations(this.#explain(failure, journal.nowMs, afterTheDay))
  }

  /** Reports a failure with the fewest calls that cause it, and returns that form of it. */
  #explain(failure: Failure, atMs: number, ...notes: ReadonlyArray<string>): Failure {
    if (this.#hasFailed) return failure
    const smallest = fewestCalls({ ...this.#program, limits: this.#replay.limits }, failure)
    // The steps hold a repeated call twice, but only a fault has repeated it.
    const needsNoFault = smallest !== undefined && failure.where !== "sessions"
    const known = new Set(this.#evidence.suite.standIns.map(({ job }) => job.name))
    this.#drawnJobs = [...jobsBehind(smallest ?? failure).difference(known)]
    const lines = [failureInWords(failure, smallest), ...notes, ...this.#drawnJobs.map(drawnResultInWords)]
    this.#fail(lines.join("\n"), failure.kind, atMs, needsNoFault)
    return smallest ?? failure
  }

  #fail(what: string, kind: Failure["kind"], atMs: number, needsNoFault = false): void {
    if (!this.#hasFailed) this.#stage.violated(what, kind, atMs, needsNoFault)
    this.#hasFailed = true
  }
}
