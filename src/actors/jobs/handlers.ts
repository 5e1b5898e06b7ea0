/**
 * Handles the due jobs of a type of actor, and the calls of their workers.
 *
 * @module
 */
import { Clock, Iterable, Option } from "effect"
import * as Table from "../../model/Table.ts"
import type { Call, Handlers, Program } from "../../replicated/ReplicatedService.ts"
import { freshId } from "../../services/Leases.ts"
import { queueOf } from "../../services/stores/queue/ofActors.ts"
import { countFailure } from "../../services/stores/queue/service.ts"
import { maxKeyLength } from "../limits.ts"
import { type Now, nowOf } from "../Now.ts"
import * as Outbox from "../Outbox.ts"
import { type State, type System, type Type, withSystem } from "../Type.ts"
import * as Legacy from "./legacy.ts"
import * as Lifecycle from "./lifecycle.ts"
import { deployExtensionMs, fullClaimLength, maxInlineLength, maxJobsPerCall, pieceLength } from "./limits.ts"
import type { Claim, Claimed, Demand, Held, Procedures } from "./procedures.ts"
import { ageAbove, extensionOf, type Lease, leaseOf } from "./Progress.ts"
import {
  afterSearch,
  demandOf,
  hasLeases,
  inLine,
  type IsExpired,
  lineOfSuspects,
  nextIn,
  type Standing,
} from "./turns.ts"

type Outbox = Outbox.Outbox

const partitionOf = ({ partition }: Call): number => partition?.number ?? 0

const isFreeIn = ({ isLocked }: Call) => (job: Outbox.Entry): boolean =>
  isLocked?.("state.system.outbox", Outbox.keyOf(job)) !== true

/** `undefined` while no job is locked. */
const expiryIn = (call: Call, nowMs: number): IsExpired | undefined =>
  call.hasLocks?.() === true ? (job) => job.dueMs !== null && job.dueMs <= nowMs && !isFreeIn(call)(job) : undefined

/** It needs the time only while there are leases. So the live query of an idle worker runs again only when a job changes. */
function* demandIn(outbox: Outbox, job: string, call: Call): Program<Demand> {
  const isExpired = hasLeases(outbox, job) ? expiryIn(call, yield* Clock.currentTimeMillis) : undefined
  return demandOf(outbox, job, partitionOf(call), isExpired)
}

/** Handles a job that is due. */
export function* onDue(type: Type, system: System, job: Outbox.Job, call: Call): Program<Outbox> {
  const now = yield* nowOf(call)
  const { outbox } = system
  if (Legacy.mustOffer(system, call)) return yield* Legacy.offer(type, outbox, job, now)
  return (yield* Legacy.takeOver(type, outbox, job, call)) ??
    (yield* Lifecycle.advance(type, outbox, Lifecycle.begun(job, now), partitionOf(call), now))
}

/**
 * A pause ends at a date. Its entry is due by the service's time, which is late after an outage or a jump of the date. This only makes such
 * entries due, so the check of each payload is a run of its own.
 */
const endPauses = (before: Outbox, job: string, call: Call, { dateMs, nowMs }: Now): Outbox => {
  let outbox = before
  let length = 0
  for (const paused of Iterable.take(inLine(before, job, "paused"), maxJobsPerCall)) {
    if (paused.progress.sinceMs > dateMs || length > fullClaimLength) break
    const isLate = paused.dueMs !== null && paused.dueMs > nowMs
    if (isLate && isFreeIn(call)(paused)) outbox = Table.set(outbox, { ...paused, dueMs: nowMs })
    length += paused.payload.length
  }
  return outbox
}

/** How many jobs a claim may take. Only one node runs them at a time, so a bad one cannot take down a majority at once. */
const roomFor = (
  outbox: Outbox,
  { concurrency, count, ended = [], job, node }: Claim,
  call: Call,
  { nowMs }: Now,
): number => {
  const isExpired = expiryIn(call, nowMs)
  const demand = demandOf(outbox, job, partitionOf(call), isExpired)
  const isElsewhere = node !== null && demand.node !== null && demand.node !== node
  const isLeased = ({ entry, ticket }: Held) =>
    Option.exists(
      Table.get(Table.unlocked(outbox), entry),
      (one) => leaseOf(one.progress)?.ticket === ticket && isExpired?.(one) !== true,
    )
  return isElsewhere ? 0 : Math.min(count, concurrency - demand.running + ended.filter(isLeased).length)
}

