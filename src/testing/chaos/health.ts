/**
 * Checks whether a cluster is healthy, by the status of its nodes and the progress of its clients.
 *
 * @module
 */
import { Context, Effect, Layer, Result, type Scope } from "effect"
import * as WebSocketClient from "../../replicated/client/mod.ts"
import { ReplicatedClient, type ReplicatedClientService } from "../../replicated/mod.ts"
import { timeout } from "./Load.ts"

/** How many slots a healthy node may be behind, because some are always in flight. */
const mostLag = 1000

/** What is wrong with the cluster. Empty if all nodes answer, vote, follow the same leader and keep up. */
const lacks: (monitor: ReplicatedClientService) => Effect.Effect<ReadonlyArray<string>> = Effect.fnUntraced(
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

/** Connects to these nodes of each cluster. Returns a check that says what is wrong with them. */
export const monitor: (
  clusters: ReadonlyArray<ReadonlyArray<string>>,
) => Effect.Effect<Effect.Effect<ReadonlyArray<string>>, WebSocketClient.InvalidUrls, Scope.Scope> = Effect.fnUntraced(
  function* (clusters) {
    const clients = yield* Effect.forEach(clusters, (urls) => Layer.build(WebSocketClient.layer({ urls, timeout })))
    const each = Effect.forEach(clients, (client) => lacks(Context.get(client, ReplicatedClient)))
    return Effect.map(each, (all) => all.flat())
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
