/**
 * Detection time against false suspicions.
 *
 * @module
 */
import { Effect } from "effect"
import { mean, type Plot, type Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { type Candidate, candidates, everyMs, kinds, type Links, links } from "./candidates.ts"
import { type Quality, qualityOf, type Sample } from "./quality.ts"

const samples: Record<Effort, Sample> = {
  full: { calmMs: 300_000, crashes: 20 },
  quick: { calmMs: 20_000, crashes: 3 },
}

interface Measured {
  readonly links: Links
  readonly candidate: Candidate
  readonly quality: Quality
}

/** A logarithmic axis has no zero, so 0 is drawn here. */
const noneAt = 0.1

const plotOf = ({ name }: Links, measured: ReadonlyArray<Measured>): Plot => ({
  kind: "lines",
  title: `False suspicions against detection time: ${name} links`,
  x: { label: "mean time from a crash until it is suspected, ms", scale: "linear" },
  y: { label: `false suspicions per hour and pair (0 is at ${noneAt})`, scale: "log10" },
  series: kinds.map((kind) => ({
    name: kind,
    points: measured
      .filter(({ candidate, links }) => candidate.kind === kind && links.name === name)
      .map(({ quality }) => ({ x: mean(quality.detectionMs), y: Math.max(noneAt, quality.mistakesPerHour) })),
  })),
})

/** Measures every detector on every kind of link. */
export const qualitySection: Effect.Effect<Section, unknown> = Effect.gen(function* () {
  const sample = samples[yield* Effort]
  const measured = yield* Effect.forEach(links, (links) =>
    Effect.andThen(
      progress(`failure detectors on ${links.name} links`),
      Effect.forEach(candidates, (candidate) =>
        Effect.map(qualityOf(sample, candidate, links), (quality): Measured => ({ links, candidate, quality }))),
    ))
  const all = measured.flat()
  const hours = all[0]?.quality.hours ?? 0
  return {
    title: "Detection time against false suspicions",
    measured:
      `Five nodes that watch each other, in virtual time. Each sends a heartbeat every ${everyMs} ms. First, no node crashes ` +
      `for ${sample.calmMs / 1000} seconds, or ${
        hours.toFixed(2)
      } hours over all pairs, so every suspicion is false. Then ` +
      `${sample.crashes} nodes crash one after another, each at a random moment. The detection time of another node ends when ` +
      "it suspects the crashed one for good. " +
      links.map(({ described, name }) => `One-way delays of ${name} links: ${described}.`).join(" "),
    table: {
      columns: [
        { title: "links" },
        { title: "detector" },
        { title: "setting" },
        { title: "detection, mean", unit: "ms", digits: 0 },
        { title: "worst", unit: "ms", digits: 0 },
        { title: "false suspicions per hour and pair", digits: 1 },
        { title: "mean duration of these", unit: "ms", digits: 0 },
      ],
      rows: all.map(({ candidate, links, quality }) => [
        links.name,
        candidate.kind,
        candidate.setting,
        mean(quality.detectionMs),
        Math.max(...quality.detectionMs),
        quality.mistakesPerHour,
        quality.mistakesPerHour === 0 ? null : quality.mistakeMs,
      ]),
    },
    plots: links.map((one) => plotOf(one, all)),
    notes: [
      `In the plots, lower and further left is better. Detectors measure silence in ticks of ${everyMs / 10} ms.`,
      "If the gaps between heartbeats had a normal distribution, φ = 3 would be wrong once in a thousand heartbeats. Lost and " +
      "very late heartbeats do not fit that distribution, so the detector is wrong more often. A lower φ is quicker, and φ " +
      "adapts to the links. It does not predict how often the detector is wrong.",
    ],
  }
})
