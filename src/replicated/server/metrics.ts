/**
 * Metrics of a server for clients.
 *
 * @module
 */
import { Metric } from "effect"
import * as Closed from "../../network/websocket/Closed.ts"

/** The direction of a frame, as seen from the node. */
export type Direction = "in" | "out"

/**
 * The reason for ending a client's connection: one that also applies to peers, or one from before the WebSocket opened.
 */
export type Refusal = Closed.Refusal | "Crowd" | "Name" | "Token" | "Path"

export const refusals: ReadonlyArray<Refusal> = [...Closed.refusals, "Crowd", "Name", "Token", "Path"]

const counter = (name: string, description: string, attributes: Metric.Metric.AttributeSet): Metric.Counter<number> =>
  Metric.counter(name, { description, incremental: true, attributes })

export const connected: Metric.Gauge<number> = Metric.gauge("synod_clients_connected", {
  description: "clients that are connected",
})

export const frames = (direction: Direction): Metric.Counter<number> =>
  counter("synod_client_frames_total", "frames exchanged with clients", { direction })

/** Counts the bytes of those frames. For sent frames these are UTF-16 units, which is the same for most JSON. */
export const bytes = (direction: Direction): Metric.Counter<number> =>
  counter("synod_client_bytes_total", "bytes of those frames", { direction })

/** Counts refused and ended connections by reason. All reasons exist from the start. */
export const refused = (why: Refusal): Metric.Counter<number> =>
  counter("synod_clients_refused_total", "connections of clients that this node has refused or ended", { why })
