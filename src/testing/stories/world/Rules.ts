/**
 * Which steps the guarantees allow in a world, and where they lead:
 *
 * - Messages keep their order per sender and receiver. Otherwise each may take any time.
 * - A timer may be late, but never early. Those of one actor fire in the order of their dates.
 * - A job runs when it is the first of its lane. An attempt may be repeated after any call, and the job may be given up.
 * - The concurrent calls of an attempt arrive in any order. A call, or its answer, may be lost.
 * - Time passes while an attempt sleeps. The calls of a cancelled job and of its finalizers may still arrive.
 * - A call with a known key gets the first answer again.
 *
 * @module
 */
import { Effect, Equal, Exit, Result, type Schema } from "effect"
import type { Ending } from "../../../actors/jobs/Progress.ts"
import * as Outbox from "../../../actors/Outbox.ts"
import { violated } from "../../../internal/invariant.ts"
import type { Invariant } from "../../../replicated/Invariant.ts"
import { rememberedMs } from "../../../replicated/machine/limits.ts"
import { compile } from "../../../replicated/machine/service/Procedure.ts"
import { readyMade } from "../../../serve/services.ts"
import { keysOfRequest } from "../../actor/keys.ts"
import { defectInWords } from "../../campaign/services/audit/Journal.ts"
import { problemWith } from "../../campaign/services/audit/Replay.ts"
import { foldValue } from "../../search/Digest.ts"
import { withTraps } from "../../simulation/RealWorldTraps.ts"
import type { Program } from "../Program.ts"
import { type Call, nameOf, type OfJob, placeOf, type Step } from "../Step.ts"
import { Chance } from "./Chance.ts"
import { contentsOf, idOfJob, type Waiting } from "./Contents.ts"
import { givenUp, isSuccess, Jobs, type Next } from "./Jobs.ts"
import { Machine, type Request, type Version } from "./Machine.ts"
import { type Admitted, callOf, type Catalog, requestOf } from "./requests.ts"
import {
  type Attempt,
  type Cancelled,
  contents,
  endMs,
  type Event,
  type Problem,
  type Reached,
  startMs,
  type World,
} from "./World.ts"

/** What a step has done, and what it changes besides the states of services. */
type Done = Partial<Pick<World, "attempts" | "cancelled" | "remembered">> & { readonly event: Event }

/** The services of a program, and the others that it may reach. */
const catalogOf = ({ invariants = [], services }: Program): Catalog => {
  const all = new Map(
    [...readyMade, ...invariants.flatMap((one) => one.services), ...services].map((one) => [one.name, one]),
  )
  for (const { uses = [] } of all.values()) for (const one of uses) all.set(one.name, all.get(one.name) ?? one)
  return all
}

/** The call by which a job ends. */
export const finishing = (job: Waiting, ending: Ending): Request => ({
  service: job.entry.service,
  procedure: "_finish",
  payload: { entry: Outbox.keyOf(job.entry), id: idOfJob(job), ...ending },
})

const isSame = (one: Schema.Json, other: Schema.Json): boolean => Equal.equals(one, other)

/** Only the first entry of a lane is due. */
const heads = (world: World, kind: "message" | "job"): ReadonlyArray<Waiting> =>
  contents(world).waiting.filter(({ entry }) => entry.kind === kind && entry.dueMs !== null)

/** When a timer or a dated message is due. */
export const dateOf = ({ entry }: Waiting): number => entry.dateMs ?? Infinity

/** The earliest timer or dated message of each actor, the earliest first. */
export const nextTimers = (world: World): ReadonlyArray<Waiting> => {
  const dated = contents(world).waiting.filter((one) => dateOf(one) <= endMs).sort((a, b) => dateOf(a) - dateOf(b))
  return Array.from(Map.groupBy(dated, ({ from }) => nameOf(from)).values(), ([first]) => first ?? violated("no timer"))
}

/** The step that fires one of `nextTimers`. */
export const firing = ({ entry: { procedure }, from }: Waiting): Step => ({ _tag: "Timer", of: from, procedure })

/** The part of a step that names a job. */
type Named = Pick<OfJob, "index" | "job" | "of">

const naming = ({ entry, from }: Waiting, index: number): Named => ({
  of: from,
  job: entry.procedure,
  ...index > 0 && { index },
})

const nameSameJob = (one: Named, other: Named): boolean =>
  one.job === other.job && isSame(one.of, other.of) && (one.index ?? 0) === (other.index ?? 0)

