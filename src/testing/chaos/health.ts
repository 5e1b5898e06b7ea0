/**
 * Checks whether a cluster is healthy, by the status of its nodes and the progress of its clients.
 *
 * @module
 */
import { Effect, Result } from "effect"
import type { ReplicatedClientService } from "../../replicated/mod.ts"

/** How many slots a healthy node may be behind, because some are always in flight. */
const mostLag = 1000

/** What is wrong with the cluster. Empty if all nodes answer, vote, follow the same leader and keep up. */
export const lacks: (monitor: ReplicatedClientService) => Effect.Effect<ReadonlyArray<string>> = Effect.fnUntraced(
  function* ({ status }) {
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
  },
)

/** Returns a check that names the clients that have received no answer since this call. */
export const unanswered = (progress: () => ReadonlyArray<number>): Effect.Effect<ReadonlyArray<string>> => {
  const before = progress()
  return Effect.sync(() =>
    progress().flatMap((answers, client) =>
      answers === before[client] ? [`client ${client} has received no answer`] : []
    )
  )
}
