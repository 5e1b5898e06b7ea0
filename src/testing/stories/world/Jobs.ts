/**
 * What the attempt at a job does next. A fiber cannot be copied, so its code runs again from its start, and gets the answers
 * that it has had so far.
 *
 * @module
 */
import { Arbitrary, Cause, Duration, Effect, Exit, Option, Predicate, Result, type Schema } from "effect"
import { failure } from "../../../actors/jobs/failures.ts"
import type { StandIn } from "../../../actors/jobs/StandIn.ts"
import { type Work, worksOf } from "../../../actors/jobs/Work.ts"
import { violated } from "../../../internal/invariant.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { JobFailed } from "../../../actors/JobFailed.ts"
import { type Leaf, leavesOf, mapLeaves } from "../../campaign/services/randomCalls.ts"
import { foldValue } from "../../search/Digest.ts"
import type { Program } from "../Program.ts"
import { type Outcome, runAlone } from "./alone.ts"
import { Chance } from "./Chance.ts"
import { fieldOf, idOfJob, type Waiting } from "./Contents.ts"
import { admit, type Admitted, type Catalog } from "./requests.ts"
import type { Answer, Attempt, Event } from "./World.ts"

/** The next thing that an attempt does, and the date until which it sleeps before that. */
export type Next = Action & { readonly dateMs: number }

type Action =
  /** Calls that were made concurrently may arrive in any order. */
  | { readonly _tag: "Calls"; readonly requests: ReadonlyArray<Admitted> }
  /** With a success, or with an error that the job declares. */
  | { readonly _tag: "Answers"; readonly result: Schema.Json }
  /** With another error. */
  | { readonly _tag: "Fails" }
  /** The rest happens outside, so it may end with any result that its Schema allows. */
  | { readonly _tag: "Outside"; readonly why: string }
  /** The search cannot follow it any further. */
  | { readonly _tag: "Unsupported"; readonly why: string }
  /** Only the steps of a story say what it does. */
  | { readonly _tag: "Recorded" }

/** The result of a job that has used up its retries, and of one that was lost too often. Any job can end so. */
export const givenUp: ReadonlyArray<Schema.Json> = [
  failure("its last attempt has failed"),
  failure("it was lost", "Lost"),
]
  .map(({ result }) => JSON.parse(result))

export const isSuccess = (result: Schema.Json): boolean => fieldOf(result, "_tag") === "Success"

/** The search does not follow an attempt beyond so many calls. */
const maxCalls = 64

/** The most successes to draw for a job, and the most failures. */
const maxResults = 8

/** A cache starts again when it has so many entries. */
const maxCached = 50_000

/** Results with different tags and flags. */
const drawResults = Effect.fnUntraced(function* ({ result, results }: Work) {
  const sample = Effect.suspend(() => Arbitrary.sampleEffect(Arbitrary.schema(result), { count: 64, size: 2, seed: 1 }))
  const drawn = yield* Effect.catchCause(sample, () => Effect.succeed([]))
  const answers = drawn.filter((one) => !(Result.merge(one) instanceof JobFailed)).map(results().encode)
  const admits = (json: Schema.Json) => Exit.isSuccess(results().decode(json))
  const byShape = new Map(answers.map((one) => [JSON.stringify(tamed(one, () => ["a", 1], admits)), one]))
  const bySuccess = Map.groupBy(byShape.values(), isSuccess)
  return [...bySuccess.values()].flatMap((alike) => alike.slice(0, maxResults))
})

/** Replaces each leaf with the first of its candidates that has its type, and that `admits` allows. */
export const tamed = (
  json: Schema.Json,
  candidates: (field: string, drawn: Leaf) => Iterable<Leaf>,
  admits: (json: Schema.Json) => boolean,
): Schema.Json =>
  leavesOf(json).reduce((sofar: Schema.Json, [drawn, field], place) => {
    for (const candidate of candidates(field, drawn)) {
      if (typeof candidate !== typeof drawn) continue
      let index = 0
      const changed = mapLeaves(sofar, (leaf) => index++ === place ? candidate : leaf)
      if (admits(changed)) return changed
    }
    return sofar
  }, json)

/** A kind of job. */
interface Kind {
  readonly work: Work
  readonly run: StandIn["run"] | undefined
  readonly hasStandIn: boolean
  readonly isRecorded: boolean
  readonly drawn: ReadonlyArray<Schema.Json>
}

