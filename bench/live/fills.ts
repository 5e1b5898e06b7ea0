/**
 * Fills a cluster, and restarts a full node.
 *
 * @module
 */
import { Array, Effect, type FileSystem } from "effect"
import type { Spawner } from "../../src/internal/Process.ts"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import type { Status } from "../../src/replicated/wire/messages.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { numbered } from "../harness/numbered.ts"
import { progress } from "../harness/Progress.ts"
import { startNodes } from "./Nodes.ts"
import { leader, statuses } from "./standing.ts"
import { place } from "./SynodCluster.ts"
import { usages } from "./Usage.ts"

/** Values of one kind. */
export interface Kind {
  readonly name: string
  readonly value: string
}

/** The data, the memory and the disk of a node when the cluster refused writes. */
export interface Filled {
  readonly kind: Kind
  readonly status: Status
  /** The peak memory of its process until then, and the peak size of the largest disk. */
  readonly memoryBytes: number
  readonly diskBytes: number
  /** The peak memory of the process that restarted on that disk. */
  readonly againBytes: number
}

/** The peak memory of a process so far. */
const peakBytesOf = (pid: number) => Effect.map(usages([pid]), ([usage]) => (usage?.peakMiB ?? NaN) * 2 ** 20)

/** Puts the value at new keys, four at a time, until the cluster refuses it. */
const fill = Effect.fnUntraced(function* ({ value }: Kind) {
  const { Put } = yield* KeyValue.client
  let keys = 0
  // A put may get no answer while a full node makes a snapshot.
  const put = Effect.suspend(() =>
    Effect.catchTag(Put({ key: `${keys++}`, value: numbered(value, keys) }), "OutcomeUnknown", () => Effect.void)
  )
  const writer = Effect.catchTag(Effect.forever(put), "LimitExceeded", () => Effect.void)
  yield* Effect.all(Array.makeBy(4, () => writer), { concurrency: "unbounded", discard: true })
})

/** Fills a new cluster with one kind of value. */
export const filled: (
  kind: Kind,
  heapMebibytes: number,
) => Effect.Effect<Filled, unknown, Spawner | FileSystem.FileSystem> = Effect.fnUntraced(
  function* (kind, heapMebibytes) {
    const site = yield* place({ heapMebibytes, settings: { quota: `${heapMebibytes / 4}Mi` } })
    return yield* Effect.gen(function* () {
      const nodes = yield* startNodes(site, statuses)
      yield* leader
      yield* progress(`filling with ${kind.name}`)
      let diskBytes = 0
      const look = Effect.map(statuses, (all) => {
        diskBytes = Math.max(diskBytes, ...all.map(({ diskBytes }) => diskBytes))
      })
      yield* Effect.raceFirst(fill(kind), Effect.forever(Effect.delay(look, "100 millis")))
      yield* look
      const member = yield* nodes.follower
      const status = yield* nodes.ready(member)
      const memoryBytes = yield* peakBytesOf(nodes.pidOf(member))
      yield* nodes.kill(member)
      yield* nodes.revive(member)
      return { kind, status, memoryBytes, diskBytes, againBytes: yield* peakBytesOf(nodes.pidOf(member)) }
    }).pipe(Effect.provide(WebSocketClient.layer({ urls: site.urls, timeout: "1 minute" })))
  },
  Effect.scoped,
)
