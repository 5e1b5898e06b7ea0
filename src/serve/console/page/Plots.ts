/**
 * Plots the calls per second and their latency, from successive readings of the nodes' traffic.
 *
 * @module
 */
import type { Traffic } from "../../../replicated/wire/Status.ts"
import { byId, show } from "./dom.ts"
import { rounded } from "./text.ts"

/** What happened between two readings. A figure is absent if it is unknown. */
export interface Sample {
  readonly perSecond?: number
  readonly medianMs?: number | undefined
  readonly p99Ms?: number | undefined
}

export const callsIn = (latencies: Traffic["latencies"]): number => latencies.reduce((sum, { calls }) => sum + calls, 0)

export const quantileOf = (latencies: Traffic["latencies"], share: number): number | undefined => {
  let left = share * callsIn(latencies)
  return latencies.toSorted((a, b) => a.upToMs - b.upToMs).find(({ calls }) => calls > 0 && (left -= calls) <= 0)
    ?.upToMs
}

/** Adds up the nodes. One that has restarted, or has missed either reading, is left out. */
export const sampleBetween = (before: ReadonlyArray<Traffic>, after: ReadonlyArray<Traffic>): Sample => {
  const spans = after.flatMap(({ elapsedMs, latencies, measurement }) => {
    const old = before.find((one) => one.measurement === measurement && one.elapsedMs < elapsedMs)
    if (old === undefined) return []
    const counted = new Map(old.latencies.map(({ calls, upToMs }) => [upToMs, calls]))
    const added = latencies.map(({ calls, upToMs }) => ({ upToMs, calls: calls - (counted.get(upToMs) ?? 0) }))
    return [{ added, perSecond: 1000 * callsIn(added) / (elapsedMs - old.elapsedMs) }]
  })
  if (spans.length === 0) return {}
  const all = spans.flatMap(({ added }) => added)
  const perSecond = spans.reduce((sum, span) => sum + span.perSecond, 0)
  return { perSecond, medianMs: quantileOf(all, 0.5), p99Ms: quantileOf(all, 0.99) }
}

/** A round number for the top of an axis. */
export const ceilingOf = (value: number): number => {
  const unit = 10 ** Math.floor(Math.log10(Math.max(value, 1)))
  return unit * ([1, 2, 4, 6, 8].find((step) => step * unit >= value) ?? 10)
}

export class Plots {
  private readonly spanMs = 60_000
  private readings: ReadonlyArray<Traffic> = []
  private samples: ReadonlyArray<Sample & { readonly atMs: number }> = []

  /** Takes the readings of the nodes that have answered. Without any, the lines get a gap. */
  add(readings: ReadonlyArray<Traffic>): void {
    const nowMs = Date.now()
    const recent = this.samples.filter(({ atMs }) => atMs <= nowMs && atMs >= nowMs - this.spanMs)
    this.samples = [...recent, { ...sampleBetween(this.readings, readings), atMs: nowMs }]
    this.readings = readings
    this.draw("calls", ["perSecond"], "", nowMs)
    this.draw("latency", ["medianMs", "p99Ms"], " ms", nowMs)
  }

  /** A plot is 100 units wide and high. */
  private draw(plot: string, figures: ReadonlyArray<keyof Sample>, unit: string, nowMs: number): void {
    const top = ceilingOf(Math.max(...this.samples.flatMap((sample) => figures.map((figure) => sample[figure] ?? 0))))
    show(`${plot}-top`, `${rounded(top)}${unit}`)
    for (const figure of figures) {
      const steps = this.samples.map(({ atMs, [figure]: value }, at) => {
        if (value === undefined) return ""
        const point = `${100 - 100 * (nowMs - atMs) / this.spanMs},${100 - 100 * value / top}`
        return this.samples[at - 1]?.[figure] === undefined ? `M${point}h0` : `L${point}`
      })
      byId(`${figure}-line`).setAttribute("d", steps.join(""))
      const latest = this.samples.at(-1)?.[figure]
      show(figure, latest === undefined ? "–" : `${rounded(latest)}${unit}`)
    }
  }
}
