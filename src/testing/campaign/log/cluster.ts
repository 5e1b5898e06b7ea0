/**
 * Starts a simulated cluster of a replicated log, for any service on it.
 *
 * @module
 */
import type { Effect, Layer, Scope } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Network } from "../../../network/Network.ts"
import { heartbeat, phiAccrual } from "../../../protocols/failure-detector/mod.ts"
import type { Options, Refused } from "../../../protocols/log/layer.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import type { Cluster } from "../../simulation/mod.ts"
import type { Storage } from "../../../storage/Storage.ts"
import { calm } from "../chance.ts"
import type { Stage } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import type { Traffic } from "../Traffic.ts"
import { names, watchedCluster } from "../watchedCluster.ts"
import { electionTimeoutMs, type Mix } from "./Mix.ts"
import { Watch } from "./Watch.ts"

/** Nodes keep running, however often their roles crash. */
export const restarts = { max: Infinity, within: "1 second" } as const

/** The lease options. `maxClockDrift` compares the slowest clock with the fastest one. */
export const lease = ({ leaseMs, maxDrift }: Pick<Mix, "leaseMs" | "maxDrift">): Partial<Pick<Options, "lease">> =>
  leaseMs === null ? {} : { lease: { duration: leaseMs, maxClockDrift: 2 * maxDrift / (1 + maxDrift) } }

const detectors = {
  "none": {},
  "heartbeat": { detector: heartbeat({ every: 100, timeout: 200 }) },
  "phi-accrual": { detector: phiAccrual({ every: 100, threshold: 2 }) },
} as const satisfies Record<Mix["detector"], Partial<Options>>

/** Builds a node on top of its log. */
export type Node<R, E> = (
  id: NodeId,
  log: Layer.Layer<ReplicatedLog, Refused, Network | Storage>,
) => Layer.Layer<R, E, Network | Storage>

/** Starts the nodes of a mix, with a watch that checks the protocol. */
export const startCluster = <R, E>(
  protocol: LogProtocol,
  mix: Mix,
  node: Node<R, E>,
  stage: Stage,
  tampering?: Tampering,
  traffic?: Traffic,
): Effect.Effect<Cluster.Cluster<R, E>, E | Cluster.NodeDown, Scope.Scope> => {
  const { defects, pace, quorums, syncMs: syncTime } = mix
  const members = names(mix.nodes)
  const options = {
    members,
    quorums,
    pace,
    ...lease(mix),
    ...detectors[mix.detector],
    timeout: electionTimeoutMs,
    restarts,
  }
  const layer = (id: NodeId, isReplaced: boolean) => node(id, protocol.layer({ ...options, id, rejoin: isReplaced }))
  return watchedCluster(
    { nodes: members, layer, links: calm, syncTime, defects, traffic },
    new Watch(stage, protocol, quorums),
    tampering,
  )
}