/** The jobs that can run, each with the part of a step that names it. */
const readyJobs = (world: World): ReadonlyArray<readonly [Waiting, Named]> => {
  const ready = heads(world, "job").toSorted((a, b) => a.entry.number - b.entry.number)
  return [...Map.groupBy(ready, ({ entry, from }) => `${entry.procedure} ${nameOf(from)}`).values()].flatMap((alike) =>
    alike.map((job, index) => [job, naming(job, index)] as const)
  )
}

export const attemptAt = ({ attempts }: Pick<World, "attempts">, job: Waiting): Attempt =>
  attempts.get(idOfJob(job)) ?? { job: job.entry.procedure, number: 1, answers: [] }

/** The world at the date on which an attempt wakes up; `undefined` if no story lasts that long. */
const awake = (world: World, { dateMs }: Next): World | undefined =>
  dateMs <= world.nowMs ? world : dateMs <= endMs ? { ...world, nowMs: dateMs } : undefined

/** The steps by which the calls of an attempt arrive. */
const callsOf = (next: Next, named: Named): ReadonlyArray<OfJob> =>
  next._tag === "Calls"
    ? next.requests.map((_, branch) => ({ _tag: "JobCall", ...named, ...branch > 0 && { branch } }))
    : []

/** The steps in which a job hears nothing of a call. */
const losing = (step: OfJob): ReadonlyArray<OfJob> => [{ ...step, loses: "call" }, { ...step, loses: "answer" }]

/** The cancelled jobs, each with the part of a step that names it. */
const cancelledJobs = ({ cancelled }: World): ReadonlyArray<readonly [Cancelled, Named]> => {
  const groups = Map.groupBy(cancelled, ({ job }) => `${job.entry.procedure} ${nameOf(job.from)}`)
  return [...groups.values()].flatMap((alike) => alike.map((one, index) => [one, naming(one.job, index)] as const))
}

/** Runs handlers so that one which reads the real clock, or draws from `Math.random`, dies. */
export const trapped = <A>(run: () => A): A => {
  const identities = new Chance()
  return withTraps({ caught: () => {}, identity: () => identities.nextDoubleUnsafe() }, run)
}

export class Rules {
  readonly program: Program
  readonly catalog: Catalog
  readonly jobs: Jobs
  /** Where a world has not come to rest, or was not judged there, in words for the verdict. */
  readonly unjudged: Set<string> = new Set()
  /** The procedures whose calls were not repeated because their keys had expired. */
  readonly expired: Set<string> = new Set()
  /** The step that is being taken. If that never ends, this names it. */
  underWay: Step | undefined
  readonly #chance = new Chance()
  readonly #machine: Machine
  readonly #empty: ReadonlyArray<Version>

  private constructor(program: Program, catalog: Catalog, jobs: Jobs) {
    this.program = program
    this.catalog = catalog
    this.jobs = jobs
    this.#machine = new Machine(Array.from(catalog.values(), (service) => this.#chance.drawnBy(service)))
    this.#empty = this.#machine.versions()
  }

  static make(program: Program): Effect.Effect<Rules> {
    const catalog = catalogOf(program)
    return Effect.map(Jobs.make(program, catalog), (jobs) => new Rules(program, catalog, jobs))
  }

