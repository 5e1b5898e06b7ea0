/**
 * Synod and etcd under the same loads.
 *
 * @module
 */
import { Effect, type FileSystem, type PlatformError } from "effect"
import type { ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import type { Section, Table } from "../../src/testing/compare/report/Report.ts"
import { versionOf } from "../harness/versionOf.ts"
import { sectionsOf, speedOf } from "../live/callTables.ts"
import { concurrencies, fill, mixes, shape } from "../live/Load.ts"
import { order, startLoaded } from "../live/LoadedCluster.ts"
import { type Calls, measureCalls } from "../live/measureCalls.ts"
import { startSynod } from "../live/SynodCluster.ts"
import { buildLoader, placeEtcd } from "./EtcdCluster.ts"

/** Synod's figures divided by etcd's, for each number of clients. */
const ratiosOf = (measured: ReadonlyArray<Calls>, rate: string): Table => ({
  columns: [{ title: "clients" }, ...[rate, "p50", "p99"].map((title) => ({ title, digits: 2 }))],
  rows: concurrencies.map((clients) => {
    const [synod, etcd] = ["Synod", "etcd"].map((name) =>
      measured.find((calls) => calls.system === name && calls.clients === clients)
    )
    if (synod === undefined || etcd === undefined) throw new Error(`a system was not measured with ${clients} clients`)
    return [
      clients,
      synod.callsPerSecond / etcd.callsPerSecond,
      synod.p50Micros / etcd.p50Micros,
      synod.p99Micros / etcd.p99Micros,
    ]
  }),
})

/** The ratios of a load with reads, and then its figures. */
const readSections = (measured: ReadonlyArray<Calls>, title: string, calls: string, words: string): Array<Section> => [
  { title: `${title}, divided by etcd's`, measured: words, table: ratiosOf(measured, `${calls} per second`) },
  speedOf(measured, { title, calls, words: "The same rounds. The table shows medians over them." }),
]

/** The loads with reads come after the puts, which have warmed up much of the code. */
const readEfforts = {
  full: { warmUpMs: 1_000, roundMs: 2_000, rounds: 5 },
  quick: { warmUpMs: 500, roundMs: 500, rounds: 1 },
}

const load =
  "Each cluster has three nodes, which run as processes on this machine and sync every put to their disks. Each client " +
  "puts one new value of 256 bytes at a time, at one of 10,000 keys of 8 bytes. Both clusters run all the time, and take " +
  "turns under load. "

/** Measures both under the same loads. */
export const sections: Effect.Effect<
  ReadonlyArray<Section>,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem
> = Effect.scoped(Effect.gen(function* () {
  const etcd = yield* startLoaded(yield* placeEtcd(yield* buildLoader))
  const version = yield* versionOf("etcd", "--version")
  const systems = { etcd, Synod: yield* startSynod() }
  for (const { loader } of Object.values(systems)) yield* order(loader, fill(shape.keys))
  const puts = yield* measureCalls(systems, mixes.puts)
  const gets = yield* measureCalls(systems, mixes.gets, readEfforts)
  const mostlyGets = yield* measureCalls(systems, mixes.mostlyGets, readEfforts)
  return [
    {
      title: "Synod's figures divided by etcd's",
      measured: load +
        `The table divides Synod's medians by those of etcd ${version} with its Go client. A higher ratio is better for ` +
        "puts per second, and worse for latencies.",
      table: ratiosOf(puts, "puts per second"),
      notes: [
        "The system's scheduler affects these ratios. Under `chrt -r 1`, no process is preempted when another wakes, which " +
        "can favour etcd.",
      ],
    },
    ...sectionsOf(
      puts,
      "The same rounds. Each system has its own client, connected to the leader: Go's clientv3 for etcd, and the typed client for Synod. " +
        "The table shows medians over the rounds.",
    ),
    ...readSections(
      gets,
      "Linearizable reads",
      "reads",
      "The same clusters. Each client reads one of the 10,000 keys at a time, and all keys are equally likely. The table " +
        "divides Synod's medians by etcd's.",
    ),
    ...readSections(
      mostlyGets,
      "95% reads",
      "calls",
      "The same clusters. 95% of the calls are linearizable reads, and the others are puts. Keys follow Zipf's distribution " +
        "with the exponent 0.99, so the most popular of the 10,000 gets a tenth of all calls. The table divides Synod's " +
        "medians by etcd's.",
    ),
  ]
}))
