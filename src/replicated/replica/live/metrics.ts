/**
 * Metrics of a replica's live queries.
 *
 * @module
 */
import { type Context, Metric } from "effect"
import { bindMetric, type Update } from "../../../internal/bindMetric.ts"

export type LiveMetrics = Record<"queries" | "reruns" | "delaySeconds" | "mixedRounds", Update>

const counter = (name: string, description: string) => Metric.counter(name, { description, incremental: true })

export const mixedRounds: Metric.Counter<number> = counter(
  "synod_live_query_mixed_total",
  "times that a client's answers changed too fast to show one moment",
)

export const liveMetrics = (context: Context.Context<never>): LiveMetrics => ({
  queries: bindMetric(Metric.gauge("synod_live_queries", { description: "live queries that are open" }), context),
  reruns: bindMetric(counter("synod_live_query_reruns_total", "runs of live queries after their first"), context),
  delaySeconds: bindMetric(
    Metric.histogram("synod_live_query_delay_seconds", {
      description: "time from a change until a client's live queries are sent their answers",
      boundaries: Metric.exponentialBoundaries({ start: 5e-4, factor: 2, count: 14 }),
    }),
    context,
  ),
  mixedRounds: bindMetric(mixedRounds, context),
})
