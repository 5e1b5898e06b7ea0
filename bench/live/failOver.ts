/**
 * Kills or stops the leader again and again while clients write.
 *
 * @module
 */
import { Effect, type FileSystem, Schema } from "effect"
import type { Process, Spawner } from "../../src/internal/Process.ts"
import type { NodeId } from "../../src/model/NodeId.ts"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import { progress } from "../harness/Progress.ts"
import type { ReplicatedLog } from "../protocols.ts"
import { leader, statuses, waitFor } from "./standing.ts"
import { place } from "./SynodCluster.ts"
import { startWriters, type Writers } from "./Writers.ts"

/** The protocol, the way to end a leader, the number of repetitions, and the number of writers. */
export interface Options {
  readonly log: ReplicatedLog
  readonly end: "kill" | "stop"
  readonly times: number
  readonly writers: number
}

/** The results. */
export interface FailOvers {
  /** For each leader that ended, the longest time without an acknowledgement until it was back. */
  readonly gapsMs: ReadonlyArray<number>
  readonly writes: number
}

/** Acknowledged writes are missing. */
export class WritesLost extends Schema.TaggedError<WritesLost>()("WritesLost", { keys: Schema.Array(Schema.String) }) {
  override get message(): string {
    return `these keys do not hold their last acknowledged write: ${this.keys.join(", ")}`
  }
}

/** The cluster counts as working after this many further acknowledgements. */
const writesAtWork = 200

const isAtWork = (writers: Writers) =>
  Effect.suspend(() => {
    const enough = writers.count() + writesAtWork
    return waitFor(Effect.sync(() => writers.count() >= enough))
  })

/** Waits until a node has a leader again, and is less than 1,000 slots behind. */
const isBack = (node: NodeId) =>
  waitFor(Effect.map(statuses, (all) => {
    const own = all.find((status) => status.node === node)
    const decided = Math.max(...all.map((status) => status.decided))
    return own !== undefined && own.leader !== null && decided - own.applied < 1000
  }))

/** Starts a cluster, and ends one leader after another, with `kill -9` or as a supervisor does. Each restarts before the next. */
export const failOver: (
  options: Options,
) => Effect.Effect<FailOvers, unknown, Spawner | FileSystem.FileSystem> = Effect.fnUntraced(
  function* ({ end, log, times, writers }) {
    const { members, serve, urls } = yield* place({ log })
    const nodes = new Map<NodeId, Process>()
    for (const member of members) nodes.set(member, yield* serve(member, "new"))
    return yield* Effect.gen(function* () {
      const working = yield* startWriters(writers)
      const gapsMs: Array<number> = []
      for (let time = 1; time <= times; time++) {
        yield* isAtWork(working)
        const led = yield* leader
        if (time % 10 === 1) yield* progress(`${log.name}: ${end} ${time} of ${times}: ${led}`)
        working.watch()
        yield* nodes.get(led)?.[end] ?? Effect.die(`"${led}" is not a member`)
        yield* isAtWork(working)
        nodes.set(led, yield* serve(led, "existing"))
        yield* isBack(led)
        gapsMs.push(working.longestGapMs())
      }
      const lost = yield* working.stop
      if (lost.length > 0) return yield* new WritesLost({ keys: lost })
      return { gapsMs, writes: working.count() }
    }).pipe(Effect.provide(WebSocketClient.layer({ urls, timeout: "1 minute" })))
  },
  Effect.scoped,
)
