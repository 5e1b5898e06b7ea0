/**
 * Effect's `RateLimiterStore` on a Synod group.
 *
 * @module
 */
import { Duration, Effect, Layer } from "effect"
import { RateLimiter } from "effect/persistence"
import { messageOf } from "../internal/messageOf.ts"
import type { ReplicatedClient } from "../replicated/mod.ts"
import { foreverMs } from "../services/limits.ts"
import { RateLimits } from "../services/stores/rateLimiter.ts"
import { toMs } from "../services/stores/rows.ts"

const orStoreError = Effect.mapError((cause) =>
  new RateLimiter.RateLimiterError({
    reason: new RateLimiter.RateLimitStoreError({ message: messageOf(cause), cause }),
  })
)

const refillMsOf = (rate: Duration.Duration): number => Math.min(Duration.toMillis(rate), foreverMs)

/** JSON has no infinity. */
const finite = (limit: number): number => Math.min(limit, Number.MAX_SAFE_INTEGER)

const tooManyRequests = 429

/** Counts tokens in the group, by its leader's wall clock. A call takes its tokens once, even if the leader changes. */
export const layer: Layer.Layer<RateLimiter.RateLimiterStore, never, ReplicatedClient> = Layer.effect(
  RateLimiter.RateLimiterStore,
  Effect.map(RateLimits.client, (limits) =>
    RateLimiter.RateLimiterStore.of({
      fixedWindow: ({ key, limit, refillRate, tokens }) =>
        limits.FixedWindow({
          key,
          tokens,
          limit: limit === undefined ? null : finite(limit),
          refillMs: refillMsOf(refillRate),
        }).pipe(
          orStoreError,
          Effect.map(([count, leftMs]) => [count, leftMs > 0 && !Duration.isFinite(refillRate) ? Infinity : leftMs]),
        ),
      tokenBucket: ({ allowOverflow: mayOwe, key, limit, refillRate, tokens }) =>
        limits.TokenBucket({ key, tokens, mayOwe, limit: finite(limit), refillMs: refillMsOf(refillRate) }).pipe(
          orStoreError,
          Effect.map(([remaining, sinceRefillMs]) => [limit === Infinity ? limit : remaining, sinceRefillMs]),
        ),
      adaptiveConsume: ({ fallbackWindow, key, tokens }) =>
        Effect.map(
          orStoreError(limits.Pace({ key, tokens, windowMs: toMs(fallbackWindow) })),
          ({ delayMs, epoch, phase }) => ({ delay: Duration.millis(delayMs), epoch, phase }),
        ),
      adaptiveFeedback: ({ epoch, key, retryAfter, status, tokens }) =>
        status === tooManyRequests && retryAfter !== undefined
          ? orStoreError(limits.Learn({ key, tokens, epoch, retryAfterMs: toMs(retryAfter) }))
          : Effect.void,
    })),
)
