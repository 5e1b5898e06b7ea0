/** `synod backup` and `synod restore` on simulated machines. Only their downloads and files are left out. */
import { Duration, Effect, FileSystem, Layer, Option, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import { atOneCut } from "../../../src/cli/backup/cut.ts"
import { allPartitions } from "../../../src/cli/deployment.ts"
import { digest, stateOf } from "../../../src/cli/restore.ts"
import { violated } from "../../../src/internal/invariant.ts"
import * as Membership from "../../../src/model/Membership.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { buckets, type Range } from "../../../src/model/Partition.ts"
import { type Decided, keeping } from "../../../src/protocols/log/Engine.ts"
import { ReplicatedLog } from "../../../src/protocols/ReplicatedLog.ts"
import { capture } from "../../../src/serve/backup/route.ts"
import { builtIn } from "../../../src/serve/protocols.ts"
import type { Settings } from "../../../src/serve/settings/settings.ts"
import { Storage } from "../../../src/storage/mod.ts"
import { SqliteDisk } from "../../../src/storage/sqlite/serve.ts"
import { oneOf, pick, sleepAbout } from "../../../src/testing/campaign/chance.ts"
import { ProcessDisk } from "../../../src/testing/cluster/Site.ts"
import type { Disk } from "../../../src/testing/simulation/Disk.ts"
import type { Cluster, Machines } from "./Machines.ts"

/** The backup of one partition. */
export interface File extends Range {
  readonly number: number
  readonly cluster: string
  readonly node: NodeId
  readonly decided: Decided
}

const none = Option.none()
const access = {
  nodes: "",
  token: none,
  authority: none,
  keys: none,
  signingKey: none,
  cluster: none,
  timeout: Duration.seconds(10),
}

const terminal = Layer.mergeAll(Stdio.layerTest({}), FileSystem.layerNoop({}), TestConsole.layer)

/** Some nodes are slow to begin. */
const download = Effect.fnUntraced(function* ({ name, site }: Cluster, node: NodeId) {
  yield* sleepAbout(yield* oneOf(5, 600))
  return { cluster: name, node, decided: yield* site.on(node)(ReplicatedLog.use(capture)) }
})

/** Backs up all partitions of a client. `first` is partition 0. */
export const downloadAll = Effect.fnUntraced(function* ({ running }: Machines, first: Cluster) {
  if ((yield* allPartitions).length === 0) {
    const file = yield* download(first, yield* pick(first.site.nodes))
    if ((yield* allPartitions).length > 0) return yield* Effect.fail(new Error("a partition has split meanwhile"))
    return [{ ...file, number: 0, from: 0, to: buckets } satisfies File]
  }
  const files = yield* atOneCut(access, ({ status }, { onBegun = Effect.void }, { from, name, number }) => {
    const cluster = running.values().find((one) => one.name === name) ?? violated(`${name} does not run`)
    return Effect.map(Effect.tap(download(cluster, status.node), onBegun), (file) => ({ ...file, number, from }))
  })
  return files.map((file, at): File => ({ ...file, to: files[at + 1]?.from ?? buckets }))
}, Effect.provide(terminal, { local: true }))

/** Makes an empty disk that of a restored node. */
export const install = Effect.fnUntraced(
  function* ({ cluster, decided, node }: File, protocol: string, target: Disk) {
    const backup = { cluster, node, protocol, kept: keeping(decided, node) }
    const { logEnd, writes } = yield* stateOf(backup, protocol, builtIn)
    const { disk } = yield* new ProcessDisk(target.storage).mounted
    const fill = Effect.gen(function* () {
      const { keepMembership, markWhole } = yield* SqliteDisk
      yield* keepMembership(Membership.restored(yield* disk.newId, { end: logEnd, contents: digest(writes) }))
      yield* Storage.useSync(({ write }) => write(writes))
      yield* markWhole
    })
    yield* Effect.provide(fill, disk.open({ disk: "replaced" } as Settings))
  },
  Effect.orDie,
)
