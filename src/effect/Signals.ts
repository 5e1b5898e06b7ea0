/**
 * Wakes the fibers that wait for a service. Its changes are the names of signals, and one watch serves all fibers.
 *
 * @module
 */
import { Effect, Latch, type Scope, Stream } from "effect"
import type { Clients, ReplicatedClient } from "../replicated/mod.ts"

export interface Signals {
  /** A latch that opens at each signal of this name, whenever one may have been missed, and when the watch ends. */
  readonly latch: (signal: string) => Effect.Effect<Latch.Latch, never, Scope.Scope>
  /** Makes an attempt now and after each signal of this name, until it finds something. */
  readonly until: <A, E, R>(signal: string, attempt: Effect.Effect<A | null, E, R>) => Effect.Effect<A, E, R>
}

/** When to try again without a signal: the watched node may be cut off from the others. */
export const pollInterval = "5 seconds"

/** Watches a service until the scope closes. */
export const make: (
  service: Pick<Clients<never, string>, "watch">,
) => Effect.Effect<Signals, never, ReplicatedClient | Scope.Scope> = Effect.fnUntraced(function* (service) {
  const waiting = new Map<string, Set<Latch.Latch>>()
  const raise = (signals: Iterable<string>) =>
    Effect.sync(() => {
      const latches = Array.from(signals).flatMap((signal) => Array.from(waiting.get(signal) ?? []))
      for (const latch of latches) latch.openUnsafe()
    })
  yield* Stream.zipWithIndex(service.watch({ progress: true, atLeader: true })).pipe(
    Stream.runForEach(([{ changes }, index]) => raise(index === 0 ? waiting.keys() : changes)),
    Effect.catch(() => Effect.sleep("200 millis")),
    Effect.forever,
    Effect.onInterrupt(() => raise(waiting.keys())),
    Effect.forkScoped,
  )

  const listen = (signal: string) =>
    Effect.sync(() => {
      const latch = Latch.makeUnsafe()
      waiting.set(signal, (waiting.get(signal) ?? new Set<Latch.Latch>()).add(latch))
      return latch
    })
  const leave = (signal: string) => (latch: Latch.Latch) =>
    Effect.sync(() => {
      waiting.get(signal)?.delete(latch)
      if (waiting.get(signal)?.size === 0) waiting.delete(signal)
    })
  return {
    latch: (signal) => Effect.acquireRelease(listen(signal), leave(signal)),
    until: (signal, attempt) =>
      Effect.acquireUseRelease(
        listen(signal),
        Effect.fnUntraced(function* (latch) {
          while (true) {
            yield* latch.close
            const found = yield* attempt
            if (found !== null) return found
            yield* Effect.timeoutOption(latch.await, pollInterval)
          }
        }),
        leave(signal),
      ),
  }
})
