/**
 * A job without its types, and the types of actor that use it.
 *
 * @module
 */
import type { Duration, Effect, Result, Schedule, Schema, Scope } from "effect"
import type { ReplicatedClient, ReplicatedService } from "../../replicated/mod.ts"
import type { JsonCodec } from "../../runtime/SchemaCodec.ts"
import { workers } from "../../services/workers.ts"
import type { Contract } from "../contract.ts"
import type { Entry } from "../Outbox.ts"
import type { PayloadMigrations, Reading } from "../PayloadMigrations.ts"
import type { ResultMigrations } from "./ResultMigrations.ts"

/** Hands a job to the queue from which the workers of older versions take it. */
export type Offer = (entry: Entry) => Effect.Effect<void>

/** What the services of actors need to run a job. */
export interface Worker {
  readonly uses: ReadonlyArray<ReplicatedService.Any>
  readonly offer: Offer
  /** Why this version cannot run a job with this JSON as its payload, and this `version` of an entry; `undefined` if it can. */
  readonly faultIn: (payload: string, version?: number) => string | undefined
  readonly run: ReplicatedService.Singletons[string]
}

/** One attempt at a job. */
export interface Attempt {
  /** Identifies the job in all its attempts. Use it as an idempotency key. */
  readonly id: string
  /** Counts from 1. An attempt that was lost or interrupted counts too. */
  readonly attempt: number
}

/** The options of a job, with their defaults. */
export interface Definition {
  readonly name: string
  readonly payload: Schema.Codec<unknown, unknown>
  readonly migrations: PayloadMigrations
  readonly resultMigrations: ResultMigrations
  readonly result: Schema.Codec<Result.Result<unknown, unknown>, unknown>
  /** Whether an error is one that the job declares. */
  readonly isAnswer: (error: unknown) => boolean
  readonly timeout: Duration.Duration
  readonly retry: Schedule.Schedule<unknown, unknown, unknown>
  readonly concurrency: number
  readonly run: (payload: unknown, attempt: Attempt) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>
}

/** All that a process needs to run the jobs of one name. */
export interface Work extends Definition {
  readonly payloads: () => JsonCodec<unknown>
  readonly results: () => JsonCodec<Result.Result<unknown, unknown>>
  /** The types of actor that were implemented with this job in `uses`, by name. A cluster may lack some. */
  readonly users: Map<string, Contract>
}

/** The work behind the `offer` of each worker, and behind its `run` once a service lists that among its singletons. */
export const works: WeakMap<object, Work> = new WeakMap()

/** The steps for the payloads of a worker's jobs. */
export const migrationsOfJob = ({ offer }: Worker): PayloadMigrations | undefined => works.get(offer)?.migrations

/** The steps for the messages that bring the results of a worker's jobs to `onResult`. */
export const migrationsOfResults = ({ offer }: Worker): Reading | undefined => {
  const work = works.get(offer)
  return work?.resultMigrations.withPayload(work.migrations.ofResults)
}

/** Tells a worker where to look for its jobs, and nodes that it is a worker. A program may have wrapped its `run`. */
export const noteUser = ({ offer, run }: Worker, user: Contract): void => {
  const work = works.get(offer)
  if (work === undefined) throw new TypeError(`a job in "uses" of "${user.name}" does not come from Job.make; use that`)
  work.users.set(user.name, user)
  works.set(run, work)
  workers.add(run)
}

/** The jobs whose workers a service brings. */
export const worksOf = ({ singletons = {} }: Pick<ReplicatedService.Any, "singletons">): ReadonlyArray<Work> =>
  Object.values(singletons).flatMap((run) => works.get(run) ?? [])