  /** The world before any step. */
  start(seed: number): World {
    const nothing = { draws: new Map(), attempts: new Map(), cancelled: [], remembered: new Map() }
    const world = { seed, versions: this.#empty, nowMs: startMs, depth: 0, ...nothing }
    return { ...world, problem: this.#broken(world.versions, ({ isAtRest }) => isAtRest !== true) }
  }

  /** Whether a client can make this call. */
  accepts(call: Call): boolean {
    const request = requestOf(this.catalog, call)
    const found = request && this.#machine.find(request.service, request.procedure)
    return request !== undefined && typeof found === "object" &&
      Exit.isSuccess(found.procedure.payload.decode(request.payload)) &&
      (call.caller === undefined || typeof found.service.service.provided.decode(call.caller) !== "string")
  }

  /** The steps that deliver a message. One to a type that the program lacks waits for ever. */
  messages(world: World): ReadonlyArray<Step> {
    return heads(world, "message").filter(({ entry }) => this.catalog.has(entry.service))
      .map(({ entry: { procedure }, from, to }) => ({ _tag: "Message", from, to, procedure }))
  }

  /** The steps of jobs: those by which they go on as they should, and those by which something goes wrong. */
  ofJobs(world: World): { readonly usual: ReadonlyArray<Step>; readonly faults: ReadonlyArray<Step> } {
    const usual: Array<Step> = []
    const faults: Array<Step> = cancelledJobs(world).flatMap(([{ attempt, job }, named]) =>
      callsOf(this.jobs.next(job, attempt, world.nowMs), named).map((step) => ({ ...step, isLate: true }))
    )
    for (const [job, named] of readyJobs(world)) {
      const attempt = attemptAt(world, job)
      if (!this.#hasPlace(world, job, attempt)) continue
      const next = this.jobs.next(job, attempt, world.nowMs)
      const endings = this.#otherResults(job, attempt, next).map((result): Step => ({
        _tag: "JobEnd",
        ...named,
        result,
      }))
      const isUsual = (step: Step) => "result" in step && step.result !== undefined && isSuccess(step.result)
      const calls = callsOf(next, named)
      usual.push(...calls)
      faults.push(
        ...calls.filter(({ branch = 0 }) => this.jobs.copesWithLoss(job, attempt, branch, world.nowMs)).flatMap(losing),
      )
      if (next._tag === "Answers") usual.push({ _tag: "JobEnd", ...named })
      if (next._tag === "Fails") usual.push({ _tag: "JobAgain", ...named })
      else if (this.#mayRestart(job, attempt, next)) faults.push({ _tag: "JobAgain", ...named })
      usual.push(...endings.filter(isUsual))
      faults.push(...endings.filter((step) => !isUsual(step)))
    }
    return { usual, faults }
  }

  /** The world after a step; `undefined` if the step is not possible. */
  take(before: World, step: Step): Reached | undefined {
    const place = placeOf(step)
    const actor = place === undefined ? "" : nameOf(place)
    const draws = before.draws.get(actor) ?? 0
    const seed = foldValue(before.seed, [actor, draws])
    this.#chance.reset(seed)
    this.underWay = step
    const done = this.#perform(before, step)
    this.underWay = undefined
    const defect = this.#machine.takeDefect()
    if (done === undefined) return undefined
    const { attempts = before.attempts, cancelled = before.cancelled, event, remembered = before.remembered } = done
    const versions = this.#machine.versions(before.versions)
    const hasChanged = ({ name }: { readonly name: string }) =>
      versions.some((one, index) => one.service.name === name && one !== before.versions[index])
    const problem: Problem | undefined = defect === undefined
      ? this.#broken(versions, ({ isAtRest, services }) => isAtRest !== true && services.some(hasChanged))
      : { kind: "defect", name: defect[0], what: defectInWords(...defect) }
    return {
      seed: before.seed,
      versions,
      nowMs: this.#machine.nowMs,
      draws: this.#chance.hasDrawn ? new Map(before.draws).set(actor, draws + 1) : before.draws,
      attempts,
      cancelled: event._tag === "Ended"
        ? cancelled
        : [...cancelled, ...this.#cancelledSince(before, { attempts, versions })],
      remembered,
      depth: before.depth + 1,
      last: { before, step, event, seed, hasUsedRandom: this.#chance.hasUsedRandom },
      problem,
    }
  }

  /** The first invariant that is broken if nothing waits any more in this world. */
  problemAtRest({ versions }: World): Problem | undefined {
    const problem = this.#broken(versions, ({ isAtRest }) => isAtRest === true)
    return problem && { ...problem, kind: "rest", what: `at rest, ${problem.what}` }
  }

  #broken(versions: ReadonlyArray<Version>, applies: (invariant: Invariant) => boolean): Problem | undefined {
    const stateOf = ({ name }: { readonly name: string }) =>
      (versions.find(({ service }) => service.name === name) ?? violated(`there is no service "${name}"`)).state.value
    for (const invariant of this.program.invariants ?? []) {
      const what = applies(invariant) ? problemWith(invariant, invariant.services.map(stateOf)) : undefined
      if (what !== undefined) return { kind: "invariant", name: invariant.name, what }
    }
  }

  #perform(world: World, step: Step): Done | undefined {
    switch (step._tag) {
      case "Call": {
        const request = requestOf(this.catalog, step)
        return request && this.#call(world, request)
      }
      case "Message": {
        const isMeant = ({ entry, from, to }: Waiting) =>
          entry.procedure === step.procedure && isSame(from, step.from) && isSame(to, step.to)
        const message = heads(world, "message").find(isMeant)
        return message && this.catalog.has(message.entry.service) ? this.#deliver(world, message) : undefined
      }
      case "Timer": {
        const timer = nextTimers(world).find(({ from }) => isSame(from, step.of))
        return timer?.entry.procedure === step.procedure ? this.#deliver(world, timer) : undefined
      }
      case "Wait":
        if (step.ms <= 0 || world.nowMs + step.ms > endMs) return undefined
        this.#machine.restore(world.versions, world.nowMs + step.ms)
        return { event: { _tag: "Waited" } }
      default:
        return step.isLate === true ? this.#lateCall(world, step) : this.#ofJob(world, step)
    }
  }

  /** A key that has expired would count again. Nobody is taken to repeat a call that late. */
  #call(world: World, request: Admitted, job?: Waiting): Done | undefined {
    const { nowMs, remembered, versions } = world
    const service = this.catalog.get(request.service) ?? violated("a call has no service")
    const keys = keysOfRequest(compile(service), request)
    const known = keys.map((key) => remembered.get(key)).find((one) => one !== undefined)
    if (known !== undefined && known.untilMs <= nowMs) {
      this.expired.add(`${request.service}.${request.procedure}`)
      return undefined
    }
    this.#machine.restore(versions, nowMs)
    const exit = known?.exit ?? this.#machine.call(request)
    if (exit === undefined) return undefined
    const event = {
      _tag: "Called",
      request,
      call: callOf(this.catalog, request),
      exit,
      isRepeat: known !== undefined,
      ...job && { job },
    } as const
    if (known !== undefined || keys.length === 0) return { event }
    const added = keys.map((key) => [key, { exit, untilMs: nowMs + rememberedMs }] as const)
    return { event, remembered: new Map([...remembered, ...added]) }
  }

