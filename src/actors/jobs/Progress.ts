/**
 * How far a job has come. It is part of the job's entry in the outbox, so it moves with the actor in a split.
 *
 * @module
 */
import { Schema } from "effect"
import { ofText } from "../../model/hash.ts"
import type { JobState } from "../../services/stores/queue/operators.ts"
import { queueOf } from "../../services/stores/queue/ofActors.ts"
import { renewalMs } from "./limits.ts"

/** How a job has ended. `result` is the JSON for `onResult`. Without that handler, an `error` is kept for an operator. */
export const Ending = Schema.Struct({ result: Schema.String, error: Schema.NullOr(Schema.String) })
export type Ending = typeof Ending.Type

/** A worker's right to one attempt. It ends when its entry is due. */
export const Lease = Schema.Struct({
  ticket: Schema.String,
  /** The partition whose time measures it. */
  partition: Schema.Natural,
  /** The node of that partition on which the attempt runs, if it does. */
  node: Schema.NullOr(Schema.String),
  renewals: Schema.Natural,
  /** Whether this attempt is to blame if its process ends. */
  isAlone: Schema.Boolean,
  /** How much longer than usual it lasts. */
  extensionMs: Schema.optionalKey(Schema.Natural),
})
export type Lease = typeof Lease.Type

/** The extension of a lease, as fields to spread. */
export const extensionOf = (lease: Lease | undefined): Pick<Lease, "extensionMs"> =>
  lease?.extensionMs === undefined ? {} : { extensionMs: lease.extensionMs }

export const Stage = Schema.Union([
  /** It waits for a worker. */
  Schema.TaggedStruct("Ready", {}),
  /** It waits for the date `sinceMs`, as its Schedule says. */
  Schema.TaggedStruct("Paused", {}),
  /** It waits for a version that can read it. */
  Schema.TaggedStruct("Stuck", {}),
  Schema.TaggedStruct("Running", { lease: Lease }),
  /** Its end is decided, but it holds its lane until its attempt has stopped. A discarded job has no ending. */
  Schema.TaggedStruct("Stopping", { lease: Lease, ending: Schema.NullOr(Ending) }),
  /** It has left its lane, and waits for an operator. */
  Schema.TaggedStruct("Failed", {}),
])
export type Stage = typeof Stage.Type

/** One step of a Schedule, counted from 0, and the date at which it was taken. */
export const Mark = Schema.Struct({
  step: Schema.Natural,
  atMs: Schema.Finite,
  /** Present if a part of the Schedule ended there. It lists the conditions that said no, by the order of their calls. */
  refusals: Schema.optionalKey(Schema.Array(Schema.Natural)),
})
export type Mark = typeof Mark.Type

/** What a Schedule needs to go on in another process. See `Retries.ts`. */
export const History = Schema.Struct({
  steps: Schema.Natural,
  /** The date of its set-up: the start of the first attempt that failed. */
  beganMs: Schema.optionalKey(Schema.Finite),
  /** The first step, the latest ones, and those at which a part ended. */
  marks: Schema.Array(Mark),
  /** The failed attempts of an older version, which the Schedule has yet to count. */
  uncounted: Schema.optionalKey(Schema.Natural),
})
export type History = typeof History.Type

