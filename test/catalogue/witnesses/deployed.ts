/** What all witnesses on deployed nodes share. */
import { Effect, Option } from "effect"
import { make, ReplicatedClient } from "../../../src/connect/ReplicatedClient.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { ReplicatedLog } from "../../../src/protocols/ReplicatedLog.ts"
import type { DeploymentConfig } from "../../../src/testing/campaign/node/config.ts"
import type { Deployment } from "../../../src/testing/campaign/node/Deployment.ts"
import { clientPortOf } from "../../../src/testing/cluster/Site.ts"
import { Wire } from "../../support/Wire.ts"
import { neverMs } from "./Witness.ts"

/** A cluster without any clients, faults or work of its operator. */
export const quiet = (nodes: number): DeploymentConfig => ({
  nodes,
  minority: "recovers too",
  syncMs: 1,
  defects: 0,
  thinkMs: neverMs,
  rhythm: { busyMs: 1000, quietMs: 0 },
  maxDown: 0,
  maxDrift: 0,
  leaseMs: null,
  canLoseDisks: false,
  canLose: 0,
  pace: "default",
  clients: 0,
  forwarded: 0,
  compactAfterLength: 1_000_000,
  sessionTimeToLiveMs: 60_000,
  resignEveryMs: neverMs,
  changeEveryMs: null,
  accident: null,
  founding: "calm",
})

/** A client of these nodes, or of all, whose calls outlast any script. `run` provides it to an effect. */
export const connect = Effect.fnUntraced(function* ({ site }: Deployment, nodes: ReadonlyArray<NodeId> = site.nodes) {
  const wire = new Wire()
  const transports = nodes.map((node) => wire.around(site.reach(clientPortOf(node))))
  const client = yield* make(transports, { timeout: "30 seconds" })
  return { client, wire, run: Effect.provideService(ReplicatedClient, client) }
})

/** Waits for a node among these that leads, and that a quorum confirms. */
export const leaderOf = ({ site }: Deployment, among = site.nodes): Effect.Effect<NodeId> => {
  const confirm = (node: NodeId) =>
    site.on(node)(ReplicatedLog.use(({ readIndex, status }) => Effect.andThen(readIndex, status))).pipe(
      Effect.filterOrFail(({ leader }) => Option.contains(leader, node)),
      Effect.as(node),
    )
  return Effect.eventually(Effect.delay(Effect.raceAll(among.map(confirm)), 10))
}

/** The other nodes of a cluster. */
export const allBut = ({ site }: Deployment, node: NodeId): ReadonlyArray<NodeId> =>
  site.nodes.filter((other) => other !== node)
