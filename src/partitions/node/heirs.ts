/**
 * Finds a restored cluster that has taken the address of another partition. After a restore of all partitions, nothing else shows
 * an old one that its deployment has gone on.
 *
 * @module
 */
import { Array as Arr, Effect, Option } from "effect"
import type { Partition } from "../../model/Partition.ts"
import { vetted } from "../../replicated/client/ClusterGuard.ts"
import { make } from "../../replicated/client/make.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import { reportOf } from "../client/report.ts"
import type { Node } from "./duty.ts"

/** Connects only to a cluster that was restored from this partition, or from one of its ancestors. */
const toHeirOf = ({ ancestors = [], id }: Partition, { address, connect }: Transport): Transport => {
  const heirOf = [id, ...ancestors]
  const toAny: Transport = { address, connect: (listener) => connect({ ...listener, heirOf }, id) }
  return vetted(toAny, (cluster, verdict) => {
    const isHeir = cluster !== undefined && cluster.id !== id && cluster.ancestors.some((one) => heirOf.includes(one))
    verdict(isHeir ? undefined : "it is no restored cluster")
  })
}

/** Whether a restored cluster answers at a partition's addresses, and serves in a deployment that lacks this node's cluster. */
export const hasHeir = Effect.fnUntraced(function* (node: Node, other: Partition) {
  const transports = other.members.flatMap((member) => Arr.fromNullishOr(node.transportTo(member)))
  if (transports.length === 0) return false
  const client = yield* make(transports.map((transport) => toHeirOf(other, transport)), {})
  const report = Option.getOrUndefined(yield* Effect.option(reportOf(client)))
  return report?.mode === "serving" && report.directory.every(({ id }) => id !== node.clusterId())
}, Effect.scoped)
