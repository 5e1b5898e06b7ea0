/**
 * Changes the members and the protocol of a cluster while clients write, and measures the pauses.
 *
 * @module
 */
import { Effect, type FileSystem, Result } from "effect"
import type { Process, Spawner } from "../../src/internal/Process.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import type { Change } from "../../src/model/Reconfiguration.ts"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import { Members, ReplicatedClient } from "../../src/replicated/mod.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { WritesLost } from "./failOver.ts"
import { freePorts, hostname } from "./ports.ts"
import { leader } from "./standing.ts"
import { place } from "./SynodCluster.ts"
import { startWriters } from "./Writers.ts"

/** The delay between nodes, the size of the state, and how often to make each change. */
export interface Options {
  readonly roundTripMs: number
  readonly megabytes: number
  readonly times: number
}

/** The longest time without an acknowledged write during each part of a round, in milliseconds. */
export interface Pauses {
  readonly unchanged: number
  readonly protocol: number
  /** Includes the start of the new process, and the copy of the state. */
  readonly add: number
  readonly removeLeader: number
}

/** Each character takes three bytes. The store's quota counts characters, and has no room for 100 million. */
const value = "\u4e2d".repeat(20_000)
const valueBytes = 3 * value.length

const fill = Effect.fnUntraced(function* (megabytes: number) {
  const { Put } = yield* KeyValue.client
  const keys = Array.from({ length: Math.ceil(megabytes * 1e6 / valueBytes) }, (_, index) => `state/${index}`)
  yield* Effect.forEach(keys, (key) => Put({ key, value }), { concurrency: 64, discard: true })
})

/** The addresses of the nodes that answer, as `join` takes them. */
const answering = Effect.map(
  Effect.flatMap(ReplicatedClient, ({ status }) => status),
  (nodes) => nodes.flatMap(({ address, status }) => Result.isSuccess(status) ? [new URL(address).host] : []).join(),
)

const protocols = ["raft", "viewstamped", "multi-paxos"]

/** Each round changes the protocol, adds a node on an empty disk, and removes the leader. */
export const viewChanges: (
  options: Options,
) => Effect.Effect<ReadonlyArray<Pauses>, unknown, Spawner | FileSystem.FileSystem> = Effect.fnUntraced(
  function* ({ megabytes, roundTripMs, times }) {
    const { members, serve, urls } = yield* place({ roundTripMs })
    const nodes = new Map<NodeId, Process>()
    for (const member of members) nodes.set(member, yield* serve(member, "new"))
    return yield* Effect.gen(function* () {
      yield* Effect.andThen(leader, fill(megabytes))
      const writers = yield* startWriters(4)
      const pauseOf = Effect.fnUntraced(function* (change?: Change) {
        writers.watch()
        yield* Effect.andThen(
          change === undefined ? Effect.sleep("300 millis") : Members.change(change),
          Effect.sleep("200 millis"),
        )
        return writers.longestGapMs()
      })
      const rounds: Array<Pauses> = []
      for (let round = 0; round < times; round++) {
        yield* Effect.sleep("1 second")
        const unchanged = yield* pauseOf()
        const protocol = yield* pauseOf({ _tag: "Protocol", protocol: protocols[round % protocols.length] ?? "" })
        const node = NodeId.make(`new-${round}`)
        nodes.set(node, yield* serve(node, "existing", { join: yield* answering }))
        const add = yield* pauseOf({ _tag: "Add", node, address: [hostname, ...yield* freePorts(2)].join(":") })
        const led = yield* leader
        rounds.push({ unchanged, protocol, add, removeLeader: yield* pauseOf({ _tag: "Remove", node: led }) })
        yield* nodes.get(led)?.kill ?? Effect.die(`"${led}" was never started`)
      }
      const lost = yield* writers.stop
      return lost.length === 0 ? rounds : yield* new WritesLost({ keys: lost })
    }).pipe(Effect.provide(WebSocketClient.layer({ urls, timeout: "1 minute" })))
  },
  Effect.scoped,
)
