/**
 * Kills and restarts a node, after more and more puts.
 *
 * @module
 */
import { Array, Effect, type FileSystem } from "effect"
import type { Spawner } from "../../src/internal/Process.ts"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import type { Status } from "../../src/replicated/wire/messages.ts"
import { progress } from "../harness/Progress.ts"
import { fill } from "./Load.ts"
import { order } from "./LoadedCluster.ts"
import { startNodes } from "./Nodes.ts"
import { statuses } from "./standing.ts"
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

/** Puts a history into a new cluster. At each look, it restarts a follower a number of times, and keeps the median. */
export const restarts: (
  history: History,
  times: number,
) => Effect.Effect<ReadonlyArray<Restart>, unknown, Spawner | FileSystem.FileSystem> = Effect.fnUntraced(
  function* (history, times) {
    const site = yield* place({ settings: { snapshotBytes: `${history.snapshotBytes}` } })
    return yield* Effect.gen(function* () {
      const nodes = yield* startNodes(site, statuses)
      const loader = yield* site.connect
      const found: Array<Restart> = []
      for (const [index, puts] of history.looks.entries()) {
        yield* progress(`${puts} puts on ${history.keys} keys`)
        yield* order(loader, fill(history.keys, puts - (history.looks[index - 1] ?? 0)))
        const node = yield* nodes.follower
        yield* nodes.ready(node)
        const taken = yield* Effect.forEach(
          Array.range(1, times),
          () => Effect.andThen(nodes.kill(node), nodes.revive(node)),
        )
        const median = taken.sort((a, b) => a.readyMs - b.readyMs)[times >> 1]
        if (median !== undefined) found.push({ history, puts, ...median })
      }
      return found
    }).pipe(Effect.provide(WebSocketClient.layer({ urls: site.urls, timeout: "1 minute" })))
  },
  Effect.scoped,
)