/**
 * No lease can be renewed while its type waits for a migration, so it is extended before that. An extension never shrinks, since
 * its worker might not hear of that. A node's own attempts get none: if it were killed, they would keep all other nodes from jobs.
 */
const outlastingDeploy = (lease: Lease, { service }: Outbox.Job, call: Call): Lease =>
  lease.node === null && call.expectsMigration?.(service) === true
    ? { ...lease, extensionMs: Math.max(lease.extensionMs ?? 0, deployExtensionMs) }
    : lease

function* beginAttempt(outbox: Outbox, job: Lifecycle.Begun, { node, wants }: Claim, call: Call) {
  const { id, payload, progress: { aloneMs, attempts, cancellation, history = null, renewals } } = job
  const ticket = yield* freshId
  const granted = {
    ticket,
    partition: partitionOf(call),
    node,
    renewals: 0,
    isAlone: wants === "suspect alone",
    ...Lifecycle.extensionFor(job, call.longestRunMs),
  }
  const lease = outlastingDeploy(granted, job, call)
  const running = Lifecycle.leased(Lifecycle.changed(job, { attempts: attempts + 1 }), lease, yield* nowOf(call))
  const { restoreIndex } = call
  const held = { entry: Outbox.keyOf(job), id, ticket, ...restoreIndex !== undefined && { restoreIndex } }
  const claimed: Claimed = {
    held,
    attempt: attempts + 1,
    ...job.progress.hasWaited && { hasWaited: true },
    ...job.progress.workId !== undefined && { workId: job.progress.workId },
    ...cancellation && { cancellation },
    payload: payload.length > maxInlineLength ? payload.length : payload,
    ...job.version !== undefined && { version: job.version },
    history,
    hasNext: Outbox.hasNext(Table.unlocked(outbox), job),
    ...extensionOf(lease),
    ...aloneMs !== undefined && renewals !== undefined && { suspect: { aloneMs, ageMs: ageAbove(renewals) } },
  }
  return { outbox: Table.set(outbox, running), claimed }
}

/** Deals with a job that has its turn, but cannot begin an attempt. Returns `undefined` if it can. */
function* passOver(type: Type, outbox: Outbox, job: Lifecycle.Begun, call: Call): Program<Outbox | undefined> {
  if (!type.isOwned(job, call.partition)) return outbox
  const adopted = yield* Legacy.takeOver(type, outbox, job, call)
  if (adopted !== undefined) return adopted
  const now = yield* nowOf(call)
  return Lifecycle.lacksRoom(type, outbox, job, now) ? yield* Lifecycle.holdBack(outbox, job, now) : undefined
}

function* claim(type: Type, before: Outbox, asked: Claim, call: Call) {
  const now = yield* nowOf(call)
  let outbox = endPauses(before, asked.job, call, now)
  let standing: Standing = asked
  let length = 0
  const room = roomFor(outbox, asked, call, now)
  const locked = new Set(asked.ended?.map(({ entry: [actor] }) => actor))
  const isSkipped = ({ progress }: Lifecycle.Begun) => asked.skipsLost === true && progress.isLost === true
  const isFree = (job: Lifecycle.Begun) => !locked.has(job.actor) && !isSkipped(job) && isFreeIn(call)(job)
  const line = asked.wants === "ready" ? "ready" : lineOfSuspects(outbox, asked.job)
  const jobs: Array<Claimed> = []
  for (let turns = 0; turns < maxJobsPerCall && jobs.length < room; turns++) {
    const next = nextIn(outbox, asked.job, line, standing, isFree)
    if (next === undefined) {
      standing = { ...standing, after: afterSearch(outbox, asked.job, line, standing.after) ?? standing.after }
      break
    }
    const [job, afterwards] = next
    if (length > 0 && length + job.payload.length > fullClaimLength) break
    standing = afterwards
    const passed = yield* passOver(type, outbox, job, call)
    if (passed !== outbox) length += job.payload.length
    if (passed !== undefined) {
      outbox = passed
      continue
    }
    const begun = yield* beginAttempt(outbox, job, asked, call)
    outbox = begun.outbox
    jobs.push(begun.claimed)
  }
  const { after, origins } = standing
  // The next claim must fit into a call, whatever the length of that key.
  return { outbox, jobs, after: after.slice(0, maxKeyLength), ...origins && { origins } }
}

