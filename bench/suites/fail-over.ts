/**
 * The time without commits after a leader ends.
 *
 * @module
 */
import { Effect } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { cells, columns } from "../fail-over/distribution.ts"
import { type End, simulatedGaps } from "../fail-over/simulated.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { failOver, type FailOvers } from "../live/failOver.ts"
import { ChosenLogs } from "../protocols.ts"

/** How many leaders end in each way. */
const times = {
  kill: { full: 15, quick: 5 },
  stop: { full: 7, quick: 3 },
} as const satisfies Record<End, Record<Effort, number>>

const ends: ReadonlyArray<End> = ["kill", "stop"]

const writers = 16

const ways = {
  kill: {
    title: "The leader of a live cluster is killed",
    how: "is killed with SIGKILL",
    does: "killed",
    note:
      "A follower stands for election 500 to 1,000 ms after the last message from its leader, at random. The first of two " +
      "wins, after 500 ms at the earliest and 667 ms on average. All protocols wait for this timeout, so a few samples cannot " +
      "rank them.",
  },
  stop: {
    title: "The leader of a live cluster is stopped",
    how: "is stopped with SIGTERM",
    does: "stopped",
    note:
      "The leader hands over before it stops, so no timeout has to pass. Viewstamped Replication takes one more message delay " +
      "if the successor that starts the view change is not the next primary.",
  },
} as const satisfies Record<End, unknown>

const simulatedSection = Effect.gen(function* () {
  const effort = yield* Effort
  const logs = yield* ChosenLogs
  const rows = yield* Effect.forEach(
    ends.flatMap((end) => logs.map((log) => ({ end, log }))),
    ({ end, log: { name, protocol } }) =>
      Effect.gen(function* () {
        yield* progress(`${name}: ${end}, simulated`)
        return [ways[end].does, name, ...cells(yield* simulatedGaps(protocol, end, times[end][effort]))]
      }),
  )
  const section: Section = {
    title: "Time without commits, by protocol",
    measured:
      "Virtual time between two commits. Three nodes with the default timeouts and a round trip of 1 ms commit commands " +
      "all the time, and their leader is killed or stopped at a random moment. It restarts before the next time.",
    table: { columns: [{ title: "the leader is" }, { title: "protocol" }, ...columns], rows },
  }
  return section
})

const liveSection = (end: End, measured: ReadonlyArray<FailOvers & { readonly name: string }>): Section => {
  const { how, note, title } = ways[end]
  return {
    title,
    measured:
      `Real time of the longest gap between two acknowledged writes. Three processes of \`synod serve\` with their defaults ` +
      `serve ${writers} writers, each with one write at a time. The leader ${how}, and restarts before the next time.`,
    table: {
      columns: [{ title: "protocol" }, ...columns, { title: "acknowledged writes" }, { title: "lost" }],
      rows: measured.map(({ gapsMs, name, writes }) => [name, ...cells(gapsMs), writes, 0]),
    },
    plots: [{
      kind: "lines",
      title: "Time without an acknowledged write",
      x: { label: "share of the gaps, %", scale: "linear" },
      y: { label: "ms", scale: "linear" },
      series: measured.map(({ gapsMs, name }) => ({
        name,
        points: gapsMs.toSorted((a, b) => a - b).map((ms, index) => ({ x: (index + 1) / gapsMs.length * 100, y: ms })),
      })),
    }],
    notes: [
      note,
      "Each writer counts up its own key. The suite fails unless each key holds its last acknowledged write at the end.",
    ],
  }
}

/** Leaders that end under load. */
export const failOverSuite: Suite = {
  name: "fail-over",
  title: "Fail-over",
  description: "Time without commits after a leader is killed or stopped",
  run: Effect.gen(function* () {
    const effort = yield* Effort
    const logs = yield* ChosenLogs
    const simulated = yield* simulatedSection
    const measure = (end: End) =>
      Effect.forEach(
        logs,
        (log) =>
          Effect.map(failOver({ log, end, times: times[end][effort], writers }), (one) => ({ ...one, name: log.name })),
      )
    const live = yield* Effect.forEach(ends, (end) => Effect.map(measure(end), (all) => liveSection(end, all)))
    return { sections: [simulated, ...live] }
  }).pipe(Effect.provide(platform)),
}
