/**
 * How a job moves from one stage to the next, within the outbox.
 *
 * The first job of a lane is always due at some time: when its lease or its pause ends, or when it is time to check again that
 * this version can read it. So no job is forgotten, even by a leader of an older version, which knows only that time.
 *
 * @module
 */
import { Effect, Iterable, Option, type Schema } from "effect"
import { invariant, violated } from "../../internal/invariant.ts"
import * as Table from "../../model/Table.ts"
import type { Program } from "../../replicated/ReplicatedService.ts"
import { queueOf } from "../../services/stores/queue/ofActors.ts"
import { countFailure, countLostLease } from "../../services/stores/queue/service.ts"
import { resultProcedureOf } from "../admin.ts"
import { backOff, warn } from "../faults.ts"
import { keptError } from "../keptError.ts"
import type { Now } from "../Now.ts"
import * as Outbox from "../Outbox.ts"
import { chargeResult, hasTooManyResults } from "../Room.ts"
import type { Type } from "../Type.ts"
import { faultIn, faultOfJob } from "../unreadable.ts"
import { failure, failureOfSize } from "./failures.ts"
import * as limits from "./limits.ts"
import type { Outcome } from "./procedures.ts"
import { ageAbove, type Ending, type Lease, leaseOf, type Progress, type Stage } from "./Progress.ts"
import { isWaiter } from "./Waiting.ts"
import { works } from "./Work.ts"

type Outbox = Outbox.Outbox
type Job = Outbox.Job

/** The first job of a lane, from when it is first due. */
export type Begun = Job & { readonly progress: Progress }

export const isBegun = (entry: Outbox.Entry): entry is Begun => Outbox.isJob(entry) && entry.progress !== undefined

export const begun = (job: Job, { dateMs }: Now): Begun =>
  isBegun(job) ? job : { ...job, progress: { stage: { _tag: "Ready" }, sinceMs: dateMs, attempts: 0, losses: 0 } }

/** A job with other parts of its progress. */
export const changed = (job: Begun, parts: Partial<Progress>): Begun => ({
  ...job,
  progress: { ...job.progress, ...parts },
})

/** A job in another stage. It keeps its age if only the fields of the stage differ. */
const moved = (job: Begun, stage: Stage, { dateMs }: Now): Begun =>
  changed(job, stage._tag === job.progress.stage._tag ? { stage } : { stage, sinceMs: dateMs })

/** A worker has shown that it can read the job. */
const readable = ({ fault: _, ...job }: Begun): Begun => job

// ---------------------------------------------------------------------------------------------------------------------
// Waiting.

/** A discarded job does not wait for a version that can read it, since that may never come. */
function* makeStuck(outbox: Outbox, job: Begun, fault: string, now: Now): Program<Outbox> {
  if (!isDiscarded(job)) {
    return yield* backOff(outbox, moved(job, { _tag: "Stuck" }, now), fault, now, limits.maxStuckMs)
  }
  yield* warn(job, `is deleted, but its workflow may still run, so use "synod workflows cancel": ${fault}`)
  return Outbox.remove(outbox, job, now)
}

/** An entry whose run was stopped. A job's check has not ended, so claims must neither meet it nor count it as running. */
export const afterStop = (entry: Outbox.Entry, now: Now): Outbox.Entry =>
  isBegun(entry) && entry.progress.stage._tag !== "Stopping" ? moved(entry, { _tag: "Stuck" }, now) : entry

const sendsResult = (type: Type, job: Job): boolean => job.isAwaited === true || type.awaited.has(job.procedure)

/** A result cannot be refused, so a job must not begin while its actor has no room for one. */
export const lacksRoom = (type: Type, outbox: Outbox, job: Job, now: Now): boolean =>
  !now.isReplayed && !isDiscarded(job) && sendsResult(type, job) && hasTooManyResults(outbox, job)

export const holdBack = (outbox: Outbox, job: Begun, now: Now): Program<Outbox> =>
  makeStuck(outbox, job, "too many results of its actor's jobs wait; it runs once they are handled or discarded", now)

