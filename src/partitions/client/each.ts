/**
 * Asks every partition, for requests that concern a whole deployment.
 *
 * @module
 */
import { Effect, Result } from "effect"
import type { Partition } from "../../model/Partition.ts"
import { type QueryError, Unavailable } from "../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { hasOthers, reportOf } from "./report.ts"

export { reportOf }

/** The outcome at one partition. That is `undefined` if there are no others. */
export interface Outcome<A, E> {
  readonly partition: Partition | undefined
  readonly result: Result.Result<A, E | QueryError>
}

/**
 * Runs a read at each partition, with a client of only that one, in the order of their buckets. If a partition has split
 * meanwhile, it starts over. So each bucket is read exactly once.
 */
export const tryEach: <A, E, R>(
  read: (partition: Partition | undefined) => Effect.Effect<A, E, R>,
) => Effect.Effect<ReadonlyArray<Outcome<A, E>>, never, R | ReplicatedClient> = Effect.fnUntraced(function* (read) {
  const whole = yield* ReplicatedClient
  const { partitions } = whole
  if (partitions === undefined) return [{ partition: undefined, result: yield* Effect.result(read(undefined)) }]
  const readAt = Effect.fnUntraced(function* (partition: Partition | undefined) {
    const client = partition === undefined ? whole : yield* partitions.at(partition)
    const result = yield* Effect.result(Effect.provideService(read(partition), ReplicatedClient, client))
    // A partition that has others refuses to answer for all. One that is silent would only be silent again.
    const error = Result.isFailure(result) ? result.failure : undefined
    if (error instanceof Unavailable ? error.isRefused !== true : partition === undefined && error === undefined) {
      return { partition, result }
    }
    const report = yield* Effect.result(reportOf(client))
    if (Result.isFailure(report)) return { partition, result: Result.andThen(result, Result.fail(report.failure)) }
    const { success: said } = report
    if (hasOthers(said)) partitions.learn(said.directory, partition === undefined ? said.from : undefined)
    return { partition, result }
  })
  while (true) {
    const { directory } = partitions
    const asked: ReadonlyArray<Partition | undefined> = directory.length === 0 ? [undefined] : directory
    const outcomes = yield* Effect.forEach(asked, readAt, { concurrency: "unbounded" })
    if (partitions.directory === directory) return outcomes
  }
})

/** As `tryEach`, but it fails unless all partitions answer, and then names the one that is missing. */
export const each = <A, E, R>(
  read: (partition: Partition | undefined) => Effect.Effect<A, E, R>,
): Effect.Effect<ReadonlyArray<A>, E | QueryError, R | ReplicatedClient> =>
  Effect.flatMap(
    tryEach(read),
    Effect.forEach(({ partition, result }) =>
      Effect.mapError(Effect.fromResult(result), (error) =>
        partition !== undefined && error instanceof Unavailable
          ? new Unavailable({ ...error, problem: `partition ${partition.number} is missing: ${error.problem}` })
          : error)
    ),
  )

/** Learns of all partitions that the home knows. The result is empty if there is only one. */
export const directory: Effect.Effect<ReadonlyArray<Partition>, QueryError, ReplicatedClient> = Effect.gen(
  function* () {
    const client = yield* ReplicatedClient
    const report = client.partitions && (yield* reportOf(client))
    if (client.partitions === undefined || !hasOthers(report)) return []
    client.partitions.learn(report.directory, report.from)
    return client.partitions.directory
  },
)
