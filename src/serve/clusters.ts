/**
 * Reaches the clusters with which a node shares transactions. It reaches no others, whatever a client says.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { atClientPort } from "../replicated/client/Discovery.ts"
import type { CallError } from "../replicated/client/errors.ts"
import { make as makeClient } from "../replicated/client/ReplicatedClient.ts"
import * as Requests from "../replicated/client/transactions/requests.ts"
import type { ReplicatedClientService } from "../replicated/mod.ts"
import type { Clusters, Unreachable } from "../replicated/replica/transactions/Clusters.ts"
import type { Identity } from "../model/Identity.ts"
import type { Cluster } from "../replicated/wire/transactions.ts"
import type { Ports } from "./network/contract.ts"
import { otherClustersOf } from "./settings/otherClusters.ts"
import type { Settings } from "./settings/settings.ts"

/** A node's clients. */
export interface Clients {
  readonly identity: () => Identity
  readonly own: ReplicatedClientService
  /** By the name or the id under which the settings list each cluster. */
  readonly others: ReadonlyMap<string, ReplicatedClientService>
}

/** Makes the clients of the other clusters. Each connects once it is used. */
export type Others = Effect.Effect<Clients["others"], never, Scope.Scope>

/** Checks the settings about other clusters, and reads their files. */
export const prepare: (
  settings: Settings,
  ports: Ports,
) => Effect.Effect<Others, Error> = Effect.fnUntraced(
  function* (settings, { reachOther }) {
    const clients = yield* Effect.forEach(
      yield* otherClustersOf(settings),
      (other) =>
        Effect.map(reachOther(other), (reach) => {
          const client = makeClient(other.addresses.map(reach), {
            cluster: other.key,
            transportTo: atClientPort(reach),
          })
          return Effect.map(client, (client) => [other.key, client] as const)
        }),
    )
    return Effect.map(Effect.all(clients), (entries) => new Map(entries))
  },
)

/** A check must end before the attempt that waits for it, so that its client learns the reason. */
const checkTimeout = "3 seconds"

const unnamed = (own: Identity, { id, name }: Cluster): Unreachable => ({
  isFinal: true,
  problem: name === own.name
    ? `both clusters are named "${name}", so the setting "clusters" of each must list the other by its id; ` +
      `add ${id} at the nodes of ${own.id}`
    : `the setting "clusters" of cluster "${own.name}" does not list cluster "${name}"; add it at every node`,
})

/** Makes the clusters of a node. */
export const make = ({ identity, others, own }: Clients): Clusters => {
  const checked = new Set<string>()
  const clientOf = (cluster: Cluster): Effect.Effect<ReplicatedClientService, Unreachable> => {
    const client = others.get(cluster.id) ?? (cluster.name === identity().name ? undefined : others.get(cluster.name))
    return client === undefined ? Effect.fail(unnamed(identity(), cluster)) : Effect.succeed(client)
  }
  const failed = (name: string, problem: string, isFinal: boolean): Unreachable => ({
    isFinal,
    problem: `cluster "${identity().name}" cannot reach cluster "${name}" by its setting "clusters": ${problem}`,
  })
  const from = (name: string) => (error: CallError) =>
    failed(
      name,
      "problem" in error ? error.problem : error.message,
      error._tag === "TokenRefused" || error._tag === "Rejected",
    )
  return {
    knows: ({ id }) => checked.has(id),
    check: Effect.fnUntraced(function* (cluster) {
      const { id, name } = cluster
      const found = yield* Effect.timeoutOrElse(
        Effect.mapError(Requests.identify(yield* clientOf(cluster)), from(name)),
        { duration: checkTimeout, orElse: () => Effect.fail(failed(name, `no answer within ${checkTimeout}`, false)) },
      )
      if (found.cluster.id === id) return void checked.add(id)
      return yield* Effect.fail(failed(name, `those nodes have the id ${found.cluster.id}, and not ${id}`, true))
    }),
    send: Effect.fnUntraced(function* (to, order) {
      if (to !== null) return yield* Effect.mapError(Requests.send(yield* clientOf(to), to.id, order), from(to.name))
      const { id } = identity()
      const unreachable = (problem: string): Unreachable => ({ problem, isFinal: false })
      if (id === null) return yield* Effect.fail(unreachable("this cluster has no id yet"))
      return yield* Effect.mapError(Requests.send(own, id, order), ({ message }) => unreachable(message))
    }),
  }
}
