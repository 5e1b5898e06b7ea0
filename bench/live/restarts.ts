/**
 * Kills and restarts a node, after more and more puts.
 *
 * @module
 */
import { Array, Duration, Effect, type FileSystem } from "effect"
import type { NodeId } from "../../src/model/NodeId.ts"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import type { Status } from "../../src/replicated/wire/messages.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { progress } from "../harness/Progress.ts"
import type { Process, Spawner } from "../../src/internal/process/Process.ts"
import { shape } from "./Load.ts"
import { leader, readyAt, statuses } from "./standing.ts"
import { place } from "./SynodCluster.ts"

/** The puts, and the moments at which a node restarts. */
export interface History {
  /** The setting `snapshotBytes`. A snapshot replaces the log once this much has been applied since the last one. */
  readonly snapshotBytes: number
  /** The number of keys. Puts go through them in turns. */
  readonly keys: number
  /** The total numbers of puts after which a node is killed and restarted, in ascending order. */
  readonly looks: ReadonlyArray<number>
}

/** The status of a node after a restart, and the time that it needed. */
export interface Restart {
  readonly history: History
  readonly puts: number
  readonly status: Status
  /** The median time from the start of the process until the node knows its leader and has applied all decided slots. */
  readonly readyMs: number
}

const atOnce = 256

const put = Effect.fnUntraced(function* ({ keys }: History, from: number, to: number) {
  const { Put } = yield* KeyValue.client
  const value = "v".repeat(shape.valueBytes)
  yield* Effect.forEach(
    Array.range(from, to - 1),
    (ordinal) => Put({ key: `${ordinal % keys}`.padStart(8, "0"), value }),
    { concurrency: atOnce, discard: true },
  )
})

/** Puts a history into a new cluster. At each look, it restarts a follower a number of times, and keeps the median. */
export const restarts: (
  history: History,
  times: number,
) => Effect.Effect<ReadonlyArray<Restart>, unknown, Spawner | FileSystem.FileSystem> = Effect.fnUntraced(
  function* (history, times) {
    const { members, serve, urls } = yield* place({ settings: { snapshotBytes: `${history.snapshotBytes}` } })
    const nodes = new Map<NodeId, Process>()
    for (const member of members) nodes.set(member, yield* serve(member, "new"))
    const restart = Effect.fnUntraced(function* (node: NodeId, slot: number) {
      yield* nodes.get(node)?.kill ?? Effect.die(`"${node}" is not a member`)
      const [took, status] = yield* Effect.timed(Effect.gen(function* () {
        nodes.set(node, yield* serve(node, "existing"))
        return yield* readyAt(node, slot)
      }))
      return { readyMs: Duration.toMillis(took), status }
    })
    return yield* Effect.gen(function* () {
      const found: Array<Restart> = []
      for (const [index, puts] of history.looks.entries()) {
        yield* progress(`${puts} puts on ${history.keys} keys`)
        yield* put(history, history.looks[index - 1] ?? 0, puts)
        const led = yield* leader
        const node = members.find((member) => member !== led) ?? (yield* Effect.die("one leads"))
        const slot = Math.max(...(yield* statuses).map(({ decided }) => decided))
        yield* readyAt(node, slot)
        const taken = yield* Effect.forEach(Array.range(1, times), () => restart(node, slot))
        const median = taken.sort((a, b) => a.readyMs - b.readyMs)[times >> 1]
        if (median !== undefined) found.push({ history, puts, ...median })
      }
      return found
    }).pipe(Effect.provide(WebSocketClient.layer({ urls, timeout: "1 minute" })))
  },
  Effect.scoped,
)
