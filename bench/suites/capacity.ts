/**
 * The memory and the disk of a full node.
 *
 * @module
 */
import { Effect } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import type { Suite } from "../harness/Suite.ts"
import { type Filled, filled, type Kind } from "../live/fills.ts"

const kinds: ReadonlyArray<Kind> = [
  { name: "plain text of 64 Ki characters", value: "v".repeat(65_536) },
  { name: "Chinese text of 64 Ki characters", value: "\u4e2d".repeat(65_536) },
  { name: "64 Ki control characters", value: "\x01".repeat(65_536) },
]

const megabytes = (bytes: number): number => bytes / 1e6

const sectionOf = (found: ReadonlyArray<Filled>, heapMebibytes: number): Section => ({
  title: "Full nodes",
  measured:
    `Three processes of \`synod serve\` with a heap of ${heapMebibytes} MiB each. Four writers put new keys until the cluster ` +
    `refuses them, because a quota of ${
      heapMebibytes / 4
    }Mi or the memory of a node is used up. Then a follower is killed, and starts again ` +
    "on its disk. Memory is the peak of its process (VmHWM). Disk is the peak of the largest disk.",
  table: {
    columns: [
      { title: "values" },
      { title: "data kept", unit: "MB", digits: 0 },
      { title: "room for data", unit: "MB", digits: 0 },
      { title: "memory", unit: "MB", digits: 0 },
      { title: "memory after the restart", unit: "MB", digits: 0 },
      { title: "disk", unit: "MB", digits: 0 },
    ],
    rows: found.map(({ againBytes, diskBytes, kind, memoryBytes, status: { keptBytes, mostBytes } }) => [
      kind.name,
      ...[keptBytes, mostBytes, memoryBytes, againBytes, diskBytes].map(megabytes),
    ]),
  },
  plots: [],
  notes: [
    "The last snapshot can take a node beyond its room for data, because it also holds recent changes for watches.",
  ],
})

/** How much data a node can hold. */
export const capacity: Suite = {
  name: "capacity",
  title: "Capacity",
  description: "Memory and disk of full nodes, before and after a restart",
  run: Effect.gen(function* () {
    const heapMebibytes = (yield* Effort) === "full" ? 1024 : 400
    const found = yield* Effect.forEach(kinds, (kind) => filled(kind, heapMebibytes))
    return { sections: [sectionOf(found, heapMebibytes)] }
  }).pipe(Effect.provide(platform)),
}
