/**
 * Reaches the clusters with which a node shares transactions. It reaches no others, whatever a client says.
 *
 * @module
 */
import { Duration, Effect, RcMap, Result, type Scope } from "effect"
import { make as makeClient } from "../connect/ReplicatedClient.ts"
import type { Identity } from "../model/Identity.ts"
import type { Partition } from "../model/Partition.ts"
import { atClientPort } from "../replicated/client/Discovery.ts"
import type { CallError } from "../replicated/client/errors.ts"
import * as Requests from "../replicated/client/transactions/requests.ts"
import type { ReplicatedClientService } from "../replicated/mod.ts"
import type { Clusters, Unreachable } from "../replicated/replica/transactions/CommitCoordinator.ts"
import type { Cluster } from "../replicated/wire/transactions.ts"
import type { Ports } from "./network/contract.ts"
import { otherClustersOf } from "./settings/otherClusters.ts"
import type { Settings } from "./settings/settings.ts"

/** Makes a client, which connects once it is used. */
type Connect = Effect.Effect<ReplicatedClientService, never, Scope.Scope>

/** The other clusters, by the name or the id under which the settings list each. */
export type Listed = ReadonlyMap<string, Connect>

/** A node's own identity and client, and the clusters that its settings list. */
export interface Options {
  readonly identity: () => Identity
  readonly own: ReplicatedClientService
  readonly listed: Listed
}

/** A check must end before the attempt that waits for it, so that its client learns the reason. */
const timeout = "3 seconds"

/** Checks the settings about other clusters, and reads their files. */
export const listedIn: (settings: Settings, ports: Ports) => Effect.Effect<Listed, Error> = Effect.fnUntraced(
  function* (settings, { reachOther }) {
    const listed = new Map<string, Connect>()
    for (const other of yield* otherClustersOf(settings)) {
      const reach = yield* reachOther(other)
      const options = { cluster: other.key, timeout, transportTo: atClientPort(reach) } as const
      listed.set(other.key, makeClient(other.addresses.map(reach), options))
    }
    return listed
  },
)

const unlisted = (own: Identity, { id, name }: Cluster): Unreachable => ({
  isFinal: true,
  problem: name === own.name
    ? `both clusters are named "${name}", so the setting "clusters" of each must list the other by its id; ` +
      `add ${id} at the nodes of ${own.id}`
    : `the setting "clusters" of cluster "${own.name}" does not list cluster "${name}"; add it at every node`,
})

const problemOf = (error: CallError): string => {
  if (error._tag !== "TokenRefused") return "problem" in error ? error.problem : error.message
  const fault = error.isShown ? "does not take the token that it was shown" : "wants a token"
  return `${error.address} ${fault}; give that cluster's token in the setting "clusterTokens"`
}

/** If a cluster has never answered, its addresses may be wrong. */
const atFirstContact = ({ isFinal, problem }: Unreachable): Unreachable => ({
  isFinal,
  problem: isFinal ? problem : `${problem}; check that it runs, and that these are its ports for clients`,
})

/** An entry of the settings, and the id of the cluster that it is to lead to. */
interface Destination {
  readonly key: string
  readonly id: string
}

/** Makes the clusters of a node. The other partitions of its deployment need no setting. */
export const make = (options: Options): Effect.Effect<Clusters, never, Scope.Scope> =>
  Effect.map(makeListed(options), ({ check, knows, send }) => {
    const { own } = options
    const partitionOf = ({ id }: Cluster) => own.partitions?.directory.find((partition) => partition.id === id)
    /** The partition that was restored from a cluster gets its orders. */
    const heirOf = Effect.fnUntraced(function* ({ id, name }: Cluster) {
      const { partitions } = own
      if (partitions === undefined || options.listed.has(id) || options.listed.has(name)) return undefined
      const isHeir = (one: Partition) => Effect.flatMap(partitions.at(one), (client) => descendsFrom(client, id))
      return (yield* Effect.filter(partitions.directory, isHeir, { concurrency: "unbounded" })).at(0)
    })
    return {
      knows: (cluster) => partitionOf(cluster) !== undefined || knows(cluster),
      // A client may have heard of a new partition first.
      check: (cluster) =>
        partitionOf(cluster)
          ? Effect.void
          : Effect.mapError(check(cluster), (unreachable) =>
            own.partitions?.directory.length ? { ...unreachable, isFinal: false } : unreachable),
      send: Effect.fnUntraced(function* (cluster, order) {
        const partition = cluster && (partitionOf(cluster) ?? (yield* heirOf(cluster)))
        if (!partition || own.partitions === undefined) return yield* send(cluster, order)
        return yield* Effect.mapError(
          Effect.flatMap(own.partitions.at(partition), (client) => Requests.send(client, cluster.id, order)),
          ({ message }) => ({ problem: `partition ${partition.number}: ${message}`, isFinal: false }),
        )
      }),
    }
  })

