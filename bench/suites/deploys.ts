/**
 * What clients notice of a rolling deploy with migrations.
 *
 * @module
 */
import { Effect, FiberMap, Stream } from "effect"
import { WebSocketClient } from "@synod/synod"
import type { NodeId } from "../../src/model/NodeId.ts"
import type { Settings } from "../../src/serve/settings/settings.ts"
import { type Cell, median, type Section } from "../../src/testing/compare/report/Report.ts"
import { type Type, types } from "../deploys/versions.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { leader, statuses, waitFor } from "../live/standing.ts"
import { place } from "../live/SynodCluster.ts"
import { pauseMs, waitsOf } from "../live/waits.ts"

const rowsPerActor = 1000

const programOf = (version: "first" | "second") => [`bench/deploys/${version}Main.ts`, "serve", "--log-level", "warn"]

const fill = Effect.fnUntraced(function* (type: Type, rows: number) {
  const at = yield* type.client
  for (let key = 0; key < rows / rowsPerActor; key++) yield* at(key).Fill({ rows: rowsPerActor })
})

/** One caller and one live reader of the actor whose rows are converted last. */
const useOf = Effect.fnUntraced(function* (type: Type, rows: number) {
  const key = rows / rowsPerActor - 1
  const { Add, Get } = (yield* type.client)(key)
  const before = yield* Get()
  return { call: Add(), effects: Stream.map(type.live(key).Get(), (count) => count - before) }
})

/** As a supervisor would ask before it restarts the next node. */
const isReady = (url: string) =>
  Effect.tryPromise(async () => {
    const response = await fetch(`${url.replace("ws:", "http:")}/ready?vote`)
    await response.body?.cancel()
    return response.ok
  }).pipe(Effect.orElseSucceed(() => false))

const hasMigrated = Effect.map(
  statuses,
  (all) => all.length === 3 && all.every(({ progress, unserved }) => unserved?.length === 0 && progress?.length === 0),
)

/** Measures one deploy on a new cluster. */
const rowOf = Effect.fnUntraced(function* (migrationsAwait: Settings["migrationsAwait"], rows: number) {
  yield* progress(migrationsAwait)
  const site = yield* place({ program: programOf("first"), settings: { migrationsAwait } })
  const nodes = yield* FiberMap.make<NodeId>()
  const keep = (...given: Parameters<typeof site.serve>) =>
    FiberMap.run(nodes, given[0], Effect.scoped(Effect.andThen(site.serve(...given), Effect.never)))
  const deploy = Effect.gen(function* () {
    for (const [at, member] of site.members.entries()) {
      yield* FiberMap.remove(nodes, member)
      yield* keep(member, "existing", {}, programOf("second"))
      yield* waitFor(isReady(`${site.urls[at]}`))
    }
    yield* waitFor(hasMigrated)
  })
  for (const member of site.members) yield* keep(member, "new")
  return yield* Effect.gen(function* () {
    yield* leader
    for (const type of types) yield* fill(type, rows)
    const deploying = yield* Effect.cached(Effect.delay(deploy, "1 second"))
    const measure = (type: Type) => Effect.flatMap(useOf(type, rows), (use) => waitsOf(use, deploying))
    const all = yield* Effect.forEach(types, measure, { concurrency: "unbounded" })
    const calls = all.flatMap(({ caller }) => caller.map(({ ms }) => ms))
    const reads = all.flatMap(({ reader }) => reader.map(({ ms }) => ms))
    const failed = all.reduce((sum, { failed }) => sum + failed, 0)
    return [migrationsAwait, calls.length, failed, Math.max(...calls), median(calls), Math.max(...reads)]
  }).pipe(Effect.timeout("10 minutes"), Effect.provide(WebSocketClient.layer({ urls: site.urls })))
}, Effect.scoped)

const sectionOf = (rows: number, results: ReadonlyArray<ReadonlyArray<Cell>>): Section => ({
  title: "A rolling deploy with two migrations",
  measured:
    `Three nodes restart one by one, each once the last is ready. Two types of actor have ${rows} rows each, and the ` +
    `new version converts them all. For each type, one caller writes with ${pauseMs} ms between its calls, and one live reader ` +
    "follows it, until all rows are converted.",
  table: {
    columns: [
      { title: "migrationsAwait" },
      { title: "calls" },
      { title: "failed calls" },
      { title: "caller, longest", unit: "ms", digits: 0 },
      { title: "caller, median", unit: "ms", digits: 1 },
      { title: "reader, longest", unit: "ms", digits: 0 },
    ],
    rows: results,
  },
  notes: ['With "all", the default, the longest call waits for the last node to restart.'],
})

const run = Effect.gen(function* () {
  const rows = (yield* Effort) === "quick" ? 5000 : 100_000
  const results = yield* Effect.forEach(["all", "all-but-one"] as const, (setting) => rowOf(setting, rows))
  return { sections: [sectionOf(rows, results)] }
})

/** Deploys, on real nodes. */
export const deploys: Suite = {
  name: "deploys",
  title: "Deploys",
  description: "The waits of callers and live readers while three nodes get a version with migrations",
  run: run.pipe(Effect.orDie, Effect.provide(platform)),
}