export class Jobs {
  /** The jobs without a stand-in whose own code has decided a step. */
  readonly followed: Set<string> = new Set()
  /** The jobs whose own code has run, although no stand-in has asked for that. */
  readonly unasked: Set<string> = new Set()
  /** Why the search could not follow a job to its end, by its name. */
  readonly gaps: Map<string, Extract<Next, { readonly why: string }>> = new Map()
  /** The first defect of each stand-in, by its job. It counts as a failed attempt, but may be a slip of its author. */
  readonly defects: Map<string, string> = new Map()
  readonly #kinds: ReadonlyMap<string, Kind>
  readonly #catalog: Catalog
  /** The jobs whose code has drawn a random number. */
  readonly #drawing = new Set<string>()
  readonly #nexts = new Map<string, Next>()
  readonly #results = new Map<string, ReadonlyArray<Schema.Json>>()

  private constructor(kinds: ReadonlyArray<Kind>, catalog: Catalog) {
    this.#kinds = new Map(kinds.map((kind) => [kind.work.name, kind]))
    this.#catalog = catalog
  }

  static make(program: Program, catalog: Catalog): Effect.Effect<Jobs> {
    const { recordedJobs = [], runJobs = [], services, standIns = [] } = program
    const kindOf = (work: Work) =>
      Effect.map(drawResults(work), (drawn): Kind => {
        const standIn = standIns.find(({ job }) => job.name === work.name)
        const run = standIn?.run ?? (runJobs.includes(work.name) ? work.run : undefined)
        return { work, run, hasStandIn: standIn !== undefined, isRecorded: recordedJobs.includes(work.name), drawn }
      })
    return Effect.map(Effect.forEach(new Set(services.flatMap(worksOf)), kindOf), (kinds) => new Jobs(kinds, catalog))
  }

  workOf(job: Waiting): Work {
    return this.#kindOf(job).work
  }

  hasStandIn(job: Waiting): boolean {
    return this.#kindOf(job).hasStandIn
  }

  /**
   * Whether an attempt goes on if it hears nothing of one of its next calls, rather than fail. That happens once at most. A
   * written stand-in gets every answer, since its calls may stand for the outside.
   */
  copesWithLoss(job: Waiting, attempt: Attempt, branch: number, nowMs: number): boolean {
    const { run, work } = this.#kindOf(job)
    if (run !== work.run || attempt.answers.some(isMissing)) return false
    const dateMs = Math.max(nowMs, this.next(job, attempt, nowMs).dateMs)
    const answers = [...attempt.answers, { branch, exit: undefined, dateMs }]
    return this.next(job, { ...attempt, answers }, nowMs)._tag !== "Fails"
  }

  /** Whether a job could as well have ended with another value. */
  isRandom({ ending, isDrawn, job }: Extract<Event, { readonly _tag: "Ended" }>): boolean {
    return isDrawn ? leavesOf(JSON.parse(ending.result)).length > 0 : this.#drawing.has(job.entry.procedure)
  }

