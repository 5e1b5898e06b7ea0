/**
 * A node's metrics, as Effect metrics.
 *
 * @module
 */
import { Metric } from "effect"

// Each series is a separate metric. A shared one would look up the series by its attributes on every update
// (`Metric.withAttributes`), which takes at least 1.8 times as long on Effect 4.2.1.
const counter = (name: string, description: string, attributes: Metric.Metric.AttributeSet): Metric.Counter<number> =>
  Metric.counter(name, { description, incremental: true, attributes })

export const received = (role: string, tag: string): Metric.Counter<number> =>
  counter("synod_messages_received_total", "messages handled by a role", { role, tag })

/** Messages that a role has sent, by tag. A broadcast counts once. */
export const sent = (role: string, tag: string): Metric.Counter<number> =>
  counter("synod_messages_sent_total", "messages sent by a role", { role, tag })

export const overflowed = (role: string): Metric.Counter<number> =>
  counter("synod_mailbox_overflows_total", "messages dropped at a full mailbox", { role })

/**
 * Messages dropped at a node because they do not match their Schema, come from a node that is not a member, or have an
 * address that does not exist.
 */
export const undeliverable = (node: string): Metric.Counter<number> =>
  counter("synod_messages_undeliverable_total", "messages dropped at the edge", { node })

/**
 * Restarts of a role after a defect. The series starts at 0, so that a monitor sees the first restart as an increase.
 */
export const restarts = (role: string): Metric.Counter<number> =>
  counter("synod_role_restarts_total", "restarts of a role after a defect", { role })

/** How many messages were waiting when a role took its last batch. */
export const mailboxDepth = (role: string): Metric.Gauge<number> =>
  Metric.gauge("synod_mailbox_depth", { description: "messages in the last batch", attributes: { role } })

export const syncSeconds: Metric.Histogram<number> = Metric.histogram("synod_sync_seconds", {
  description: "duration of a storage sync in seconds",
  boundaries: Metric.exponentialBoundaries({ start: 1e-5, factor: 2, count: 16 }),
})