const descendsFrom = ({ status }: ReplicatedClientService, id: string): Effect.Effect<boolean> =>
  Effect.map(
    status,
    (nodes) => nodes.some(({ status }) => Result.getOrUndefined(status)?.cluster?.ancestors.includes(id)),
  )

const makeListed: (options: Options) => Effect.Effect<Clusters, never, Scope.Scope> = Effect.fnUntraced(
  function* ({ identity, listed, own }) {
    const checked = new Set<string>()
    // A client keeps to the first cluster that it finds. One that is founded anew under the same name needs another.
    const clients = yield* RcMap.make({
      lookup: ({ key }: Destination) => listed.get(key) ?? Effect.die(new Error(`"${key}" is not listed`)),
      idleTimeToLive: Duration.infinity,
    })
    const failed = (key: string, problem: string, isFinal: boolean): Unreachable => ({
      isFinal,
      problem: `cluster "${identity().name}" cannot reach cluster "${key}" by its setting "clusters": ${problem}`,
    })
    const ask = <A>(to: Destination, request: (client: ReplicatedClientService) => Effect.Effect<A, CallError>) =>
      Effect.mapError(
        Effect.scoped(Effect.flatMap(RcMap.get(clients, to), request)),
        (error) => failed(to.key, problemOf(error), error._tag === "TokenRefused" || error._tag === "Rejected"),
      )
    const destinationOf = (cluster: Cluster): Effect.Effect<Destination, Unreachable> => {
      const key = [cluster.id, cluster.name].find((key) => listed.has(key))
      return key === undefined ? Effect.fail(unlisted(identity(), cluster)) : Effect.succeed({ key, id: cluster.id })
    }
    /** A restored cluster has a new name. Once the settings list it in place of its source, it gets that one's orders. */
    const successorOf = ({ id }: Cluster, otherwise: Unreachable): Effect.Effect<Destination, Unreachable> => {
      return Effect.flatMap(
        Effect.filter(listed.keys(), (key) => ask({ key, id }, (client) => descendsFrom(client, id)), {
          concurrency: "unbounded",
        }),
        ([key]) => key === undefined ? Effect.fail(otherwise) : Effect.succeed({ key, id }),
      )
    }
    return {
      knows: ({ id }) => checked.has(id),
      check: Effect.fnUntraced(function* (cluster) {
        const to = yield* destinationOf(cluster)
        yield* ask(to, Requests.identify).pipe(
          Effect.mapError(atFirstContact),
          Effect.filterOrFail(
            (found) => found.cluster.id === to.id,
            (found) => failed(to.key, `those nodes have the id ${found.cluster.id}, and not ${to.id}`, true),
          ),
          // Clients name the ids, so a wrong one must leave nothing behind.
          Effect.onError(() => RcMap.invalidate(clients, to)),
        )
        checked.add(to.id)
      }),
      send: Effect.fnUntraced(function* (cluster, order) {
        if (cluster !== null) {
          const to = yield* Effect.catch(destinationOf(cluster), (unlisted) => successorOf(cluster, unlisted))
          return yield* ask(to, (client) => Requests.send(client, to.id, order))
        }
        const { id } = identity()
        const unreachable = (problem: string): Unreachable => ({ problem, isFinal: false })
        if (id === null) return yield* Effect.fail(unreachable("this cluster has no id yet"))
        return yield* Effect.mapError(Requests.send(own, id, order), ({ message }) => unreachable(message))
      }),
    }
  },
)
