/**
 * The steps of a story. They are plain JSON in the author's names, so that a test can hold them, and they keep their
 * meaning when other steps are left out or the program is mended.
 *
 * @module
 */
import type { Schema } from "effect"

/** An actor: the name of its type, and its key. A singleton and a plain service have the key `null`. */
export type Address = readonly [type: string, key: Schema.Json]

/** A client calls a procedure. */
export interface Call {
  readonly _tag: "Call"
  readonly to: Address
  readonly procedure: string
  readonly payload: Schema.Json
  /** What the middleware provides, by the keys of its services. */
  readonly caller?: Schema.JsonObject
  /** The texts that it has once answered. If it answers others now, later steps use those. Default: none. */
  readonly answered?: ReadonlyArray<string>
}

/** The next message from one actor to another arrives. The result of a job is a message from its actor to itself. */
export interface Message {
  readonly _tag: "Message"
  readonly from: Address
  readonly to: Address
  readonly procedure: string
}

/** The earliest timer of an actor fires, or its earliest dated message is sent. The date moves on if it has to. */
export interface Timer {
  readonly _tag: "Timer"
  readonly of: Address
  readonly procedure: string
}

/** Time passes, and timers that become due are late. */
export interface Wait {
  readonly _tag: "Wait"
  readonly ms: number
}

/** The attempt at a job makes its next call, gives way to another attempt, or ends the job. Time passes if it sleeps first. */
export interface OfJob {
  readonly _tag: "JobCall" | "JobAgain" | "JobEnd"
  readonly of: Address
  readonly job: string
  /** Its place among the jobs of this actor and name that can run. Default: 0. */
  readonly index?: number
  /** How it ends, as the JSON of a `Result`. Default: as its code says. */
  readonly result?: Schema.Json
  /** Which call arrives, if the attempt has made several at once. Default: 0. */
  readonly branch?: number
  /** What does not arrive, so that the job hears nothing of this call. Default: both arrive. */
  readonly loses?: "call" | "answer"
  /** The job has been cancelled, but this call was already on its way, or is that of a finalizer. Default: false. */
  readonly isLate?: boolean
  /** The call of a recorded job. */
  readonly call?: RecordedCall
}

/** A call that a job's code has made. If the answer differs now, nobody knows what that attempt does next. */
export interface RecordedCall extends Omit<Call, "_tag"> {
  readonly idempotencyKey?: string
  readonly answer: Schema.Json
}

/**
 * One thing that happens to a program's actors.
 *
 * @internal
 */
export type Step = Call | Message | Timer | Wait | OfJob

/** Steps from an empty cluster on. */
export interface Story {
  /** Decides what handlers and jobs draw from `Random`. */
  readonly seed: number
  /** Jobs whose own code calls actors or returns a value. Unless they have a stand-in, they take only the steps below. Default: none. */
  readonly recordedJobs?: ReadonlyArray<string>
  /** Whether it is about an invariant at rest. Its replay then fails if it cannot come to rest. Default: false. */
  readonly isAtRest?: boolean
  readonly steps: ReadonlyArray<Step>
}

/** Equal for equal addresses, provided that the fields of their keys are in one order. */
export const nameOf = ([type, key]: Address): string => `${type}/${JSON.stringify(key)}`

/** The actor at which a step happens. */
export const placeOf = (step: Step): Address | undefined => "to" in step ? step.to : "of" in step ? step.of : undefined

/** The kind of a step, without its keys and values. */
export const kindOf = (step: Step): string => {
  if (step._tag === "Wait") return step._tag
  return `${step._tag} ${placeOf(step)?.[0]} ${"job" in step ? step.job : step.procedure}`
}