  #deliver({ nowMs, versions }: World, waiting: Waiting): Done {
    this.#machine.restore(versions, Math.max(nowMs, waiting.entry.dateMs ?? nowMs))
    this.#machine.deliver(waiting.from[0], waiting.entry)
    return { event: { _tag: "Delivered", waiting } }
  }

  #ofJob(before: World, step: OfJob): Done | undefined {
    const [job] = readyJobs(before).find(([, named]) => nameSameJob(named, step)) ?? []
    if (job === undefined) return undefined
    const attempt = attemptAt(before, job)
    if (!this.#hasPlace(before, job, attempt)) return undefined
    const next = this.jobs.next(job, attempt, before.nowMs)
    if (step._tag === "JobAgain") return this.#restart(before, job, next)
    if (attempt.hasDiverged === true) return undefined
    if (step._tag === "JobEnd") return this.#end(before, job, next, step.result)
    const [done, latest] = this.#callOfJob(before, job, attempt, step) ?? []
    return done && latest && { ...done, attempts: new Map(before.attempts).set(idOfJob(job), latest) }
  }

  /** What the next call of an attempt does, and the attempt after it. */
  #callOfJob(before: World, job: Waiting, attempt: Attempt, step: OfJob): readonly [Done, Attempt] | undefined {
    const { branch = 0, loses } = step
    const next = this.jobs.next(job, attempt, before.nowMs)
    const world = awake(before, next)
    const request = this.#requestOfJob(next, step)
    if (world === undefined || request === undefined) return undefined
    const done = loses === "call" ? this.#lose(world, request, job) : this.#call(world, request, job)
    if (done === undefined) return undefined
    const exit = done.event._tag === "Called" && loses === undefined ? done.event.exit : undefined
    return [done, {
      beganMs: before.nowMs,
      ...attempt,
      answers: [...attempt.answers, { branch, exit, dateMs: world.nowMs }],
      ...next._tag === "Recorded" && exit && { hasDiverged: !Equal.equals(exit, step.call?.answer) },
    }]
  }

  #requestOfJob(next: Next, { branch = 0, call }: OfJob): Admitted | undefined {
    if (next._tag === "Calls") return next.requests[branch]
    if (next._tag !== "Recorded" || call === undefined) return undefined
    const { idempotencyKey } = call
    const request = requestOf(this.catalog, call)
    return request && { ...request, ...idempotencyKey !== undefined && { idempotencyKey } }
  }

  #lose({ nowMs, versions }: World, request: Admitted, job: Waiting): Done {
    this.#machine.restore(versions, nowMs)
    return { event: { _tag: "Lost", request, call: callOf(this.catalog, request), job } }
  }

  #lateCall(world: World, step: OfJob): Done | undefined {
    const [late] = cancelledJobs(world).find(([, named]) => nameSameJob(named, step)) ?? []
    const [done, attempt] = (late && this.#callOfJob(world, late.job, late.attempt, step)) ?? []
    if (late === undefined || done === undefined || attempt === undefined) return undefined
    const left = this.#mayCall({ job: late.job, attempt }) ? [{ job: late.job, attempt }] : []
    return { ...done, cancelled: world.cancelled.flatMap((other) => other === late ? left : [other]) }
  }

  #mayCall({ attempt, job }: Cancelled): boolean {
    if (attempt.hasDiverged === true) return false
    const { _tag } = this.jobs.next(job, attempt, this.#machine.nowMs)
    return _tag === "Recorded" || _tag === "Calls"
  }

  /** The jobs that a step has cancelled, if their attempts may make another call. */
  #cancelledSince(before: World, after: Pick<World, "attempts" | "versions">): ReadonlyArray<Cancelled> {
    const ready = heads(before, "job")
    if (ready.length === 0) return []
    const waiting = after.versions.flatMap((version) => contentsOf(version).waiting)
    const left = new Set(waiting.filter(({ entry }) => Outbox.isOfJob(entry)).map(idOfJob))
    return ready.filter((job) => !left.has(idOfJob(job))).flatMap((job) => {
      const attempt = { beganMs: job.entry.dueMs ?? violated("a job is not due"), ...attemptAt(after, job) }
      const cancellation = { dateMs: this.#machine.nowMs, answers: attempt.answers.length }
      const cancelled = { job, attempt: { ...attempt, cancellation } }
      return this.#hasPlace(before, job, attempt) && this.#mayCall(cancelled) ? [cancelled] : []
    })
  }

  /** An attempt may be interrupted at any time, but it fails only when its code has come that far. */
  #restart(before: World, job: Waiting, next: Next): Done | undefined {
    const attempt = attemptAt(before, job)
    const hasFailed = next._tag === "Fails"
    const world = hasFailed ? awake(before, next) : before
    if (world === undefined || !this.#mayRestart(job, attempt, next)) return undefined
    this.#machine.restore(world.versions, world.nowMs)
    const number = attempt.number + 1
    const attempts = new Map(world.attempts).set(idOfJob(job), { job: attempt.job, number, answers: [] })
    return { event: { _tag: "Restarted", job, attempt: number, hasFailed }, attempts }
  }

  #end(before: World, job: Waiting, next: Next, given: Schema.Json | undefined): Done | undefined {
    const result = given ?? (next._tag === "Answers" ? next.result : undefined)
    const decoded = result === undefined ? undefined : this.jobs.workOf(job).results().decode(result)
    if (decoded === undefined || Exit.isFailure(decoded)) return undefined
    const isOwn = given === undefined || (next._tag === "Answers" && isSame(given, next.result))
    const isOther = !isOwn && this.#otherResults(job, attemptAt(before, job), next).some((one) => isSame(one, given))
    if (!isOwn && !isOther && next._tag !== "Outside" && next._tag !== "Recorded") return undefined
    const isGivenUp = !isOwn && givenUp.some((one) => isSame(one, given))
    const world = isGivenUp && next._tag !== "Fails" ? before : awake(before, next)
    if (world === undefined) return undefined
    const ending = { result: JSON.stringify(result), error: Result.isFailure(decoded.value) ? "it has failed" : null }
    this.#machine.restore(world.versions, world.nowMs)
    this.#machine.call(finishing(job, ending))
    const attempts = new Map(world.attempts)
    attempts.delete(idOfJob(job))
    return { event: { _tag: "Ended", job, ending, isDrawn: !isOwn && !isGivenUp }, attempts }
  }

  /** Whether the job's `concurrency` lets this attempt run. */
  #hasPlace(world: World, job: Waiting, { answers, job: name }: Attempt): boolean {
    if (answers.length > 0 || world.attempts.size === 0) return true
    const running = heads(world, "job").map((one) => attemptAt(world, one))
      .filter((other) => other.job === name && other.answers.length > 0)
    return running.length < this.jobs.workOf(job).concurrency
  }

  /** Another attempt is always possible. But if this one has had no effect, only a stand-in can tell the difference. */
  #mayRestart(job: Waiting, { answers }: Attempt, next: Next): boolean {
    return answers.length > 0 || next._tag === "Fails" || next._tag === "Recorded" || this.jobs.hasStandIn(job)
  }

  /**
   * The results with which a job may end although its code has not given them. Code that calls nothing stands for the outside,
   * which may also answer with a declared error. A failure that no `onResult` takes would only wait for an operator.
   */
  #otherResults(job: Waiting, { answers }: Attempt, next: Next): ReadonlyArray<Schema.Json> {
    const isAwaited = job.entry.isAwaited === true
    const failures = isAwaited || next._tag === "Fails" ? givenUp : []
    if (next._tag === "Outside") {
      const drawn = this.jobs.drawnResults(job)
      return isAwaited ? [...drawn, ...failures] : drawn.filter(isSuccess).slice(0, 1)
    }
    const standsForOutside = isAwaited && next._tag === "Answers" && answers.length === 0 && !this.jobs.hasStandIn(job)
    return standsForOutside ? [...this.jobs.drawnResults(job).filter((one) => !isSuccess(one)), ...failures] : failures
  }
}
