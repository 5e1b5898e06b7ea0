/**
 * Decides which job a worker gets next. Actors take turns in a fixed order, and one with fewer running attempts goes
 * first. So the backlog of one actor makes another wait only until some attempt ends.
 *
 * One call may also make thousands of actors enqueue a job each. So after a job whose chain has begun at another actor, the
 * origins of chains have a turn, in a round of their own. The timers that one fan-out has set count as one origin there.
 *
 * Nothing here takes a lock, so a transaction holds up only the jobs that it has touched.
 *
 * @module
 */
import { Option } from "effect"
import { violated } from "../../internal/invariant.ts"
import * as Table from "../../model/Table.ts"
import { queueOf } from "../../services/stores/queue/ofActors.ts"
import { type Entry, isBuilt, ofBegunJobs, originOf, originOfJob, type Outbox } from "../Outbox.ts"
import { type Begun, isBegun } from "./lifecycle.ts"
import { maxJobsPerCall } from "./limits.ts"
import type { Demand, OriginTurn } from "./procedures.ts"
import { extensionOf, leaseOf, type Line, positionOf } from "./Progress.ts"

const index = "jobRounds"

const searched = (outbox: Outbox): Outbox => Table.unlocked(ofBegunJobs(outbox))

const asBegun = (entry: Entry): Begun =>
  isBegun(entry) ? entry : violated("an entry that is no job stands in a line of jobs")

const begunIn = (found: Option.Option<Entry>): Begun | undefined =>
  Option.isSome(found) ? asBegun(found.value) : undefined

/** The first job in a line, of an actor after a given one. */
const firstIn = (outbox: Outbox, job: string, line: Line, after?: string): Begun | undefined =>
  begunIn(
    Table.first(searched(outbox), {
      index,
      prefix: [job, line],
      gt: after === undefined ? undefined : [job, line, positionOf(after)],
    }),
  )

/** All jobs in a line. */
export function* inLine(outbox: Outbox, job: string, line: Line): Generator<Begun> {
  for (const entry of Table.range(searched(outbox), { index, prefix: [job, line] })) yield asBegun(entry)
}

/** The first job of each owner, once round from an owner on. */
function* round(
  first: (after?: string) => Begun | undefined,
  ownerOf: (job: Begun) => string,
  after: string,
): Generator<Begun> {
  for (let next = first(after); next; next = first(ownerOf(next))) yield next
  for (let next = first(); next && positionOf(ownerOf(next)) <= positionOf(after); next = first(ownerOf(next))) {
    yield next
  }
}

const runningOf = (outbox: Outbox, job: string, { actor }: Begun): number =>
  Table.count(searched(outbox), { index, prefix: [job, "running", positionOf(actor)] })

/** The search ends at the first actor that has none running, which is soon. */
const nextOfActors = (
  outbox: Outbox,
  job: string,
  line: Line,
  after: string,
  isFree: (job: Begun) => boolean,
): Begun | undefined => {
  let best: { readonly next: Begun; readonly running: number } | undefined
  const first = (after?: string) => firstIn(outbox, job, line, after)
  for (const next of round(first, ({ actor }) => actor, after).take(maxJobsPerCall).filter(isFree)) {
    const running = runningOf(outbox, job, next)
    if (running === 0) return next
    if (best === undefined || running < best.running) best = { next, running }
  }
  return best?.next
}

const beganElsewhere = (job: Begun): boolean => originOfJob(job) !== originOf(job.service, { actor: job.actor })

const nextOfOrigins = (
  outbox: Outbox,
  job: string,
  after: string,
  isFree: (job: Begun) => boolean,
): Begun | undefined => {
  if (!isBuilt(outbox, "jobOrigins")) return undefined
  const first = (after?: string) => {
    const gt = after === undefined ? undefined : [job, positionOf(after)] as const
    return begunIn(Table.first(Table.unlocked(outbox), { index: "jobOrigins", prefix: [job], gt }))
  }
  return round(first, originOfJob, after).take(maxJobsPerCall).find(isFree)
}

/** Where a worker stands in both rounds. */
export interface Standing {
  /** The actor that has had the last turn. */
  readonly after: string
  readonly origins?: OriginTurn
}

/** The job whose turn it is, and where its worker stands once it has taken that. */
export const nextIn = (
  outbox: Outbox,
  job: string,
  line: Line,
  { after, origins }: Standing,
  isFree: (job: Begun) => boolean,
): readonly [Begun, Standing] | undefined => {
  const ofOrigin = origins?.isNext && line === "ready" ? nextOfOrigins(outbox, job, origins.after, isFree) : undefined
  if (ofOrigin !== undefined) return [ofOrigin, { after, origins: { after: originOfJob(ofOrigin), isNext: false } }]
  const next = nextOfActors(outbox, job, line, after, isFree)
  return next && [next, { after: next.actor, origins: { after: origins?.after ?? "", isNext: beganElsewhere(next) } }]
}

/** Where to go on after a search in vain, if that has not come round. Transactions may have locked the jobs of many actors. */
export const afterSearch = (outbox: Outbox, job: string, line: Line, after: string): string | undefined =>
  round((after) => firstIn(outbox, job, line, after), ({ actor }) => actor, after)
    .drop(maxJobsPerCall - 1).next().value?.actor

/** Prime suspects go before the others. */
export const lineOfSuspects = (outbox: Outbox, job: string): Line =>
  firstIn(outbox, job, "prime") === undefined ? "suspect" : "prime"

/** Whether a lease has run out, and is only still there because a transaction has locked its job. It takes no place. */
export type IsExpired = (job: Entry) => boolean

/** How many leases take a place, and the latest of them. */
const leasesIn = (outbox: Outbox, job: string, isExpired: IsExpired | undefined) => {
  const range = { index: "jobStates", prefix: [queueOf(job), "running"], reverse: true } as const
  const count = Table.count(outbox, { index, prefix: [job, "running"] })
  if (isExpired === undefined) return { count, latest: begunIn(Table.first(outbox, range)) }
  const all = Array.from(Table.range(outbox, range))
  return { count: count - all.filter(isExpired).length, latest: all.find((one) => !isExpired(one)) }
}

/** Whether any attempt at a job has a lease. */
export const hasLeases = (outbox: Outbox, job: string): boolean => firstIn(outbox, job, "running") !== undefined

/** Without `isExpired`, no lease is. */
export const demandOf = (observed: Outbox, job: string, partition: number, isExpired?: IsExpired): Demand => {
  const outbox = searched(observed)
  const leases = leasesIn(outbox, job, isExpired)
  const lease = leaseOf(leases.latest?.progress)
  const lost = begunIn(Table.first(outbox, { index: "jobLosses", prefix: [job], reverse: true }))
  const suspects = lineOfSuspects(outbox, job)
  const next = nextOfActors(outbox, job, "ready", "", () => true)
  return {
    isReady: next !== undefined,
    leastRunning: next === undefined ? 0 : runningOf(outbox, job, next),
    suspectMs: firstIn(outbox, job, suspects)?.progress.aloneMs ?? null,
    isPrime: suspects === "prime",
    running: leases.count,
    node: lease?.partition === partition ? lease.node : null,
    ...extensionOf(lease),
    losses: lost === undefined ? 0 : lost.progress.losses,
    pausedUntilMs: firstIn(outbox, job, "paused")?.progress.sinceMs ?? null,
  }
}
