/**
 * The memory of a node, by owner.
 *
 * @module
 */
import { Array as Arr, Effect, type FileSystem, type PlatformError, Schema } from "effect"
import type { Process, ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import { mean, type Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { fill, shape } from "./Load.ts"
import { order } from "./LoadedCluster.ts"
import { startSynod } from "./SynodCluster.ts"

/** What `heapMain.ts` prints, in bytes. `live` is what a collection leaves of `old`. */
const Sizes = Schema.Struct({
  resident: Schema.Natural,
  files: Schema.Natural,
  young: Schema.Natural,
  old: Schema.Natural,
  code: Schema.Natural,
  live: Schema.Natural,
})
export type Sizes = typeof Sizes.Type

/** The bytes of each owner, given the sizes of the same node at its start. */
const owners: { readonly [owner: string]: (now: Sizes, atStart: Sizes) => number } = {
  "old heap: the program's source, functions and Schemas": (_, atStart) => atStart.live,
  "old heap: rows, log, changes and sessions": ({ live }, atStart) => live - atStart.live,
  "old heap: garbage and free space": ({ live, old }) => old - live,
  "young heap": ({ young }) => young,
  "bytecode and compiled code": ({ code }) => code,
  "the rest: Deno's modules, the compiler, spare pages, buffers, SQLite": ({ code, files, old, resident, young }) =>
    resident - files - young - old - code,
  "Deno's executable and cache, which processes share": ({ files }) => files,
  "all": ({ resident }) => resident,
}

const sizesOf = (node: Process) => Effect.andThen(node.say("look"), node.hear(Sizes))

const program = ["bench/live/heapMain.ts", "serve", "--log-level", "error"]

/** Looks into the nodes of a new cluster, and again after many puts. */
export const memorySection: Effect.Effect<
  Section,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem
> = Effect.scoped(Effect.gen(function* () {
  const puts = { full: 300_000, quick: 20_000 }[yield* Effort]
  yield* progress(`memory, ${puts} puts`)
  const { loader, nodes } = yield* startSynod({ program })
  const look = Effect.forEach(nodes, sizesOf, { concurrency: "unbounded" })
  const atStart = yield* look
  yield* order(loader, fill(shape.keys, puts))
  const loaded = yield* look
  return {
    title: "The memory of a node, by owner",
    measured:
      `The mean resident set of three nodes, after their first put, and right after ${puts} puts from 256 clients ` +
      "on 10,000 keys. A collection after each look tells live data from garbage.",
    table: {
      columns: [
        { title: "owner" },
        ...["at the start", "under load"].map((title) => ({ title, unit: "MiB", digits: 0 })),
      ],
      rows: Object.entries(owners).map(([owner, bytesOf]) => [
        owner,
        ...[atStart, loaded].map((sizes) => mean(Arr.zipWith(sizes, atStart, bytesOf)) / 2 ** 20),
      ]),
    },
  }
}))
