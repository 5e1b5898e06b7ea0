/**
 * How much data a node can hold in the memory of its process.
 *
 * @module
 */
import process from "node:process"
import { getHeapStatistics } from "node:v8"
import { Context, Effect, RcMap, Result } from "effect"
import type { Transport } from "../replicated/client/Transport.ts"
import { make as makeClient } from "../replicated/client/ReplicatedClient.ts"

/** The memory that a node needs without any data: for its program, and for requests in progress. */
const baseBytes = 192 * 2 ** 20

/**
 * Bytes of heap for each byte of data: the state, its latest snapshot, the next one while it is being made, the log,
 * and the parts of these that are read at a start.
 */
const heapPerByte = 5

/** The most bytes of data for which a heap has room. */
export const mostBytesIn = (heapBytes: number): number => Math.max(0, Math.floor((heapBytes - baseBytes) / heapPerByte))

/** The most bytes of data for which this process has room: its heap has a limit, and so may its container. */
export const mostBytes = (): number => {
  // A system that knows no limit reports 0.
  const containerBytes = process.constrainedMemory() || Infinity
  return mostBytesIn(Math.min(getHeapStatistics().heap_size_limit, containerBytes))
}

/** The most bytes of data that a node holds. Default: as many as this process has room for. */
export const MostBytes: Context.Reference<number> = Context.Reference("@synod/synod/serve/MostBytes", {
  defaultValue: mostBytes,
})

/** Makes an effect that asks the other nodes how full they are. It leaves out those that do not answer in time. */
export const fullnessOf = Effect.fnUntraced(
  function* (others: () => ReadonlyArray<string>, reach: (address: string) => Transport) {
    const clients = yield* RcMap.make({
      lookup: (address: string) => makeClient([reach(address)], { timeout: "2 seconds" }),
      idleTimeToLive: "1 minute",
    })
    const ask = (address: string) => Effect.scoped(Effect.flatMap(RcMap.get(clients, address), ({ status }) => status))
    return Effect.map(
      Effect.suspend(() => Effect.forEach(others(), ask, { concurrency: "unbounded" })),
      (nodes) => nodes.flat().flatMap(({ status }) => Result.isSuccess(status) ? [status.success] : []),
    )
  },
)
