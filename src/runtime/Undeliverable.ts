/**
 * Logs and counts the messages that a node cannot deliver.
 *
 * @module
 */
import { Effect, Metric } from "effect"
import * as Address from "../model/Address.ts"
import type { NodeId } from "../model/NodeId.ts"
import { Recorder } from "../model/Trace.ts"
import * as ThrottledLog from "../internal/time/ThrottledLog.ts"
import * as metrics from "./metrics.ts"

/** Handles the messages that a node cannot deliver. */
export interface Undeliverable {
  /** Drops a message: records it, counts it, and logs the first one in each second. */
  readonly drop: (from: Address.Address, to: Address.Address, message: unknown, why: string) => void
  /**
   * From now on, only records. A stopping node stops its roles one by one, so messages to those already gone are no
   * fault.
   */
  readonly close: () => void
}

/** Makes the handler for a node's undeliverable messages. */
export const make: (node: NodeId) => Effect.Effect<Undeliverable> = Effect.fnUntraced(function* (node) {
  const recorder = yield* Recorder
  const context = yield* Effect.context<never>()
  const log = yield* ThrottledLog.make
  const dropped = metrics.undeliverable(node)
  yield* Metric.update(dropped, 0)
  let isOpen = true
  return {
    drop: (from, to, message, why) => {
      recorder?.({ _tag: "Lost", from, to, message, why: isOpen ? why : "the node is stopping" })
      if (!isOpen) return
      dropped.updateUnsafe(1, context)
      log("", Effect.logWarning(`dropped a message from ${Address.format(from)} to ${Address.format(to)}: ${why}`))
    },
    close: () => {
      isOpen = false
    },
  }
})
