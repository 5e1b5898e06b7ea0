/**
 * What a server needs from its network.
 *
 * @module
 */
import type { Effect, Layer, Scheduler } from "effect"
import type { Network } from "../../network/mod.ts"
import type { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import type { Replica, ReplicatedClient } from "../../replicated/mod.ts"
import type { Reach } from "../membership/lookUp.ts"
import type { Members } from "../membership/Members.ts"
import type { Member } from "../settings/Member.ts"
import type { Settings } from "../settings/settings.ts"

/** The two ports of a node, before they are open. */
export interface Ports {
  readonly reach: Reach
  /** Fails if the node could not listen at this address. */
  readonly checkFree: (self: Member) => Effect.Effect<void, Error>
  /** Connects to the other members. */
  readonly peers: Layer.Layer<Network, Error, Members>
  /** Serves clients. */
  readonly clients: Layer.Layer<never, Error, Members | Replica | ReplicatedClient | ReplicatedLog>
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
  readonly portsOf: (settings: Settings) => Effect.Effect<Ports, Error>
}
