/**
 * Checks whether a cluster is healthy, by the status of its nodes.
 *
 * @module
 */
import { Effect, Result } from "effect"
import { ReplicatedClient } from "../../replicated/mod.ts"
import { type Limits, waitUntil } from "./waitUntil.ts"

/** How many slots a healthy node may be behind, because some are always in flight. */
const mostLag = 1000

/** What is wrong with the cluster. Empty if all nodes answer, vote, follow the same leader and keep up. */
const lacks = Effect.gen(function* () {
  const { status } = yield* ReplicatedClient
  const nodes = yield* status
  const well = nodes.flatMap(({ status }) => Result.isSuccess(status) ? [status.success] : [])
  const decided = Math.max(0, ...well.map(({ decided }) => decided))
  const leaders = new Set(well.map(({ leader }) => leader))
  const silent = nodes.filter(({ status }) => Result.isFailure(status)).map(({ address }) =>
    `${address} does not answer`
  )
  const behind = well.flatMap(({ applied, leader, node, votes }) => {
    if (leader === null) return [`${node} knows no leader`]
    if (!votes) return [`${node} has no vote`]
    return decided - applied > mostLag ? [`${node} is ${decided - applied} slots behind`] : []
  })
  return [...silent, ...behind, ...leaders.size > 1 ? ["the nodes follow different leaders"] : []]
})

/**
 * Waits until every node is healthy and every client has received a new answer. Returns what is still wrong when the
 * time is up, or nothing if the cluster has recovered.
 */
export const recovers: (
  progress: () => ReadonlyArray<number>,
  limits: Limits,
) => Effect.Effect<ReadonlyArray<string>, never, ReplicatedClient> = (progress, limits) =>
  Effect.suspend(() => {
    const before = progress()
    return waitUntil(
      Effect.map(lacks, (lacking) => [
        ...lacking,
        ...progress().flatMap((answers, client) =>
          answers > (before[client] ?? 0) ? [] : [`client ${client} has received no answer`]
        ),
      ]),
      limits,
    )
  })