export const Progress = Schema.Struct({
  stage: Stage,
  /** The date at which its stage began, or at which its pause ends. */
  sinceMs: Schema.Finite,
  /** How many attempts have begun, and how many of those were lost. */
  attempts: Schema.Natural,
  losses: Schema.Natural,
  /** How many attempts in a row a worker has given back, because it was stopped. */
  interruptions: Schema.optionalKey(Schema.Natural),
  /** Present once an attempt has given up its place. See `Waiting.ts`. */
  hasWaited: Schema.optionalKey(Schema.Literal(true)),
  /** The id of its work elsewhere, once an attempt is about to start that. */
  workId: Schema.optionalKey(Schema.String),
  /** Present if it was cancelled, but an attempt has yet to stop its work elsewhere. It is how the job then ends. */
  cancellation: Schema.optionalKey(Ending),
  /** Present if an operator has discarded it meanwhile. Then it ends without a result. */
  isDiscarded: Schema.optionalKey(Schema.Literal(true)),
  /** Present from a loss until an attempt has finished. */
  isLost: Schema.optionalKey(Schema.Literal(true)),
  /** Only a suspect has it: for how long its next attempt must have a process to itself. See `Trials.ts`. */
  aloneMs: Schema.optionalKey(Schema.Natural),
  /** Whether more speaks against this suspect than that it was lost with others. */
  isPrime: Schema.optionalKey(Schema.Boolean),
  /** How often the lease of a suspect's last attempt was renewed, which tells at what age it was lost. */
  renewals: Schema.optionalKey(Schema.Natural),
  /** Why the latest attempt failed. */
  error: Schema.optionalKey(Schema.String),
  history: Schema.optionalKey(History),
})
export type Progress = typeof Progress.Type

/** An age that is surely above that of an attempt with so many renewals. */
export const ageAbove = (renewals: number): number => (renewals + 2) * renewalMs

/** The lease of a stage, if an attempt is under way. */
export const leaseOf = (progress: Progress | undefined): Lease | undefined =>
  progress !== undefined && "lease" in progress.stage ? progress.stage.lease : undefined

const states: Record<Stage["_tag"], JobState> = {
  Ready: "ready",
  Paused: "delayed",
  Stuck: "delayed",
  Running: "running",
  Stopping: "running",
  Failed: "failed",
}

/** The state that an operator sees. */
export const stateOf = ({ stage }: Progress): JobState => states[stage._tag]

/** Where a job stands among all others. Stored rows have these keys, so an edit needs a new name for their index. */
export const placeOf = (job: string, progress: Progress) => [queueOf(job), stateOf(progress), progress.sinceMs] as const

/** The lines that a claim looks at. */
export type Line = "ready" | "suspect" | "prime" | "running" | "paused"

/** Where an actor stands in a round. By its plain key, a round would never end while ever higher keys arrive. */
export const positionOf = (actor: string): string => `${(ofText(actor) >>> 0).toString(16).padStart(8, "0")}${actor}`

/** So many retries go before the new jobs of their actor, and keep to their Schedule. Endless ones must not starve those. */
const promptRetries = 16

/** Where a job stands in its line. Stored rows have these keys too. */
export const turnOf = (
  job: string,
  actor: string,
  { aloneMs, attempts, isPrime, sinceMs, stage }: Progress,
): readonly [job: string, line: Line, position: string, rank: number, sinceMs: number] | undefined => {
  const isPrompt = attempts > 0 && attempts <= promptRetries
  const suspicion = isPrime ? "prime" : "suspect"
  switch (stage._tag) {
    case "Ready":
      return [job, aloneMs === undefined ? "ready" : suspicion, positionOf(actor), isPrompt ? 0 : 1, sinceMs]
    case "Running":
    case "Stopping":
      return [job, "running", positionOf(actor), 0, sinceMs]
    case "Paused":
      return [job, "paused", "", 0, sinceMs]
    default:
      return undefined
  }
}

/** Where a ready job stands in the round of origins. Stored rows have these keys too. */
export const turnOfOrigin = (
  job: string,
  origin: string,
  { aloneMs, sinceMs, stage }: Progress,
): readonly [job: string, position: string, sinceMs: number] | undefined =>
  stage._tag === "Ready" && aloneMs === undefined ? [job, positionOf(origin), sinceMs] : undefined

/** Where a job stands among those that may harm the process of their next attempt. Stored rows have these keys too. */
export const lossOf = (job: string, { isLost, losses, stage }: Progress): readonly [string, number] | undefined =>
  isLost && stage._tag !== "Failed" ? [job, losses] : undefined
