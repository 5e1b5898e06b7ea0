/**
 * The network and the disk of a node, as Synod makes them.
 *
 * @module
 */
import { Context, Effect, Layer, Metric, Redacted } from "effect"
import { connected } from "../../../src/network/websocket/metrics.ts"
import { WebSocketNetwork } from "../../../src/network/websocket/mod.ts"
import { SqliteStorage } from "../../../src/storage/sqlite/mod.ts"
import { hostname } from "../../live/ports.ts"
import { waitFor } from "../../live/standing.ts"
import type { Settings } from "./Stack.ts"

export const networkOf = ({ members, peerPort, self }: Settings) =>
  Layer.build(WebSocketNetwork.layer({
    self,
    peers: Object.fromEntries(members.map(({ address, node }) => [node, address])),
    listen: { hostname, port: peerPort },
    cluster: "bench",
    secret: Redacted.make("known to all of this bench"),
  }))

export const storageOf = ({ directory, self }: Settings) =>
  Layer.build(SqliteStorage.layer({ directory, cluster: "bench", node: self, start: "new" }))

export const partsOf = (settings: Settings) =>
  Effect.zipWith(networkOf(settings), storageOf(settings), (network, storage) => Context.merge(network, storage))

/** The network drops messages until then, and only a protocol would repeat them. */
export const untilConnected = ({ members, self }: Settings): Effect.Effect<void> =>
  Effect.forEach(
    members.filter(({ node }) => node !== self),
    ({ node }) => waitFor(Effect.map(Metric.value(connected(node)), ({ value }) => value === 1)),
    { discard: true },
  )
