/**
 * Reads the gauges that services compute from their states, and those of transactions.
 *
 * @module
 */
import { Effect, Iterable, Metric, Schema } from "effect"
import type { Gauge, Now } from "../../machine/service/Service.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import type { Core } from "../core.ts"
import { maxSeries } from "../limits.ts"

type Dependencies = Pick<Core, "hooks" | "machine" | "onDefect">

/** Untyped code can return anything, and a label that is no text would break all metrics of the node. */
const checkSeries = Schema.decodeUnknownSync(
  Schema.Array(Schema.Tuple([Schema.Record(Schema.String, Schema.String), Schema.Number])),
)

/** The series of a gauge, and one more than are shown if there are too many. */
const seriesOf = ({ read }: Gauge<unknown>, state: unknown, now: Now) => {
  const reading = read(state, now)
  return checkSeries(typeof reading === "number" ? [[{}, reading]] : Array.from(Iterable.take(reading, maxSeries + 1)))
}

const observeTransactions = ({ transactions }: StateMachine, { nowMs }: Now): Effect.Effect<void> => {
  const all = [...transactions.open.values(), ...transactions.decisions.committed.values()]
  const oldestMs = all.reduce((oldest, { sinceMs }) => Math.min(oldest, sinceMs), nowMs)
  const set = (name: string, description: string, value: number) =>
    Metric.update(Metric.gauge(name, { description }), value)
  return Effect.andThen(
    set("synod_transactions", "transactions that are open, or that other clusters have yet to finish", all.length),
    set("synod_oldest_transaction_seconds", "the age of the oldest of those", (nowMs - oldestMs) / 1000),
  )
}

/** Makes an effect that sets the gauges of transactions, and of all services. It leaves out a gauge that throws or is stopped. */
export const make = ({ hooks, machine, onDefect }: Dependencies, readClock: () => Now): Effect.Effect<void> => {
  const warned = new Set<string>()
  const observe = Effect.fnUntraced(function* (name: string, gauge: Gauge<unknown>, state: unknown, now: Now) {
    const series = hooks.run(gauge, () => seriesOf(gauge, state, now))
    // Services may share a gauge, as all types of actor do, if their labels differ.
    const own = new Set(series.map(([attributes]) => JSON.stringify(attributes)))
    const clashes = ({ attributes = {}, description, id }: Metric.Metric.Metadata<unknown, unknown>) =>
      id === name && (description !== gauge.description || own.has(JSON.stringify(attributes)))
    if ((yield* Metric.MetricRegistry).values().some(clashes)) {
      throw new Error("the node has another metric of that name; rename the gauge")
    }
    for (const [attributes, value] of series.slice(0, maxSeries)) {
      yield* Metric.update(Metric.gauge(name, { description: gauge.description, attributes }), value)
    }
    if (series.length <= maxSeries || warned.has(name)) return
    warned.add(name)
    yield* Effect.logWarning(`the gauge "${name}" has more than ${maxSeries} series; the metrics leave out the rest`)
  })
  return Effect.gen(function* () {
    yield* observeTransactions(machine, readClock())
    for (const instance of machine.services.values()) {
      if (instance.state.obstacle !== undefined) continue
      for (const [name, gauge] of Object.entries(instance.service.gauges)) {
        yield* Effect.catchDefect(
          observe(name, gauge, instance.value, readClock()),
          (defect) => Effect.sync(() => onDefect(`${instance.service.name}, the gauge ${name}`, defect)),
        )
      }
    }
  })
}
