/**
 * Decides which job a worker gets next. Actors take turns in a fixed order, and one with fewer running attempts goes
 * first. So the backlog of one actor makes another wait only until some attempt ends.
 *
 * Nothing here takes a lock, so a transaction holds up only the jobs that it has touched.
 *
 * @module
 */
import { Option } from "effect"
import { violated } from "../../internal/invariant.ts"
import * as Table from "../../model/Table.ts"
import { queueOf } from "../../services/stores/queue/ofActors.ts"
import { type Entry, ofBegunJobs, type Outbox } from "../Outbox.ts"
import { type Begun, isBegun } from "./lifecycle.ts"
import { maxJobsPerCall } from "./limits.ts"
import type { Demand } from "./procedures.ts"
import { leaseOf, type Line, positionOf } from "./Progress.ts"

const index = "jobRounds"

const searched = (outbox: Outbox): Outbox => Table.unlocked(ofBegunJobs(outbox))

const begunIn = (found: Option.Option<Entry>): Begun | undefined => {
  const entry = Option.getOrUndefined(found)
  return entry === undefined || isBegun(entry) ? entry : violated("an entry that is no job stands in a line of jobs")
}

/** The first job in a line, of an actor after a given one. */
export const firstIn = (outbox: Outbox, job: string, line: Line, after?: string): Begun | undefined =>
  begunIn(
    Table.first(searched(outbox), {
      index,
      prefix: [job, line],
      gt: after === undefined ? undefined : [job, line, positionOf(after)],
    }),
  )

/** The first job of each actor in a line, once round from an actor on. */
function* round(outbox: Outbox, job: string, line: Line, after: string): Generator<Begun> {
  for (let next = firstIn(outbox, job, line, after); next; next = firstIn(outbox, job, line, next.actor)) yield next
  for (
    let next = firstIn(outbox, job, line);
    next && positionOf(next.actor) <= positionOf(after);
    next = firstIn(outbox, job, line, next.actor)
  ) {
    yield next
  }
}

/** The job whose turn it is. The search ends at the first actor that has none running, which is soon. */
export const nextIn = (
  outbox: Outbox,
  job: string,
  line: Line,
  after: string,
  isFree: (job: Begun) => boolean,
): Begun | undefined => {
  let best: { readonly next: Begun; readonly running: number } | undefined
  for (const next of round(outbox, job, line, after).take(maxJobsPerCall).filter(isFree)) {
    const running = Table.count(searched(outbox), { index, prefix: [job, "running", positionOf(next.actor)] })
    if (running === 0) return next
    if (best === undefined || running < best.running) best = { next, running }
  }
  return best?.next
}

/** Prime suspects go before the others. */
export const lineOfSuspects = (outbox: Outbox, job: string): Line =>
  firstIn(outbox, job, "prime") === undefined ? "suspect" : "prime"

/** It needs no time, so a live query of it runs again only when a job changes. */
export const demandOf = (observed: Outbox, job: string, partition: number): Demand => {
  const outbox = searched(observed)
  const latest = Table.first(outbox, { index: "jobStates", prefix: [queueOf(job), "running"], reverse: true })
  const lease = leaseOf(begunIn(latest)?.progress)
  const lost = begunIn(Table.first(outbox, { index: "jobLosses", prefix: [job], reverse: true }))
  const suspects = lineOfSuspects(outbox, job)
  return {
    isReady: firstIn(outbox, job, "ready") !== undefined,
    suspectMs: firstIn(outbox, job, suspects)?.progress.aloneMs ?? null,
    isPrime: suspects === "prime",
    running: Table.count(outbox, { index, prefix: [job, "running"] }),
    node: lease?.partition === partition ? lease.node : null,
    losses: lost === undefined ? 0 : lost.progress.losses,
    pausedUntilMs: firstIn(outbox, job, "paused")?.progress.sinceMs ?? null,
  }
}
