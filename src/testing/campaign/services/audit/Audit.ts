/**
 * Judges a day of services. When the day is over, one fresh state machine applies its log, with the times and the seeds
 * that the log holds. Replicas and clients must have had the answers that this machine gives, and invariants must hold.
 *
 * @module
 */
import { Exit } from "effect"
import type { Procedure } from "../../../../replicated/client/Command.ts"
import { propsOf } from "../../../../replicated/machine/Middleware.ts"
import type { Entry } from "../../../../replicated/machine/Batch.ts"
import type { Answer } from "../../../../replicated/machine/StateMachine.ts"
import { isWaiting } from "../../../../replicated/machine/transactions/Scheduler.ts"
import { nameOfJob } from "../../../../replicated/machine/transactions/Waiters.ts"
import type * as messages from "../../../../replicated/wire/messages.ts"
import { localeUsedBy } from "../../../simulation/RealWorldTraps.ts"
import type { ClientOperations, Stage } from "../../Subject.ts"
import type { Judged } from "../../Verdict.ts"
import type { RandomCaller } from "../RandomCaller.ts"
import { mayBeRefusal } from "../refusals.ts"
import type { Script } from "../Script.ts"
import { callAtRandom, reachDeadlines } from "./alone.ts"
import type { Asked, Calls } from "./Calls.ts"
import type { Failure } from "./Failure.ts"
import { fewestCalls } from "./fewestCalls.ts"
import { type Applied, type Journal, type Read, withLate } from "./Journal.ts"
import { type Given, isSame, matchCalls, matchReads } from "./matching.ts"
import type { Logged } from "./orders.ts"
import { checkOf, commits, dueWorkOf, type Program, Replay, requestOf, successOf, withoutSession } from "./Replay.ts"
import { afterTheDay, callInWords, exitInWords, failureInWords, harm, impure, stepsAsOperations } from "./words.ts"

/** What a day has left to judge. */
export interface Evidence {
  readonly script: Script
  readonly journal: Journal
  readonly calls: Calls
  /** Chooses further calls for a machine without a cluster; `undefined` if the script has a workload. */
  readonly caller: RandomCaller | undefined
}

const exitOf = (answer: Answer | undefined): messages.Exit | undefined =>
  answer?._tag === "Answered" ? answer.exit : undefined

const nameOf = ({ procedure, service }: Pick<Procedure, "procedure" | "service">): string => `${service}.${procedure}`

const isDenied = ({ outcome }: Asked): boolean =>
  typeof outcome !== "string" && outcome._tag === "Failure" && outcome.isDenial === true

const endOf = ({ began, ended = began }: Asked): number => ended.atMs

/** The audit of one day. It stops at the first failure, from which most others would follow. */
export class Audit {
  readonly #evidence: Evidence
  readonly #stage: Stage
  readonly #program: Program
  readonly #replay: Replay
  readonly #counts = new Map<string, number>()
  /** The calls of the log by their requests, because a client may send one several times. */
  readonly #entries = new Map<string, Given>()
  /** The calls that have had to wait for locks, by the names of their jobs. */
  readonly #waiting = new Map<string, Entry>()
  readonly #reads: Array<Given> = []
  #told: ClientOperations | undefined
  #heard = 0
  #madeAlone = 0
  /** A use of the machine's locale fails no day, since it is the same on all simulated nodes. */
  #locale: Error | undefined
  #hasFailed = false

  constructor(evidence: Evidence, stage: Stage) {
    const { journal, script: { invariants, services } } = evidence
    this.#evidence = evidence
    this.#stage = stage
    this.#program = { services: journal.services, tested: services.map(({ name }) => name), invariants }
    this.#replay = new Replay(this.#program, this.#counts)
  }

  /** Reports the first violation to the stage. */
  run(): void {
    this.#locale = localeUsedBy(() => {
      this.replayLog()
      if (!this.#hasFailed) this.#checkClients()
      if (!this.#hasFailed) this.#goOnAlone()
    })
  }

