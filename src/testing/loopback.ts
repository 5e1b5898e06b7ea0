/**
 * Connects the nodes of one process by real WebSockets on loopback.
 *
 * @module
 */
import { randomUUID } from "node:crypto"
import { Effect, Redacted, type Scope } from "effect"
import type { NodeId } from "../model/NodeId.ts"
import {
  type InvalidNetwork,
  type ListenFailed,
  make,
  type Options,
  type WebSocketNetworkService,
} from "../network/websocket/mod.ts"

/** Nodes that are all connected with each other. */
export interface Loopback {
  readonly networks: ReadonlyMap<NodeId, WebSocketNetworkService>
  /** The network of a node. A new node gets a port, and begins to connect. Call it for one node at a time. */
  readonly join: (
    node: NodeId,
  ) => Effect.Effect<WebSocketNetworkService, InvalidNetwork | ListenFailed, Scope.Scope>
}

/** A loopback network without nodes. */
export const makeLoopback = (options: Pick<Options, "cluster" | "pace">): Loopback => {
  const networks = new Map<NodeId, WebSocketNetworkService>()
  const secret = Redacted.make(randomUUID())
  const join = Effect.fnUntraced(function* (self: NodeId) {
    const known = networks.get(self)
    if (known !== undefined) return known
    const peers = Object.fromEntries([...networks].map(([peer, { url }]) => [peer, url]))
    const network = yield* make({ ...options, self, peers, secret, listen: { hostname: "127.0.0.1", port: 0 } })
    for (const { connect } of networks.values()) yield* connect(self, network.url)
    networks.set(self, network)
    return network
  })
  return { networks, join }
}
