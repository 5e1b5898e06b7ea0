/**
 * Synod and etcd with more and more rows.
 *
 * @module
 */
import { Array, Config, Effect, Option } from "effect"
import { buildLoader } from "../etcd/EtcdCluster.ts"
import { type Loads, measureSize } from "../growth/measureSize.ts"
import { reportOf, type Size } from "../growth/sections.ts"
import { systemsOf } from "../growth/systems.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { versionOf } from "../harness/versionOf.ts"

const efforts = {
  full: { sizes: [1e3, 1e5, 1e6], clients: 256, puts: [150_000, 400_000], warmUpMs: 1_000, readMs: 2_000 },
  quick: { sizes: [1e3, 1e4], clients: 256, puts: [15_000, 20_000], warmUpMs: 200, readMs: 500 },
} as const satisfies Record<Effort, Loads & { readonly sizes: ReadonlyArray<number> }>

const early =
  "A quick run has too few puts for a snapshot by each system's defaults, so its nodes make them much earlier."

const inShort = (result: Size["result"]): string =>
  "refusal" in result ? result.refusal : [
    `${Math.round(1000 * result.puts.latency.count / result.puts.elapsedMs)} puts per second`,
    `at most ${Math.round(result.peakMiB)} MiB`,
    `${result.leaderChanges} changes of leader`,
  ].join(", ")

/** One system after another, at each size. */
export const growth: Suite = {
  name: "growth",
  title: "Growth",
  description: "Up to a million rows, or `ROWS`, on Synod and on etcd. Needs etcd and Go",
  run: Effect.gen(function* () {
    const effort = yield* Effort
    const { sizes: usual, ...loads } = efforts[effort]
    const sizes = Option.match(yield* Config.option(Config.Int("ROWS")), { onNone: () => usual, onSome: Array.of })
    const systems = systemsOf(yield* buildLoader, effort === "quick")
    const version = yield* versionOf("etcd", "--version")
    const found = Array.empty<Size>()
    for (const system of systems) {
      for (const rows of sizes.filter((rows) => rows <= system.maxRows)) {
        const result = yield* measureSize(system, rows, loads)
        yield* progress(`${system.name}, ${rows} rows: ${inShort(result)}`)
        found.push({ system: system.name, rows, result })
      }
    }
    return { ...reportOf(found, loads, version), notes: effort === "quick" ? [early] : [] }
  }).pipe(Effect.scoped, Effect.provide(platform)),
}
