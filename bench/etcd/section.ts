/**
 * Synod and etcd under the same load.
 *
 * @module
 */
import { Effect, type FileSystem, type PlatformError } from "effect"
import type { Section } from "../harness/Report.ts"
import { versionOf } from "../harness/versionOf.ts"
import { concurrencies } from "../live/Load.ts"
import { measurePuts, type Puts } from "../live/measurePuts.ts"
import { sectionsOf } from "../live/putTables.ts"
import type { ProcessFailed, Spawner } from "../../src/internal/process/Process.ts"
import { startSynod } from "../live/SynodCluster.ts"
import { startEtcd } from "./EtcdCluster.ts"

/** Synod's figures divided by etcd's, with this number of clients. */
const ratios = (measured: ReadonlyArray<Puts>, clients: number) => {
  const [synod, etcd] = ["Synod", "etcd"].map((name) =>
    measured.find((puts) => puts.system === name && puts.clients === clients)
  )
  return synod === undefined || etcd === undefined ? [clients, null, null, null] : [
    clients,
    synod.putsPerSecond / etcd.putsPerSecond,
    synod.p50Micros / etcd.p50Micros,
    synod.p99Micros / etcd.p99Micros,
  ]
}

const load =
  "Each cluster has three nodes, which run as processes on this machine and sync every put to their disks. Each client " +
  "puts one value of 256 bytes at a time, at one of 10,000 keys of 8 bytes. Both clusters run all the time, and take turns " +
  "under load. "

/** Measures both under the same load. */
export const sections: Effect.Effect<
  ReadonlyArray<Section>,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem
> = Effect.scoped(Effect.gen(function* () {
  const etcd = yield* startEtcd
  const version = yield* versionOf("etcd", "--version")
  const synod = yield* startSynod()
  const measured = yield* measurePuts({ etcd, Synod: synod })
  return [
    {
      title: "Synod's figures divided by etcd's",
      measured: load +
        `The table divides Synod's medians by those of etcd ${version} with its Go client. A higher ratio is better for ` +
        "puts per second, and worse for latencies.",
      table: {
        columns: [
          { title: "clients" },
          { title: "puts per second", digits: 2 },
          { title: "p50", digits: 2 },
          { title: "p99", digits: 2 },
        ],
        rows: concurrencies.map((clients) => ratios(measured, clients)),
      },
      notes: [
        "The system's scheduler affects these ratios. Under `chrt -r 1`, no process is preempted when another wakes, which " +
        "can favour etcd.",
      ],
    },
    ...sectionsOf(
      measured,
      "The same rounds. Each system has its own client, connected to the leader: Go's clientv3 for etcd, and the typed client for Synod. " +
        "The table shows medians over the rounds.",
    ),
  ]
}))