/** A check reads the whole payload, so a huge one is checked only once. A worker that cannot read it will say so. */
const needsCheck = (type: Type, { payload, procedure, progress }: Begun, { dateMs }: Now): boolean => {
  const isNew = progress.attempts === 0 && progress.sinceMs === dateMs
  return payload.length <= limits.pieceLength || isNew || progress.stage._tag === "Stuck" || !type.jobs.has(procedure)
}

/** Offers a job to the workers, unless none could run it. */
export function* makeReady(type: Type, outbox: Outbox, job: Begun, now: Now): Program<Outbox> {
  if (lacksRoom(type, outbox, job, now)) return yield* holdBack(outbox, job, now)
  if (needsCheck(type, job, now)) {
    const fault = faultOfJob(type.jobs.get(job.procedure), job)
    if (fault !== undefined) return yield* makeStuck(outbox, job, fault, now)
    const tooLarge = failureOfSize("payload", job.payload, limits.maxPayloadBytes) ??
      failureOfSize("orderBy", Outbox.keyOf(job), limits.maxReportBytes, 2 * limits.envelopeBytes)
    if (tooLarge !== undefined) return yield* end(type, outbox, job, tooLarge, now)
  }
  return Table.set(outbox, { ...moved(job, { _tag: "Ready" }, now), dueMs: Outbox.recheckMsOf(job, now.nowMs) })
}

/** Lets a job wait for a date. */
export function* pause(type: Type, outbox: Outbox, job: Begun, untilMs: number, now: Now): Program<Outbox> {
  if (untilMs <= now.dateMs) return yield* makeReady(type, outbox, job, now)
  const paused = changed(job, { stage: { _tag: "Paused" }, sinceMs: untilMs })
  return Table.set(outbox, { ...paused, dueMs: now.nowMs + untilMs - now.dateMs })
}

/** Ends the pause of a job, as an operator asks. Returns `undefined` if it waits for another job. */
export const hasten = (outbox: Outbox, job: Job, now: Now): Outbox | undefined => {
  if (job.fault === undefined && !Outbox.isFirst(outbox, job)) return undefined
  if (leaseOf(job.progress) !== undefined) return outbox
  const isPaused = isBegun(job) && job.progress.stage._tag === "Paused"
  return Table.set(outbox, { ...isPaused ? changed(job, { sinceMs: now.dateMs }) : job, dueMs: now.nowMs })
}

