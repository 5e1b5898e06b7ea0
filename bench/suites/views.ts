/**
 * The pause that clients see when a cluster changes.
 *
 * @module
 */
import { Effect } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { viewChanges } from "../live/viewChanges.ts"

const times = 3

const parts = [
  ["unchanged", "no change"],
  ["protocol", "new protocol"],
  ["add", "node added"],
  ["removeLeader", "leader removed"],
] as const

const rowOf = Effect.fnUntraced(function* (roundTripMs: number, megabytes: number) {
  yield* progress(`${roundTripMs} ms between nodes, ${megabytes} MB`)
  const rounds = yield* viewChanges({ roundTripMs, megabytes, times })
  const medians = parts.map(([part]) => rounds.map((round) => round[part]).sort((a, b) => a - b)[times >> 1] ?? NaN)
  return [roundTripMs, megabytes, ...medians]
})

/** How long a change of view stops commits. */
export const views: Suite = {
  name: "views",
  title: "Changes of view",
  description: "Time without commits when the members or the protocol change",
  run: Effect.gen(function* () {
    const sizes = (yield* Effort) === "full" ? [0, 100] : [0]
    const rows = yield* Effect.all(sizes.flatMap((size) => [1, 50].map((roundTripMs) => rowOf(roundTripMs, size))))
    const section: Section = {
      title: "The longest time without an acknowledged write",
      measured:
        "Three processes with disks, and four writers. Each figure is the median of three changes, one per protocol. " +
        "It covers the whole command, so for a new node also the start of its process and the copy of the state.",
      table: {
        columns: [
          { title: "round trip", unit: "ms", digits: 0 },
          { title: "state", unit: "MB", digits: 0 },
          ...parts.map(([, title]) => ({ title, unit: "ms", digits: 0 })),
        ],
        rows,
      },
      plots: [],
      notes: [
        "In virtual time, a change under the same leader takes at most three round trips. Live nodes also run cold code and " +
        "sync. A new node syncs the copied log in one go, which delays the others because they share its disk here.",
        "The suite fails if an acknowledged write is lost.",
      ],
    }
    return { sections: [section] }
  }).pipe(Effect.provide(platform)),
}
