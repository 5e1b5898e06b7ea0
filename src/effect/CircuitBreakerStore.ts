/**
 * Effect's `CircuitBreakerStore` on a Synod group.
 *
 * @module
 */
import { Duration, Effect, Layer } from "effect"
import { CircuitBreaker } from "effect/persistence"
import { messageOf } from "../internal/messageOf.ts"
import { checkOptions } from "../internal/options.ts"
import type { ReplicatedClient } from "../replicated/mod.ts"
import { foreverMs } from "../services/limits.ts"
import { Circuits } from "../services/stores/circuitBreaker.ts"
import { leaseMsOf, msOf, toMs } from "../services/stores/rows.ts"
import { keepRenewing } from "./calls.ts"

/** The options of the store. */
export interface Options {
  /** How long a probe blocks its circuit after its process has fallen silent. Default: 10 seconds. */
  readonly probeLease?: Duration.Input
  /** How long the group remembers a circuit that nobody uses. Default: 1 hour. */
  readonly idleTimeToLive?: Duration.Input
}

const orStoreError = Effect.mapError((cause) =>
  new CircuitBreaker.CircuitBreakerError({
    reason: new CircuitBreaker.CircuitBreakerStoreError({ message: messageOf(cause), cause }),
  })
)

/** What is left of an infinite duration is infinite. */
const left = (ms: number): Duration.Duration => ms > foreverMs / 2 ? Duration.infinity : Duration.millis(ms)

const make = Effect.fnUntraced(function* ({ idleTimeToLive = "1 hour", probeLease = "10 seconds" }: Options) {
  const circuits = yield* Circuits.client
  const leaseMs = yield* leaseMsOf("probeLease", probeLease)
  const idleMs = yield* msOf("idleTimeToLive", idleTimeToLive)
  return CircuitBreaker.CircuitBreakerStore.of({
    admit: Effect.fnUntraced(function* (key) {
      const answer = yield* orStoreError(circuits.Admit({ key, idleMs, leaseMs }))
      if (answer._tag === "Refused") {
        const reason = answer.phase === "Open"
          ? new CircuitBreaker.CircuitOpen({ key, retryAfter: left(answer.blockedMs) })
          : new CircuitBreaker.CircuitHalfOpen({ key })
        return yield* new CircuitBreaker.CircuitBreakerError({ reason })
      }
      const { from, generation, openings } = answer
      const probe = from !== "Closed"
      if (probe) yield* keepRenewing(leaseMs, () => [key], () => circuits.Renew({ key, idleMs, leaseMs, generation }))
      const transition = from === "Open" ? { key, from, to: "HalfOpen" } as const : undefined
      return { generation, probe, consecutiveOpenings: openings, transition }
    }),
    record: ({ generation, key, openFor, outcome, tripPolicy: policy }) =>
      Effect.map(
        orStoreError(circuits.Record({ key, idleMs, generation, outcome, policy, openMs: toMs(openFor) })),
        (move): CircuitBreaker.Transition | undefined => {
          if (move === null || move.from === "Open") return undefined
          return move.to === "Open"
            ? { key, from: move.from, to: "Open", retryAfter: openFor, consecutiveOpenings: move.openings }
            : { key, from: "HalfOpen", to: "Closed" }
        },
      ),
    state: (key) =>
      Effect.map(orStoreError(circuits.Inspect({ key })), ({ blockedMs, openings, phase }): CircuitBreaker.State => {
        switch (phase) {
          case "Closed":
            return { _tag: phase, key }
          case "Open":
            return { _tag: phase, key, retryAfter: left(blockedMs), consecutiveOpenings: openings }
          case "HalfOpen":
            return { _tag: phase, key, probing: blockedMs > 0, consecutiveOpenings: openings }
        }
      }),
  })
})

/** Keeps circuits in the group. A circuit opens for all processes, and one of them probes it. */
export const layer = (
  options: Options = {},
): Layer.Layer<CircuitBreaker.CircuitBreakerStore, never, ReplicatedClient> => {
  checkOptions("CircuitBreakerStore.layer", options, { probeLease: "duration", idleTimeToLive: "duration" })
  return Layer.effect(CircuitBreaker.CircuitBreakerStore, make(options))
}
