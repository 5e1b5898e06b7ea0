/**
 * Fills a cluster, and restarts a full node.
 *
 * @module
 */
import { Array, Effect, type FileSystem, Schema } from "effect"
import type { Process, Spawner } from "../../src/internal/process/Process.ts"
import { start } from "../../src/internal/process/Process.ts"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import type { Status } from "../../src/replicated/wire/messages.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { progress } from "../harness/Progress.ts"
import { leader, readyAt, statuses } from "./standing.ts"
import { place } from "./SynodCluster.ts"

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
const memoryOf = Effect.fnUntraced(function* ({ pid }: Process) {
  const args = ["-n", "s/^VmHWM:[^0-9]*\\([0-9]*\\) kB/\\1/p", `/proc/${pid}/status`]
  const shown = yield* start({ command: "sed", args })
  return 1024 * (yield* shown.hear(Schema.Natural))
}, Effect.scoped)

/** Puts the value at new keys, four at a time, until the cluster refuses it. */
const fill = Effect.fnUntraced(function* ({ value }: Kind) {
  const { Put } = yield* KeyValue.client
  let keys = 0
  // A put may get no answer while a full node makes a snapshot.
  const put = Effect.suspend(() =>
    Effect.catchTag(Put({ key: `${keys++}`, value }), "OutcomeUnknown", () => Effect.void)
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
    const { members, serve, urls } = yield* place({ heapMebibytes })
    const nodes = yield* Effect.forEach(members, (member) => serve(member, "new"))
    return yield* Effect.gen(function* () {
      yield* leader
      yield* progress(`filling with ${kind.name}`)
      let diskBytes = 0
      const look = Effect.map(statuses, (all) => {
        diskBytes = Math.max(diskBytes, ...all.map(({ diskBytes }) => diskBytes))
      })
      yield* Effect.raceFirst(fill(kind), Effect.forever(Effect.delay(look, "100 millis")))
      yield* look
      const led = yield* leader
      const index = members.findIndex((member) => member !== led)
      const [member, node] = [members[index], nodes[index]]
      if (member === undefined || node === undefined) return yield* Effect.die("one leads")
      const slot = Math.max(...(yield* statuses).map(({ decided }) => decided))
      const status = yield* readyAt(member, slot)
      const memoryBytes = yield* memoryOf(node)
      yield* node.kill
      const again = yield* serve(member, "existing")
      yield* readyAt(member, slot)
      return { kind, status, memoryBytes, diskBytes, againBytes: yield* memoryOf(again) }
    }).pipe(Effect.provide(WebSocketClient.layer({ urls, timeout: "1 minute" })))
  },
  Effect.scoped,
)
