/**
 * The migrations of the results that wait for the `onResult` of one job.
 *
 * The worker notes its steps in the JSON of the result, since it may run another version than the one that enqueued the job. A
 * version that knows no such note refuses it as an unknown field, so nothing is converted twice.
 *
 * @module
 */
import { Predicate, type Schema, Struct } from "effect"
import { checkOptions } from "../../internal/options.ts"
import type { OfPayload } from "../../replicated/machine/deploy/Migration.ts"
import { check, isFields, PayloadMigrations, type Reading, type Waiting, within } from "../PayloadMigrations.ts"

/** The steps that convert the waiting results of a job, the oldest first. Make them with `Migration.payload`. */
export interface ResultSteps {
  /** For values of the Schema `success`. Default: none. */
  readonly success?: ReadonlyArray<OfPayload>
  /** For values of the Schema `error`. They never get a `JobFailed`. Default: none. */
  readonly error?: ReadonlyArray<OfPayload>
}

/** A result that a job's own Schemas describe, and its steps. */
interface Answer {
  readonly steps: PayloadMigrations
  readonly json: Schema.JsonObject
  readonly version: number | undefined
}

/** Where the message for `onResult` has the result. */
const place = ["payload", "result"]

const isJobFailed = (failure: unknown): boolean => Predicate.isTagged(failure, "JobFailed")

/** The steps for the successes and the declared errors of a job. */
export class ResultMigrations {
  private readonly ofSuccess: PayloadMigrations
  private readonly ofError: PayloadMigrations
  private readonly hasSteps: boolean

  /** Throws if these are no such steps. */
  constructor(job: string, steps: ResultSteps = {}) {
    const owner = `"resultMigrations" of the job "${job}"`
    if (Array.isArray(steps)) throw new TypeError(`${owner} is a list; write { success: [step] } or { error: [step] }`)
    checkOptions(owner, steps, { success: "array", error: "array" }, "all")
    const { error = [], success = [] } = steps
    check(owner, success)
    check(owner, error)
    this.ofSuccess = new PayloadMigrations(success, { path: ["success"], noun: "result" })
    this.ofError = new PayloadMigrations(error, { path: ["failure"], noun: "error" })
    this.hasSteps = success.length + error.length > 0
  }

  /** Notes that a result has this version's form, unless it has a note. */
  stamped(result: string): string {
    const answer = this.hasSteps ? this.answerIn(JSON.parse(result)) : undefined
    if (answer === undefined || answer.version !== undefined) return result
    return JSON.stringify({ ...answer.json, ...answer.steps.stamp })
  }

  /** Whether a version with fewer, more or other steps has made a result, as during a deploy. */
  isOfOtherVersion(result: Schema.Json): boolean {
    const answer = this.answerIn(result)
    return answer !== undefined && answer.version !== answer.steps.stamp.version
  }

  /** A result in this version's form. Throws if a step fails, or if a version with other steps has made it. */
  read(result: Schema.Json): Schema.Json {
    const answer = this.answerIn(result)
    if (answer === undefined || (!this.hasSteps && answer.version === undefined)) return result
    return answer.steps.read({ payload: JSON.stringify(answer.json), version: answer.version })
  }

  /** Reads the messages for `onResult`. Each has the job's payload too, which passes these steps. */
  withPayload(ofPayload: PayloadMigrations): Reading {
    return {
      read: (waiting) => within(ofPayload.read(waiting), place, (result) => this.read(result)),
      pendingFor: (waiting) => [...ofPayload.pendingFor(waiting), ...this.pendingFor(waiting)],
    }
  }

  private pendingFor({ payload }: Waiting): ReadonlyArray<string> {
    const answer = this.hasSteps ? this.answerIn(JSON.parse(payload).payload.result) : undefined
    return answer === undefined ? [] : answer.steps.pendingFor(answer)
  }

  /** `undefined` for a `JobFailed`, and for the text that stands for a result which its Schema has refused. */
  private answerIn(result: Schema.Json): Answer | undefined {
    if (!isFields(result) || isJobFailed(result.failure)) return undefined
    return {
      steps: result._tag === "Success" ? this.ofSuccess : this.ofError,
      json: Struct.omit(result, ["version"]),
      version: Predicate.isNumber(result.version) ? result.version : undefined,
    }
  }
}