/** Moves on a job that is due in a partition. */
export function* advance(type: Type, outbox: Outbox, job: Begun, partition: number, now: Now): Program<Outbox> {
  invariant(Outbox.isFirst(outbox, job), "a job is due before an earlier one of its lane")
  const { sinceMs, stage } = job.progress
  switch (stage._tag) {
    case "Ready":
    case "Stuck":
      return yield* makeReady(type, outbox, job, now)
    case "Paused":
      return yield* pause(type, outbox, job, sinceMs, now)
    case "Running":
    case "Stopping":
      // The time of the partition that has granted the lease may be far behind this one's.
      if (stage.lease.partition !== partition) {
        return Table.set(outbox, leased(job, within(stage.lease, partition), now))
      }
      if (stage._tag === "Stopping") return yield* stopped(type, outbox, job, stage.ending, now)
      return yield* lose(type, outbox, job, stage.lease, now)
    case "Failed":
      return violated("a job has failed, and is still in its lane")
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Attempts.

/** No worker can renew its lease while a handler runs. */
export const extensionFor = ({ progress: { losses } }: Begun, longestRunMs = 0): Pick<Lease, "extensionMs"> => {
  const { afterLoss, first, from } = limits.extensionMs
  if (longestRunMs <= from) return {}
  return { extensionMs: Math.ceil(Math.min(2 * longestRunMs, losses === 0 ? first : afterLoss)) }
}

/** A job under a lease that starts now. */
export const leased = (job: Begun, lease: Lease, now: Now): Begun => {
  const { stage } = job.progress
  const next: Stage = stage._tag === "Stopping" ? { ...stage, lease } : { _tag: "Running", lease }
  return { ...moved(job, next, now), dueMs: now.nowMs + limits.leaseMs + (lease.extensionMs ?? 0) }
}

const within = (lease: Lease, partition: number): Lease =>
  lease.partition === partition ? lease : { ...lease, partition, node: null }

export const renewed = (job: Begun, lease: Lease, isAlone: boolean, partition: number, now: Now): Begun => {
  // An acquittal comes between two regular renewals, and says nothing of the attempt's age.
  const renewals = isAlone ? lease.renewals + 1 : lease.renewals
  const next = { ...within(lease, partition), renewals, isAlone: lease.isAlone && isAlone }
  return leased(readable(job), next, now)
}

/**
 * Long enough to see an attempt end its process again. One that has lasted too long for that gets no time alone. But if others keep
 * ending its process, it gets more and more, until that is enough to finish.
 */
const aloneMsOf = ({ renewals }: Lease, losses: number): number => {
  if (losses > limits.maxLosses) return limits.maxAloneMs * 2 ** (losses - limits.maxLosses)
  const lastedMs = ageAbove(renewals)
  return lastedMs > limits.maxAloneMs ? 0 : lastedMs
}

function* lose(type: Type, outbox: Outbox, job: Begun, lease: Lease, now: Now): Program<Outbox> {
  const losses = job.progress.losses + 1
  const error = `attempt ${job.progress.attempts} was lost: its process ended, stood still, or could not reach ` +
    "the cluster, or no node served its type of actor"
  yield* countLostLease(queueOf(job.procedure))
  const isAtSameAge = job.progress.aloneMs !== undefined && job.progress.renewals === lease.renewals
  const isToBlame = lease.isAlone || (isAtSameAge && job.progress.isPrime === true && job.progress.aloneMs === 0)
  if (losses >= (isToBlame ? limits.maxLosses : limits.maxSharedLosses)) {
    const ending = failure(`the job was lost ${losses} times, so it may be what ends its process; ${error}`, "Lost")
    yield* Effect.logWarning(
      `the job ${job.service}.${job.procedure} from ${job.actor} is given up after ${losses} losses`,
    )
    return yield* end(type, outbox, changed(job, { losses }), ending, now)
  }
  yield* warn(job, `will run again, because ${error}`, "queues")
  const lost = changed(job, { losses, error, isLost: true })
  if (losses < limits.maxLosses - 1) return yield* makeReady(type, outbox, lost, now)
  const isPrime = isAtSameAge || losses > limits.maxLosses + 1
  const suspect = changed(lost, { aloneMs: aloneMsOf(lease, losses), isPrime, renewals: lease.renewals })
  return yield* makeReady(type, outbox, suspect, now)
}

/** It has harmed no process, so it is no suspect. */
function* exited(type: Type, outbox: Outbox, job: Begun, now: Now): Program<Outbox> {
  const losses = job.progress.losses + 1
  const error = `attempt ${job.progress.attempts} has called exit; throw an error in place of that`
  const lost = changed(job, { losses, error })
  if (losses < limits.maxLosses) return yield* makeReady(type, outbox, lost, now)
  return yield* end(type, outbox, lost, failure(`the job was lost ${losses} times; ${error}`, "Lost"), now)
}

function interrupted(type: Type, outbox: Outbox, job: Begun, now: Now): Program<Outbox> {
  const lease = leaseOf(job.progress) ?? violated("a job without a lease was given back")
  const { interruptions = 0 } = job.progress
  if (ageAbove(lease.renewals) > limits.harmlessAgeMs) return makeReady(type, outbox, job, now)
  if (interruptions < limits.maxInterruptions) {
    return makeReady(type, outbox, changed(job, { interruptions: interruptions + 1 }), now)
  }
  return lose(type, outbox, job, lease, now)
}

/** Takes the outcome of the attempt that holds the lease. */
export function* settle(type: Type, outbox: Outbox, job: Begun, outcome: Outcome, now: Now): Program<Outbox> {
  const { aloneMs: _aloneMs, interruptions: _interruptions, isLost: _isLost, ...cleared } = job.progress
  if (cleared.stage._tag === "Stopping") return yield* stopped(type, outbox, job, cleared.stage.ending, now)
  switch (outcome._tag) {
    case "Ended":
      return yield* end(type, outbox, job, outcome.ending, now)
    case "Failed": {
      yield* countFailure(queueOf(job.procedure))
      const progress = { ...cleared, error: keptError(outcome.error), history: outcome.history }
      return yield* pause(type, outbox, { ...readable(job), progress }, now.dateMs + outcome.pauseMs, now)
    }
    case "Interrupted":
      return yield* interrupted(type, outbox, readable(job), now)
    case "Waits": {
      const progress: Progress = { ...cleared, hasWaited: true }
      return yield* pause(type, outbox, { ...readable(job), progress }, now.dateMs + outcome.pauseMs, now)
    }
    case "Exited":
      return yield* exited(type, outbox, { ...readable(job), progress: cleared }, now)
    case "Declined": {
      const untried = changed(job, { attempts: cleared.attempts - 1 })
      if (outcome.fault === null) return yield* makeReady(type, outbox, untried, now)
      return yield* makeStuck(outbox, untried, outcome.fault, now)
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Endings.

/** Takes a job out of its lane, and sends its result if the actor takes that. */
export function* end(type: Type, before: Outbox, job: Job, ending: Ending | null, now: Now): Program<Outbox> {
  const outbox = Outbox.remove(before, job, now)
  if (ending === null || isDiscarded(job)) return outbox
  if (sendsResult(type, job)) {
    const hops = Outbox.hopsAfter(now.nowMs - Outbox.joinedMsOf(job), job.hops, now)
    const result = now.isReplayed ? resultOf(job, ending) : chargeResult(outbox, resultOf({ ...job, hops }, ending))
    const fault = now.isReplayed ? undefined : faultOfResult(type, job, ending)
    if (fault === undefined) return Outbox.append(outbox, result, now.nowMs)
    // In its lane, it would hold up the results of all later jobs.
    yield* warn(job, `has ended, and its result is set aside: ${fault}`)
    return Outbox.park(outbox, { ...result, number: 0, dueMs: null }, fault, now.nowMs)
  }
  if (ending.error === null) return outbox
  yield* warn(job, `has failed: ${ending.error}`)
  return Outbox.park(outbox, isBegun(job) ? moved(job, { _tag: "Failed" }, now) : job, ending.error, now.nowMs)
}

/** A worker sends a text in place of a result that its own Schema refuses. One of another version may have another Schema. */
const faultOfResult = ({ jobs }: Type, job: Job, { result }: Ending): string | undefined => {
  const worker = jobs.get(job.procedure)
  // A result comes with its payload, so cancelling a stuck job would only make a stuck message.
  const unreadable = leaseOf(job.progress) === undefined ? faultOfJob(worker, job) : undefined
  if (unreadable !== undefined) return unreadable
  const work = worker && works.get(worker.offer)
  const json: Schema.Json = JSON.parse(result)
  if (typeof json === "string") return json
  // Such a result is checked when its turn comes. If need be, it waits in its lane for a version that can read it.
  if (work === undefined || work.resultMigrations.isOfOtherVersion(json)) return undefined
  return faultIn(work.results(), work.resultMigrations.read(json))
}

const resultOf = (
  { actor, crowd, hops, origin, payload, procedure, provided, service, version }: Job,
  { result }: Ending,
): Outbox.Draft => ({
  actor,
  service,
  payload: `{"key":${actor},"payload":{"payload":${payload},"result":${result}}}`,
  hops,
  procedure: resultProcedureOf(procedure),
  dateMs: null,
  kind: "message",
  lane: Outbox.laneTo(service, actor),
  ...provided !== undefined && { provided },
  ...origin !== undefined && { origin },
  ...crowd !== undefined && { crowd },
  ...version !== undefined && { version },
})

/** The job in the stage "Stopping", with this ending; `undefined` if no attempt is under way. */
const stopping = (entry: Outbox.Entry, ending: Ending | null): Begun | undefined => {
  const lease = leaseOf(entry.progress)
  return lease && isBegun(entry) ? changed(readable(entry), { stage: { _tag: "Stopping", lease, ending } }) : undefined
}

/** Ends a job from the outside, as soon as no attempt is under way. The first ending counts. */
export function* stop(type: Type, outbox: Outbox, job: Job, ending: Ending, now: Now): Program<Outbox> {
  if (job.progress?.stage._tag === "Stopping") return outbox
  const held = stopping(job, ending)
  return held === undefined ? yield* end(type, outbox, job, ending, now) : Table.set(outbox, held)
}

/** Goes on with a job whose attempt was told to stop, and has. */
function stopped(type: Type, outbox: Outbox, job: Begun, ending: Ending | null, now: Now): Program<Outbox> {
  const needsAttempt = ending !== null && job.progress.cancellation !== undefined
  return needsAttempt ? makeReady(type, outbox, job, now) : end(type, outbox, job, ending, now)
}

const mayWorkElsewhere = ({ jobs }: Type, { procedure, progress }: Begun): boolean => {
  const worker = jobs.get(procedure)
  return progress.attempts > 0 && worker !== undefined && isWaiter(works.get(worker.offer))
}

/** Stops a job. If it may have started work elsewhere, it first gets an attempt that stops that work. */
export function* cancel(type: Type, outbox: Outbox, job: Job, ending: Ending, now: Now): Program<Outbox> {
  if (!isBegun(job) || !mayWorkElsewhere(type, job)) return yield* stop(type, outbox, job, ending, now)
  if (job.progress.cancellation !== undefined || job.progress.stage._tag === "Stopping") return outbox
  const marked = changed(job, { cancellation: ending })
  const held = stopping(marked, ending)
  return held === undefined ? yield* makeReady(type, outbox, marked, now) : Table.set(outbox, held)
}

/** Cancels the work of a job elsewhere, and drops its result. One purge takes many jobs, so it leaves their checks to other runs. */
const discardWithWork = (outbox: Outbox, job: Begun, now: Now): Outbox => {
  const cancellation = { ...failure("an operator has discarded the job", "Cancelled"), error: null }
  const marked = changed(job, { cancellation, isDiscarded: true })
  const ready = changed(readable(marked), { stage: { _tag: "Ready" }, sinceMs: now.dateMs })
  return Table.set(outbox, stopping(marked, cancellation) ?? { ...ready, dueMs: now.nowMs })
}

/**
 * Removes any entry without a trace. A job goes once its attempt has stopped, and so has its work elsewhere. A second discard does
 * not wait for that work.
 */
export const discard = (type: Type, outbox: Outbox, entry: Outbox.Entry, now: Now): Outbox => {
  const mustStopWork = !now.isReplayed && Outbox.isJob(entry) && !isDiscarded(entry)
  if (mustStopWork && isBegun(entry) && mayWorkElsewhere(type, entry)) return discardWithWork(outbox, entry, now)
  const held = stopping(entry, null)
  return held === undefined ? Outbox.remove(outbox, entry, now) : Table.set(outbox, held)
}

/** Whether a job is gone as soon as its attempt and its work elsewhere have stopped. */
export const isDiscarded = ({ progress }: Outbox.Entry): boolean =>
  progress?.isDiscarded === true || (progress?.stage._tag === "Stopping" && progress.stage.ending === null)

type Name = readonly [actor: string, job: string, name: string]

/** A handler must not wait for an index. So while that is being built, it goes through the jobs of its actor. */
const named = (outbox: Outbox, [actor, job, name]: Name): Iterable<Outbox.Entry> =>
  Outbox.isBuilt(outbox, "jobNames")
    ? Table.range(outbox, { index: "jobNames", equals: [actor, job, name] })
    : Iterable.filter(Table.range(outbox, { prefix: [actor, "job"] }), (it) => it.procedure === job && it.name === name)

/** Cancels the jobs with a name, for their actor. That is no fault, so an operator does not hear of it. */
export function* cancelNamed(type: Type, before: Outbox, name: Name, now: Now): Program<Outbox> {
  const ending = { ...failure("its actor has cancelled the job", "Cancelled"), error: null }
  let outbox = before
  for (const key of Array.from(named(before, name), Outbox.keyOf)) {
    // The end of the one before it may have changed it.
    const entry = Option.getOrThrow(Table.get(outbox, key))
    if (Outbox.isJob(entry)) outbox = yield* cancel(type, outbox, entry, ending, now)
  }
  return outbox
}
