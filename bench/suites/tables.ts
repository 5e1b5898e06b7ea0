/**
 * One actor's table at several sizes, beside the store of rows alone.
 *
 * @module
 */
import { Array as Arr, Config, Effect, Option } from "effect"
import { counted } from "../../src/internal/counted.ts"
import { start } from "../../src/internal/Process.ts"
import type { Cell, Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { temporaryDirectory } from "../harness/temporaryDirectory.ts"
import { pauseMs } from "../live/waits.ts"
import { Figures, type Size } from "../tables/Figures.ts"
import { onNodes } from "../tables/onNodes.ts"
import { rowsPerCall, rowsPerRange } from "../tables/program.ts"

const efforts = {
  full: { sizes: [100_000, 1_000_000], ranges: 1000 },
  quick: { sizes: [20_000], ranges: 100 },
} as const satisfies Record<Effort, unknown>

const storeAlone = Effect.fnUntraced(function* ({ ranges, rows }: Size) {
  const args = ["run", "--quiet", "-A", "bench/tables/storeMain.ts", yield* temporaryDirectory, `${rows}`, `${ranges}`]
  return yield* (yield* start({ command: Deno.execPath(), args })).hear(Figures)
}, Effect.scoped)

const rowOf = (where: string, rows: number, figures: Figures): ReadonlyArray<Cell> => [
  where,
  rows,
  figures.fillSeconds,
  1e6 * figures.cpuSeconds / rows,
  figures.waitsMs?.p99 ?? null,
  figures.waitsMs?.longest ?? null,
  figures.rangesById,
  figures.rangesByCustomer,
  figures.restartSeconds,
]

const sectionOf = (rows: ReadonlyArray<ReadonlyArray<Cell>>): Section => ({
  title: "One actor's table",
  measured:
    `One caller adds ${counted(rowsPerCall, "row")} per call to a table with one index. Meanwhile another actor is ` +
    `called, with pauses of ${pauseMs} ms. Then one caller reads ranges of ${rowsPerRange} rows, and a node is killed ` +
    "and restarted. The processor time is that of the busiest node. The variable `ROWS` sets the number of rows, and " +
    "`NODES` that of the nodes.",
  table: {
    columns: [
      { title: "where" },
      { title: "rows" },
      { title: "fill", unit: "s", digits: 1 },
      { title: "processor per row", unit: "µs", digits: 0 },
      { title: "other actor, p99", unit: "ms", digits: 0 },
      { title: "other actor, longest", unit: "ms", digits: 0 },
      { title: "ranges by key", unit: "per s", digits: 0 },
      { title: "ranges by index", unit: "per s", digits: 0 },
      { title: "restart", unit: "s", digits: 2 },
    ],
    rows,
  },
})

const run = Effect.gen(function* () {
  const { ranges, sizes: usual } = efforts[yield* Effort]
  const sizes = Option.match(yield* Config.option(Config.Int("ROWS")), { onNone: () => usual, onSome: Arr.of })
  const nodes = yield* Config.withDefault(Config.Int("NODES"), 3)
  const found: Array<ReadonlyArray<Cell>> = []
  for (const rows of sizes) {
    yield* progress(counted(rows, "row"))
    found.push(rowOf("the store alone", rows, yield* storeAlone({ rows, ranges })))
    found.push(rowOf(counted(nodes, "node"), rows, yield* onNodes(nodes, { rows, ranges })))
  }
  return { sections: [sectionOf(found)] }
})

/** Large tables, on real nodes. */
export const tables: Suite = {
  name: "tables",
  title: "Large tables",
  description: "Filling and reading one actor's table, the waits of another actor, and a restart",
  run: Effect.provide(run, platform),
}
