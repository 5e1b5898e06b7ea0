/**
 * Updates a metric without looking it up each time.
 *
 * @module
 */
import { Context, Metric } from "effect"

export type Update = (value: number) => void

/**
 * Finds the series that a metric has in a context, once. `updateUnsafe` searches the context and the registry at each
 * call, and a lone put updates a dozen metrics.
 */
export const bindMetric = (metric: Metric.Metric<number, unknown>, context: Context.Context<never>): Update => {
  // In a registry of its own, the only key is that of the series.
  const alone = new Map<string, Metric.Metric.Metadata<number, unknown>>()
  metric.valueUnsafe(Context.add(context, Metric.MetricRegistry, alone))
  metric.valueUnsafe(context)
  const [key] = alone.keys()
  const hooks = key === undefined ? undefined : Context.get(context, Metric.MetricRegistry).get(key)?.hooks
  if (hooks === undefined) throw new Error(`the registry has no series of the metric ${metric.id}`)
  return (value) => hooks.update(value, context)
}
