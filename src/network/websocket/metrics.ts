/**
 * The metrics of the WebSocket network.
 *
 * @module
 */
import { Metric } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { Refusal } from "./Closed.ts"

/** The direction, as seen from this node. */
export type Direction = "in" | "out"

/** Why a datagram was dropped before it left. */
export type Drop = "NotConnected" | "Overflow" | "TooLarge"

// Each counter exists from the start, at 0. An alert on its increase would miss the first event of one that starts at
// 1.
const counter = (name: string, description: string, attributes: Metric.Metric.AttributeSet): Metric.Counter<number> =>
  Metric.counter(name, { description, incremental: true, attributes })

export const frames = (peer: NodeId, direction: Direction): Metric.Counter<number> =>
  counter("synod_network_frames_total", "frames exchanged with a peer", { peer, direction })

export const bytes = (peer: NodeId, direction: Direction): Metric.Counter<number> =>
  counter("synod_network_bytes_total", "bytes of the frames exchanged with a peer", { peer, direction })

export const dropped = (peer: NodeId, why: Drop): Metric.Counter<number> =>
  counter("synod_network_dropped_total", "datagrams dropped before they left", { peer, why })

export const connections = (peer: NodeId, direction: Direction): Metric.Counter<number> =>
  counter("synod_network_connections_total", "connections that have completed the handshake", { peer, direction })

export const connected = (peer: NodeId): Metric.Gauge<number> =>
  Metric.gauge("synod_network_connected", { description: "1 while connected to a peer", attributes: { peer } })

export const refused = (why: Refusal): Metric.Counter<number> =>
  counter("synod_network_refused_total", "connections closed because of a fault of the other side", { why })
