/**
 * What a server needs from its network.
 *
 * @module
 */
import type { Effect, Layer, Scheduler } from "effect"
import type { Keys } from "../../model/Keys.ts"
import type { Network } from "../../network/mod.ts"
import type { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import type { ClientKeys } from "../../replicated/client/quorum/ClientKeys.ts"
import type { Replica, ReplicatedClient } from "../../replicated/mod.ts"
import type { NodeKeys } from "../../replicated/replica/byzantine/Bundles.ts"
import type { Reach } from "../membership/lookUp.ts"
import type { NodeIdentity } from "../membership/Members.ts"
import type { Member } from "../settings/Member.ts"
import type { OtherCluster } from "../settings/otherClusters.ts"
import type { Settings } from "../settings/settings.ts"

/** The keys of a node. */
export interface OwnKeys extends NodeKeys {
  /** Draws the key of the node's own client. */
  readonly newClient: Effect.Effect<ClientKeys>
}

/** The two ports of a node, before they are open. */
export interface Ports {
  readonly reach: Reach
  /** Reaches the nodes of another cluster. It opens no connection yet. */
  readonly reachOther: (cluster: OtherCluster) => Effect.Effect<Reach, Error>
  /** Fails if the node could not listen at this address. */
  readonly checkFree: (self: Member) => Effect.Effect<void, Error>
  /** Connects to the other members. */
  readonly peers: Layer.Layer<Network, Error, NodeIdentity>
  /** Serves clients. */
  readonly clients: Layer.Layer<never, Error, NodeIdentity | Replica | ReplicatedClient | ReplicatedLog>
}

/**
 * Gives a node its ports.
 *
 * @internal
 */
export interface ServerNetworkService {
  /** Runs the fibers of a node. Default: that of the program. */
  readonly scheduler?: Scheduler.Scheduler
  /** Checks the settings that concern the network, and opens nothing. */
  readonly portsOf: (settings: Settings, keys?: Keys) => Effect.Effect<Ports, Error>
  /** The keys of a node with a Byzantine protocol. Its ports use them in place of the secret. */
  readonly keysOf: (settings: Settings) => Effect.Effect<OwnKeys, Error>
}