  /** `nowMs` counts only if the attempt has made no call yet. */
  next(job: Waiting, attempt: Attempt, nowMs: number): Next {
    const { answers, beganMs = nowMs, cancellation, number } = attempt
    const key = JSON.stringify([idOfJob(job), attempt.job, job.entry.payload, number, beganMs, answers, cancellation])
    return cached(this.#nexts, key, () => {
      const next = this.#run(job, attempt, beganMs)
      if ("why" in next && this.gaps.get(attempt.job)?._tag !== "Unsupported") this.gaps.set(attempt.job, next)
      if (tellsMore(next) && !this.hasStandIn(job)) this.followed.add(attempt.job)
      return next
    })
  }

  /** Results that the Schemas of a job allow. Their texts are its own, as a receipt is, unless its payload has the field. */
  drawnResults(job: Waiting): ReadonlyArray<Schema.Json> {
    const { drawn, work } = this.#kindOf(job)
    return cached(this.#results, `${work.name} ${idOfJob(job)} ${job.entry.payload}`, () => {
      const given = leavesOf(job.payload)
      const text = `${work.name.toLowerCase()}-${idOfJob(job).slice(-6)}`
      const candidates = (field: string) => [...given.flatMap(([leaf, own]) => own === field ? [leaf] : []), text, 1]
      return drawn.map((one) => tamed(one, candidates, (json) => Exit.isSuccess(work.results().decode(json))))
    })
  }

  #kindOf({ entry: { procedure } }: Waiting): Kind {
    return this.#kinds.get(procedure) ?? violated(`there is no job "${procedure}"`)
  }

  #run(job: Waiting, { answers, cancellation, number }: Attempt, beganMs: number): Next {
    const { hasStandIn, isRecorded, run, work } = this.#kindOf(job)
    const atOnce = (action: Action): Next => ({ ...action, dateMs: beganMs })
    if (run === undefined) {
      return atOnce(isRecorded ? { _tag: "Recorded" } : { _tag: "Outside", why: "it has no stand-in" })
    }
    if (answers.length >= maxCalls) {
      return atOnce({ _tag: "Unsupported", why: `an attempt makes ${maxCalls} calls or more` })
    }
    if (!hasStandIn) this.unasked.add(work.name)
    const id = idOfJob(job)
    const left = [...answers]
    let nowMs = beganMs
    let sleptMs = 0
    let asked: ReadonlyArray<Admitted | string> | undefined
    const code = Effect.flatMap(work.payloads().decode(job.payload), (payload) => run(payload, { id, attempt: number }))
    const chance = new Chance(foldValue(number, id))
    const outcome = runAlone(code, {
      chance,
      nowMs: () => nowMs,
      sleepUntil: (dateMs) => {
        sleptMs += Math.max(0, dateMs - nowMs)
        nowMs = Math.max(nowMs, dateMs)
      },
      answer: (pending) => {
        const answer = left.shift()
        if (answer === undefined) asked = pending.map(({ call, context }) => admit(this.#catalog, call, context))
        else nowMs = Math.max(nowMs, answer.dateMs)
        return answer
      },
      interrupts: (untilMs) => {
        if (cancellation?.answers !== answers.length - left.length || untilMs <= cancellation.dateMs) return false
        nowMs = Math.max(nowMs, cancellation.dateMs)
        return true
      },
    })
    if (chance.hasUsedRandom) this.#drawing.add(work.name)
    const hasCause = cancellation !== undefined || answers.some(isMissing) || answers.at(-1)?.exit?._tag === "Failure"
    const action = asked === undefined ? this.#endOf(job, outcome, hasCause) : asking(asked)
    // Code that the search cannot follow may have slept only because the outside did not answer.
    if ("why" in action) return atOnce(action)
    const overMs = sleptMs - Duration.toMillis(work.timeout)
    return overMs > 0 ? { _tag: "Fails", dateMs: Math.ceil(nowMs - overMs) } : { ...action, dateMs: nowMs }
  }

  /** A job's own code may fail only because it is shut in, or lacks its settings. So its error needs another cause. */
  #endOf(job: Waiting, outcome: Outcome, hasCause: boolean): Action {
    if (outcome._tag === "Stopped") return violated("an attempt was stopped without a call")
    const { hasStandIn, run, work } = this.#kindOf(job)
    // Drawn results would contradict a stand-in.
    if (outcome._tag === "Outside" && run !== work.run) {
      return { _tag: "Unsupported", why: `${outcome.why} in its stand-in, which must stay within Effect` }
    }
    if (outcome._tag !== "Exited") return outcome
    const { exit } = outcome
    const answer: Option.Option<Result.Result<unknown, unknown>> = Exit.isSuccess(exit)
      ? Option.some(Result.succeed(exit.value))
      : Option.map(Option.filter(Cause.findErrorOption(exit.cause), work.isAnswer), Result.fail)
    if (Option.isSome(answer)) {
      return Result.match(Result.try(() => work.results().encode(answer.value)), {
        onSuccess: (result): Action => ({ _tag: "Answers", result }),
        onFailure: (): Action => ({ _tag: "Unsupported", why: "its result does not match its Schema" }),
      })
    }
    const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
    if (hasStandIn && !hasCause && Exit.hasDies(exit)) this.defects.getOrInsert(work.name, messageOf(error))
    return hasStandIn || hasCause ? { _tag: "Fails" } : { _tag: "Outside", why: `it fails here: ${messageOf(error)}` }
  }
}

const isMissing = ({ exit }: Answer): boolean => exit === undefined

const asking = (asked: ReadonlyArray<Admitted | string>): Action => {
  const why = asked.find(Predicate.isString)
  return why === undefined
    ? { _tag: "Calls", requests: asked.filter((one) => typeof one !== "string") }
    : { _tag: "Unsupported", why }
}

/** Whether it matters that the job's code has done this. A bare success is also what its Schemas would give. */
const tellsMore = (action: Action): boolean =>
  action._tag === "Answers"
    ? !isSuccess(action.result) || fieldOf(action.result, "success") !== null
    : action._tag === "Calls" || action._tag === "Fails"

const cached = <A>(known: Map<string, A>, key: string, compute: () => A): A => {
  if (known.size >= maxCached) known.clear()
  const value = known.get(key) ?? compute()
  known.set(key, value)
  return value
}
