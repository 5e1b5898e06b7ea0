/**
 * The options of the engine, and what all its workflows share.
 *
 * @module
 */
import { type Duration, Effect, Formatter, type Scope } from "effect"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { defaultRetentionMs } from "../../services/limits.ts"
import { leaseMsOf, msOf } from "../../services/stores/rows.ts"
import { Workflows, type WorkflowsClient } from "../../services/stores/workflow/service.ts"
import { untilClosed } from "../calls.ts"
import { defaultConcurrency, minRetentionMs } from "../limits.ts"
import * as Signals from "../Signals.ts"

/** The options of the engine. Where Effect Cluster has such a setting, the default is the same. */
export interface Options {
  /**
   * How long an execution stays with a runner that has fallen silent. If a process stalls for longer, another one may repeat
   * its unfinished activities. Default: 35 seconds.
   */
  readonly lease?: Duration.Input
  /**
   * How long the group keeps a result, at least a minute. After that, the same idempotency key starts a new execution. A lower
   * value also applies to the results that are kept already. Default: 30 days.
   */
  readonly retention?: Duration.Input
  /**
   * The most executions of each workflow that this process runs at once. A parent that waits makes room for children.
   * Default: 10,000.
   */
  readonly concurrency?: number
  /** How long a runner that stops waits for its activities to finish. Default: 15 seconds. */
  readonly terminationTimeout?: Duration.Input
}

export interface Shared {
  readonly group: WorkflowsClient
  readonly signals: Signals.Signals
  readonly leaseMs: number
  readonly keptMs: number
  readonly concurrency: number
  readonly terminationMs: number
}

export const make = Effect.fnUntraced(
  function* (options: Options): Effect.fn.Return<Shared, never, ReplicatedClient | Scope.Scope> {
    const {
      concurrency = defaultConcurrency,
      lease = "35 seconds",
      retention = defaultRetentionMs,
      terminationTimeout = "15 seconds",
    } = options
    if (!(concurrency >= 1 && (Number.isInteger(concurrency) || concurrency === Infinity))) {
      return yield* Effect.die(
        new RangeError(`"concurrency" is ${Formatter.format(concurrency)}: set a whole number from 1 on`),
      )
    }
    const keptMs = yield* msOf("retention", retention)
    if (keptMs < minRetentionMs) {
      yield* Effect.logWarning(`"retention" is ${keptMs} ms, but results are kept for at least a minute`)
    }
    return {
      leaseMs: yield* leaseMsOf("lease", lease),
      keptMs: Math.max(keptMs, minRetentionMs),
      concurrency,
      terminationMs: yield* msOf("terminationTimeout", terminationTimeout),
      // In this order, a caller that the end of the watch wakes finds the client closed.
      signals: yield* Signals.make(Workflows),
      group: yield* untilClosed(Workflows.client),
    }
  },
)
