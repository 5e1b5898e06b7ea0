/**
 * Three nodes, and many processes of groups within the bench's own process. Each has its own sockets, lease and watch.
 *
 * @module
 */
import { Array as Arr, Effect, Layer } from "effect"
import * as process from "node:process"
import { KeyValue, ProcessGroup } from "../../src/mod.ts"
import * as WebSocketClient from "../../src/connect/WebSocketClient.ts"
import { place } from "../live/SynodCluster.ts"
import { usages } from "../live/Usage.ts"

/** Processor time in seconds. */
export interface Used {
  readonly nodes: number
  readonly members: number
}

/** Starts a cluster, and returns once it takes writes. */
export const startCluster = Effect.gen(function* () {
  const { members, serve, urls } = yield* place()
  const nodes = yield* Effect.forEach(members, (member) => serve(member, "new"))
  const client = () => WebSocketClient.layer({ urls, timeout: "1 minute" })
  yield* Effect.provide(Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "ready", value: "" })), client())
  const used = Effect.map(
    usages([process.pid, ...nodes.map(({ pid }) => pid)]),
    (all) => all.map((one) => one.cpuSeconds),
  )
  return {
    /** The context of each of so many new processes. */
    processes: (count: number) =>
      Effect.all(Array.from({ length: count }, () => Layer.build(Layer.provide(ProcessGroup.layer(), client())))),
    /** Runs an effect, and returns the processor time that the members and all nodes have used meanwhile. */
    metered: Effect.fnUntraced(function* <A, E>(effect: Effect.Effect<A, E>) {
      const [before, result, after] = [yield* used, yield* effect, yield* used]
      const [members = NaN, ...ofNodes] = Arr.zipWith(after, before, (end, start) => end - start)
      return [result, { members, nodes: ofNodes.reduce((sum, one) => sum + one) } satisfies Used] as const
    }),
  }
})

export type Cluster = Effect.Success<typeof startCluster>