  /** Whether it has reported a violation. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** Whether it has reported the defect in this place. */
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
    }
  }

  /** What the audit has judged, and how often. */
  get judged(): Judged {
    const { caller, calls, script: { called, invariants } } = this.#evidence
    const services = this.#program.services.filter(({ name }) => called.some((service) => service.name === name))
    const expected = [
      ...invariants.map(checkOf),
      ...calls.all.some(({ procedure }) => procedure.transaction !== undefined) ? [commits] : [],
      ...services.flatMap(({ deadlines, name, procedures }) => [
        ...procedures.keys().map((procedure) => successOf(name, procedure)),
        ...deadlines === undefined ? [] : [dueWorkOf(name)],
      ]),
    ]
    const denied = Map.groupBy(calls.all.filter(isDenied), ({ procedure }) => nameOf(procedure))
    return {
      "an answer to a client, against the log and the handlers": this.#heard,
      ...this.#locale && { [`other locales: ${this.#locale.message}. ${harm}`]: 0 },
      ...caller && { "a further call without a cluster": this.#madeAlone },
      ...Object.fromEntries(expected.map((what) => [what, this.#counts.get(what) ?? 0])),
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

  #apply({ answers, atMs, batch }: Applied, position: number): void {
    const evaluation = this.#replay.evaluate(batch)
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
      this.#entries.set(requestOf(entry), { key: this.#keyOf(entry), position, exit })
    }
  }

  #read({ asked, atMs, exit }: Read, position: number): void {
    const [{ procedure, service: { service } }, name, payload, , provided] = asked
    const read = { service: service.name, procedure: name, payload: procedure.payload.encode(payload) }
    const own = this.#replay.read(asked, withoutSession(read, provided && service.provided.encode(provided)))
    if (this.#replay.failure !== undefined) return void this.#explain(this.#replay.failure, atMs)
    this.#compare(read, own, exit, atMs)
    this.#reads.push({ key: this.#keyOf(read), position, exit: own })
  }

  /** A replica has only the decoded payload of a read, which may encode to other JSON than the client sent. */
  #keyOf({ payload, procedure, service, transaction }: Logged): string {
    const edge = this.#replay.services.get(service)?.service.procedures.get(procedure)?.payload
    const decoded = edge?.decode(payload)
    const json = edge && decoded && Exit.isSuccess(decoded) ? edge.encode(decoded.value) : payload
    return JSON.stringify([service, procedure, json, transaction?.id, transaction?.number])
  }

  #compare(call: Procedure, own: messages.Exit, theirs: messages.Exit | undefined, atMs: number): void {
    if (theirs !== undefined && isSame(own, theirs)) return
    const answer = theirs === undefined ? "nothing" : `"${exitInWords(theirs)}"`
    const alone = `run alone on the same log, the handlers answer "${exitInWords(own)}"`
    this.#fail(`a replica answered ${callInWords(call)} with ${answer}; ${alone}. ${impure}`, "safety", atMs)
  }

  #checkClients(): void {
    const { calls } = this.#evidence
    const guarded = this.#guarded
    const mismatchesOf = (isRead: boolean, match: typeof matchCalls, given: Iterable<Given>) => {
      const answers = Map.groupBy(given, ({ key }) => key)
      const asked = calls.all.filter((call) => call.isRead === isRead && !guarded.has(nameOf(call.procedure)))
      this.#heard += asked.filter(({ outcome }) => typeof outcome !== "string").length
      return [...Map.groupBy(asked, ({ procedure }) => this.#keyOf(procedure))]
        .flatMap(([key, equal]) => match(equal, answers.get(key) ?? []))
    }
    const [first] = [
      ...mismatchesOf(false, matchCalls, this.#entries.values()),
      ...mismatchesOf(true, matchReads, this.#reads),
    ]
      .filter(({ asked, isMissing }) => !(isMissing && this.#mayBeRefused(asked)))
      .sort((a, b) => endOf(a.asked) - endOf(b.asked))
    if (first === undefined) return
    this.#told = { operations: calls.operations, wrong: [first.asked.id] }
    this.#fail(first.what, "safety", endOf(first.asked))
  }

  /** The procedures whose own middleware runs. It may answer in place of the handler, or change the answer. */
  get #guarded(): ReadonlySet<string> {
    const { services, workload } = this.#evidence.script
    const all = services.flatMap(({ name, rpcs }) =>
      [...rpcs.requests.values()].map((rpc) => [name, propsOf(rpc)] as const)
    )
    const guarded = all.filter(([, { middlewares }]) => workload !== undefined && middlewares.size > 0)
    return new Set(guarded.map(([service, { _tag: procedure }]) => nameOf({ service, procedure })))
  }

  #mayBeRefused({ outcome, procedure }: Asked): boolean {
    const service = this.#replay.services.get(procedure.service)?.service
    return typeof outcome !== "string" && service !== undefined && mayBeRefusal(service, procedure, outcome)
  }

  /** A day is shorter than most deadlines. The further calls start anew, so that they do not depend on its faults. */
  #goOnAlone(): void {
    const { caller, journal } = this.#evidence
    const last = journal.log.at(-1)?.batch
    if (last === undefined) return
    reachDeadlines(this.#replay, last)
    let { failure } = this.#replay
    if (failure === undefined && caller !== undefined) {
      const replay = new Replay({ ...this.#program, limits: this.#replay.limits }, this.#counts)
      this.#madeAlone = callAtRandom(replay, last, caller)
      reachDeadlines(replay, last)
      failure = replay.failure
    }
    if (failure !== undefined) this.#told = stepsAsOperations(this.#explain(failure, journal.nowMs, afterTheDay))
  }

  /** Reports a failure with the fewest calls that cause it, and returns that form of it. */
  #explain(failure: Failure, atMs: number, ...notes: ReadonlyArray<string>): Failure {
    if (this.#hasFailed) return failure
    const smallest = fewestCalls({ ...this.#program, limits: this.#replay.limits }, failure)
    this.#fail([failureInWords(failure, smallest), ...notes].join("\n"), failure.kind, atMs)
    return smallest ?? failure
  }

  #fail(what: string, kind: Failure["kind"], atMs: number): void {
    if (!this.#hasFailed) this.#stage.violated(what, kind, atMs)
    this.#hasFailed = true
  }
}
