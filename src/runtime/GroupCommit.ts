/**
 * Group commit: writes that arrive together share one storage sync.
 *
 * @module
 */
import { Clock, Effect, Semaphore } from "effect"
import { bindMetric, type Update } from "../internal/bindMetric.ts"
import type { StorageError, StorageService, Write } from "../storage/Storage.ts"
import { syncSeconds } from "./metrics.ts"

/** Writes, and returns once the writes are durable. Concurrent callers share a sync. */
export type Commit = (writes: ReadonlyArray<Write>) => Effect.Effect<void, StorageError>

/** Makes the group commit of a node's storage. */
export const make: (storage: StorageService) => Effect.Effect<Commit> = Effect.fnUntraced(function* (storage) {
  const clock = yield* Clock.Clock
  const turn = yield* Semaphore.make(1)
  const context = yield* Effect.context<never>()
  let observe: Update | undefined
  let written = 0
  let synced = 0
  let sync: Effect.Effect<void, StorageError> = Effect.suspend(() => {
    const upTo = written
    const startedAt = clock.monotonicTimeNanosUnsafe()
    return Effect.matchEffect(storage.sync, {
      // Never sync again after a failure. Even if a later sync succeeds, the writes of the failed one may be lost ("Can
      // Applications Recover from fsync Failures?", Rebello and others, USENIX ATC 2020).
      onFailure: (error) => sync = Effect.fail(error),
      onSuccess: () => {
        synced = upTo
        observe ??= bindMetric(syncSeconds, context)
        observe(Number(clock.monotonicTimeNanosUnsafe() - startedAt) / 1e9)
        return Effect.void
      },
    })
  })
  return (writes) =>
    Effect.suspend(() => {
      storage.write(writes)
      const mine = ++written
      return turn.withPermit(Effect.suspend(() => synced >= mine ? Effect.void : sync))
    })
})
