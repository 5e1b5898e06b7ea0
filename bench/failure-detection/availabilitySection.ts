/**
 * The effect of failure detectors on availability.
 *
 * @module
 */
import { Effect } from "effect"
import type * as MultiPaxos from "../../src/protocols/multipaxos/mod.ts"
import { mean, type Plot, type Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { type Availability, availabilityOf, type Options } from "./availability.ts"
import { candidates, everyMs, kinds, type Links, links, timeoutsMs } from "./candidates.ts"
import type { Sample } from "./quality.ts"

const samples: Record<Effort, Sample> = {
  full: { calmMs: 300_000, crashes: 20 },
  quick: { calmMs: 20_000, crashes: 3 },
}

interface Setting {
  readonly kind: string
  readonly setting: string
  readonly options: Options
}

/** A replica that has given up its leader waits for a random time of up to this before it stands for election. */
const spreadMs = 250

const pace = (minMs: number): MultiPaxos.Tuning => ({
  heartbeat: everyMs,
  electionTimeout: [minMs, minMs + spreadMs],
})

/** The longest election timeout with a detector. Silence alone counts only after twice this time, when every detector is done. */
const maxMs = 750

const ownKind = "silence of the leader"

const settings: ReadonlyArray<Setting> = [
  ...timeoutsMs.map((ms) => ({
    kind: ownKind,
    setting: `${ms} ms`,
    options: { pace: pace(ms) },
  })),
  ...candidates.map(({ detector, kind, setting }) => ({
    kind,
    setting,
    options: { detector, pace: pace(maxMs - spreadMs) },
  })),
]

interface Measured extends Setting {
  readonly links: Links
  readonly availability: Availability
}

/** A logarithmic axis has no zero, so 0 is drawn here. */
const noneAt = 0.01

const plotOf = ({ name }: Links, measured: ReadonlyArray<Measured>): Plot => ({
  kind: "lines",
  title: `Nodes without a leader against fail-over: ${name} links`,
  x: { label: "mean time from a leader's crash until a majority follows the next one, ms", scale: "linear" },
  y: { label: `time of a node without a leader, without crashes, s per hour (0 is at ${noneAt})`, scale: "log10" },
  series: [ownKind, ...kinds].map((kind) => ({
    name: kind,
    points: measured
      .filter((one) => one.kind === kind && one.links.name === name)
      .map(({ availability: { astrayMsPerHour, failOverMs } }) => ({
        x: mean(failOverMs),
        y: Math.max(noneAt, astrayMsPerHour / 1000),
      })),
  })),
})

/** Measures every setting on every kind of link. */
export const availabilitySection: Effect.Effect<Section, unknown> = Effect.gen(function* () {
  const sample = samples[yield* Effort]
  const measured = yield* Effect.forEach(links, (links) =>
    Effect.andThen(
      progress(`Multi-Paxos on ${links.name} links`),
      Effect.forEach(settings, (setting) =>
        Effect.map(
          availabilityOf(sample, setting.options, links),
          (availability): Measured => ({ ...setting, links, availability }),
        )),
    ))
  const all = measured.flat()
  return {
    title: "The availability of Multi-Paxos",
    measured:
      `Three replicas on the links above, in virtual time. First, no replica crashes for ${
        sample.calmMs / 1000
      } seconds. ` +
      `Then the leader crashes, ${sample.crashes} times. The group has a leader while a majority follows it, which includes ` +
      "the leader itself. A replica that suspects the leader has none until it hears from one again. Until then, commands " +
      "that are proposed there wait.",
    table: {
      columns: [
        { title: "links" },
        { title: "detector" },
        { title: "setting" },
        { title: "fail-over, mean", unit: "ms", digits: 0 },
        { title: "worst", unit: "ms", digits: 0 },
        { title: "group without a leader", unit: "s per hour", digits: 1 },
        { title: "node without a leader", unit: "s per hour", digits: 1 },
      ],
      rows: all.map(({ availability: { astrayMsPerHour, failOverMs, leaderlessMsPerHour }, kind, links, setting }) => [
        links.name,
        kind,
        setting,
        mean(failOverMs),
        Math.max(...failOverMs),
        leaderlessMsPerHour / 1000,
        astrayMsPerHour / 1000,
      ]),
    },
    plots: links.map((one) => plotOf(one, all)),
    notes: [
      `A fail-over takes the time until a majority suspects the leader, a random time of up to ${spreadMs} ms, a round trip ` +
      "for the pre-vote, and one for phase 1.",
      "A false suspicion alone does not depose the leader, because a majority has to share it (pre-vote). It costs one replica " +
      "the time until the next heartbeat. So short timeouts are cheap here, unless a majority is wrong at the same time.",
      `With a detector, a candidate without an answer tries again after ${maxMs - spreadMs} to ${maxMs} ms. Without ` +
      "one, it tries again after the setting. On lossy links, that explains the worst fail-overs.",
    ],
  }
})
