/**
 * Metrics of the status of a node. They are updated when somebody reads them.
 *
 * @module
 */
import { Effect, Metric } from "effect"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"
import type { ReplicaService } from "../../replicated/mod.ts"
import { AskStatus, type Status } from "../../replicated/wire/messages.ts"

const gauge = (name: string, description: string): Metric.Gauge<number> => Metric.gauge(name, { description })

const gauges: ReadonlyArray<readonly [Metric.Gauge<number>, (status: Status) => number]> = [
  [gauge("synod_leader_known", "1 while this node knows of a leader"), ({ leader }) => leader === null ? 0 : 1],
  [gauge("synod_leads", "1 while this node leads"), ({ leader, node }) => leader === node ? 1 : 0],
  [
    gauge("synod_votes", "1 while this node may vote, 0 while it recovers from a lost disk"),
    ({ votes }) => votes ? 1 : 0,
  ],
  [gauge("synod_log_first", "the first slot that the log holds"), ({ first }) => first],
  [gauge("synod_log_decided", "slots known to be decided"), ({ decided }) => decided],
  [gauge("synod_log_applied", "slots that the services have applied"), ({ applied }) => applied],
  [gauge("synod_snapshot_end", "slots that the latest snapshot covers"), ({ snapshotEnd }) => snapshotEnd],
  [gauge("synod_snapshot_length", "length of the latest snapshot"), ({ snapshotLength }) => snapshotLength],
  [gauge("synod_disk_bytes", "bytes of the node's disk in use"), ({ diskBytes }) => diskBytes],
  [
    gauge("synod_disk_most_bytes", "bytes in use at which writes are refused, or 0 if unknown"),
    ({ mostDiskBytes = 0 }) => mostDiskBytes,
  ],
  [
    gauge("synod_memory_kept_bytes", "bytes of data in memory, counted as the latest snapshot and the log after it"),
    ({ keptBytes }) => keptBytes,
  ],
  [
    gauge("synod_memory_most_bytes", "the most bytes of data that the node has memory for"),
    ({ mostBytes }) => mostBytes,
  ],
  [
    gauge("synod_divergences", "pairs of replicas that this node has found to differ"),
    ({ divergences = [] }) => divergences.length,
  ],
  [gauge("synod_warnings", "warnings that synod status shows for this node"), ({ warnings }) => warnings.length],
  [gauge("synod_sessions", "open sessions of clients"), ({ sessions }) => sessions],
  [gauge("synod_quota", "the quota that the leader has set, or 0 before it has"), ({ quota = 0 }) => quota],
]

const tableRows = gauge("synod_table_rows", "rows in a table of a service")
const tableWeight = gauge("synod_table_weight", "the sum of the weights of these rows")

/** Always 1: the version is in its label, so that a query can count the nodes of each. */
const build = (version: string): Metric.Gauge<number> =>
  Metric.gauge("synod_build_info", { description: "1, with the node's version", attributes: { version } })

/** The status of the node, unless its replica has stopped. */
const statusOf = (replica: ReplicaService): Effect.Effect<Status | undefined> =>
  Effect.callback((resume) => {
    const connection = replica.connect((said) => resume(Effect.succeed(said._tag === "Status" ? said : undefined)))
    connection.request(AskStatus({ id: 0, withTables: true }))
    return Effect.sync(() => connection.close())
  })

/** Updates the gauges. */
export const observe: (replica: ReplicaService) => Effect.Effect<void> = Effect.fnUntraced(function* (replica) {
  const status = yield* statusOf(replica)
  if (status === undefined) return
  yield* Metric.update(build(status.version), 1)
  for (const [gauge, read] of gauges) yield* Metric.update(gauge, read(status))
  for (const { rows, service, table, weight } of status.tables ?? []) {
    yield* Metric.update(Metric.withAttributes(tableRows, { service, table }), rows)
    yield* Metric.update(Metric.withAttributes(tableWeight, { service, table }), weight)
  }
})

/**
 * All metrics of the node, in the format of Prometheus. The gauges of services go into a copy of the registry, so a
 * series ends with the data that it describes.
 */
export const scrape = Effect.fnUntraced(function* (replica: ReplicaService) {
  yield* observe(replica)
  const { gauges = Effect.void } = replica
  const copy = new Map(yield* Metric.MetricRegistry)
  return yield* Effect.provideService(Effect.andThen(gauges, PrometheusMetrics.format()), Metric.MetricRegistry, copy)
})
