/**
 * Keeps the jobs of a test cluster from acting on the outside. Stand-ins run in their place, or the test ends them by hand.
 *
 * @module
 */
import { Effect, Option, Record } from "effect"
import { memoize } from "effect/Function"
import * as Admin from "../../actors/admin.ts"
import { sourceOf } from "../../actors/jobs/procedures.ts"
import { problemWithStandIns } from "../../actors/jobs/problemWithStandIns.ts"
import type { StandIn } from "../../actors/jobs/StandIn.ts"
import { type Work, works, worksOf } from "../../actors/jobs/Work.ts"
import { workerRunning } from "../../actors/jobs/worker.ts"
import * as Outbox from "../../actors/Outbox.ts"
import type { JobTypes } from "../../actors/types.ts"
import { violated } from "../../internal/invariant.ts"
import type * as Table from "../../model/Table.ts"
import { each } from "../../partitions/client/each.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Services } from "../../serve/services.ts"
import { checkIsNext, enqueued, type EnqueuedJob, type Finish } from "../actor/EnqueuedJob.ts"

/** Who runs the jobs of a test cluster: their own workers, nobody, or these stand-ins. A job without a stand-in waits. */
export type TestWorkers = "real" | "none" | ReadonlyArray<StandIn>

/** A job in a test cluster that waits for the test to end it. */
export interface TestJob<Payload, Success, Error = never> extends EnqueuedJob<Payload, Success, Error> {
  /** The id that each of its attempts would get. */
  readonly id: string
}

/** Why this is no value for the option `workers`; `undefined` if it is one. */
export const problemWithWorkers = (workers: TestWorkers, services: Services): string | undefined => {
  if (workers === "real" || workers === "none") return undefined
  if (!(workers instanceof Array)) return 'the option "workers" must be "real", "none" or an array of stand-ins'
  return problemWithStandIns(workers, new Set(services.flatMap(worksOf).map(({ name }) => name)))
}

/** The services with workers that run something else. A job for which `runOf` has nothing gets no worker. */
export const withRuns = (services: Services, runOf: (work: Work) => Work["run"] | undefined): Services => {
  // Types of actor that share a job must share its worker.
  const workerOf = memoize((work: Work) =>
    Option.map(Option.fromUndefinedOr(runOf(work)), (run) => workerRunning(work, run))
  )
  return services.map((service) => {
    if (worksOf(service).length === 0) return service
    const replaced = Record.map({ ...service.singletons }, (own) => {
      const work = works.get(own)
      return work === undefined ? Option.some(own) : workerOf(work)
    })
    return { ...service, singletons: Record.getSomes(replaced) }
  })
}

/** The services with these workers in place of their own. */
export const withWorkers = (services: Services, workers: TestWorkers): Services => {
  if (workers === "real") return services
  const standIns = workers === "none" ? [] : workers
  return withRuns(services, ({ name }) => standIns.find(({ job }) => job.name === name)?.run)
}

/** All entries in the outbox of a type, at one partition. */
const outboxOf = Effect.fnUntraced(function* (type: string) {
  const { _messages } = yield* Admin.contractOf(type).client
  const entries: Array<Outbox.Entry> = []
  let after: Table.Cursor | undefined
  do {
    const page: Table.Page<Outbox.Entry> = yield* _messages({ onlyFaulty: false, limit: 100, after })
    entries.push(...page.rows)
    after = Option.getOrUndefined(page.next)
  } while (after !== undefined)
  return entries
})

/** The jobs of one name that have not ended, the oldest first. */
const waitingIn = Effect.fnUntraced(function* (types: ReadonlyArray<string>, name: string) {
  const entries = yield* Effect.forEach(types, (type) => each(() => outboxOf(type)))
  return entries.flat(2).filter(Outbox.isJob).filter(({ procedure }) => procedure === name)
    .toSorted((a, b) => a.number - b.number)
})

/** The jobs of one name that have not ended, in a cluster with these services. */
export const jobsIn = Effect.fnUntraced(
  function* <Payload, Success, Failure>(services: Services, job: JobTypes<string, Payload, Success, Failure>) {
    const isOfJob = ({ name }: Work) => name === job.name
    const users = services.filter((service) => worksOf(service).some(isOfJob))
    const work = users.flatMap(worksOf).find(isOfJob)
    if (work === undefined) throw new Error(`no actor of the test cluster uses the job "${job.name}"`)
    const client = yield* ReplicatedClient
    const waiting = waitingIn(users.map(({ name }) => name), job.name)
    const finish = Effect.fnUntraced(
      function* (entry: Outbox.Job, request: Finish) {
        checkIsNext(entry, yield* waiting)
        const type = work.users.get(entry.service) ?? violated(`"${entry.service}" does not use its own job`)
        yield* (yield* sourceOf(type).client)._finish(request)
      },
      Effect.provideService(ReplicatedClient, client),
      Effect.orDie,
    )
    return (yield* waiting).map((entry): TestJob<Payload, Success, Failure> =>
      enqueued(job, entry, work.migrations.read(entry), (request) => finish(entry, request))
    )
  },
  Effect.orDie,
)