/**
 * A result counts even if it comes after its lease, so a job that has succeeded does not run again. But after a restore the
 * earlier jobs of its lane run again, and it must follow them.
 */
const countsLate = (job: Outbox.Job, { restoreIndex }: Held, call: Call): boolean =>
  restoreIndex === call.restoreIndex && Lifecycle.isBegun(job) && job.progress.attempts > 0

/** They find the job that a worker names. */
const findersOf = (type: Type) => {
  const jobAt = (state: State, { entry: key, id }: Omit<Held, "ticket">, { partition }: Call) => {
    const entry = type.entryAt(state, key, partition)
    return entry !== undefined && Outbox.isJob(entry) && entry.id === id ? entry : undefined
  }
  const leasedAt = (state: State, held: Held, call: Call) => {
    const job = jobAt(state, held, call)
    if (job === undefined || !Lifecycle.isBegun(job)) return undefined
    const lease = leaseOf(job.progress)
    return lease?.ticket === held.ticket ? { job, lease, mayGoOn: job.progress.stage._tag === "Running" } : undefined
  }
  return { jobAt, leasedAt }
}

export const handlersOf = (type: Type): Handlers<Procedures, State, never> => {
  const { jobAt, leasedAt } = findersOf(type)
  return {
    *_demand(state, { job }, call) {
      return [state, yield* demandIn(state.system.outbox, job, call)]
    },
    *_claim(state, asked, call) {
      const { outbox, ...claimed } = yield* claim(type, state.system.outbox, asked, call)
      return [withSystem(state, { outbox }), { ...claimed, demand: yield* demandIn(outbox, asked.job, call) }]
    },
    *_payload(state, { from, ...held }, call) {
      const leased = leasedAt(state, held, call)
      return [state, leased?.mayGoOn === true ? leased.job.payload.slice(from, from + pieceLength) : null]
    },
    *_holds(state, held, call) {
      const leased = leasedAt(state, held, call)
      if (leased?.mayGoOn !== true) return [state, false]
      return [
        state,
        isFreeIn(call)(leased.job) || expiryIn(call, yield* Clock.currentTimeMillis)?.(leased.job) !== true,
      ]
    },
    *_renew(state, { isAlone, ...held }, call) {
      const leased = leasedAt(state, held, call)
      if (leased === undefined) return [state, { mayGoOn: false }]
      const lease = outlastingDeploy(leased.lease, leased.job, call)
      const job = Lifecycle.renewed(leased.job, lease, isAlone, partitionOf(call), yield* nowOf(call))
      const renewal = { mayGoOn: leased.mayGoOn, ...extensionOf(lease) }
      return [withSystem(state, { outbox: Table.set(state.system.outbox, job) }), renewal]
    },
    *_identify(state, { workId, ...held }, call) {
      const leased = leasedAt(state, held, call)
      if (leased?.mayGoOn !== true) return [state, false]
      const job = Lifecycle.changed(leased.job, { workId })
      return [withSystem(state, { outbox: Table.set(state.system.outbox, job) }), true]
    },
    *_report(state, { outcome, ...held }, call) {
      const job = jobAt(state, held, call)
      if (job === undefined) return [state, false]
      const now = yield* nowOf(call)
      if (outcome._tag === "Ended" && outcome.ending.error !== null) yield* countFailure(queueOf(job.procedure))
      if (Lifecycle.isBegun(job) && leaseOf(job.progress)?.ticket === held.ticket) {
        const outbox = yield* Lifecycle.settle(type, state.system.outbox, job, outcome, now)
        return [withSystem(state, { outbox }), true]
      }
      if (outcome._tag !== "Ended" || !countsLate(job, held, call)) return [state, false]
      const outbox = yield* Lifecycle.stop(type, state.system.outbox, job, outcome.ending, now)
      return [withSystem(state, { outbox }), false]
    },
    *_finish(state, { error, result, ...named }, call) {
      const job = jobAt(state, named, call)
      const outbox = job &&
        (yield* Legacy.finish(type, state.system.outbox, job, { result, error }, yield* nowOf(call)))
      return [outbox === undefined ? state : withSystem(state, { outbox }), undefined]
    },
    *_isRunning(state, named, call) {
      const job = jobAt(state, named, call)
      return [state, job !== undefined && Legacy.mayRun(job)]
    },
    _adopt: (state, { after, job }, call) => Legacy.adopt(type, state, job, after, call),
  }
}
