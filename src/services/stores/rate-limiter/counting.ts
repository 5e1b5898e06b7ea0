/**
 * The two ways to count tokens: a fixed window and a token bucket.
 *
 * @module
 */
import { Schema } from "effect"

/** The tokens taken in a window that ends at `expiresAtMs`. */
export const Window = Schema.TaggedStruct("Window", { taken: Schema.Number, expiresAtMs: Schema.Number })
export type Window = typeof Window.Type

/** The tokens left in a bucket that is full again at `expiresAtMs`. */
export const Bucket = Schema.TaggedStruct("Bucket", {
  left: Schema.Number,
  refilledAtMs: Schema.Number,
  expiresAtMs: Schema.Number,
})
export type Bucket = typeof Bucket.Type

/** A request for tokens, of which one comes back every `refillMs`. */
interface Demand {
  readonly tokens: number
  readonly refillMs: number
}

/** Takes tokens from a window. With a limit the window has a fixed length. Without one, each token extends it. */
export const takeFromWindow = (
  open: Window | undefined,
  { limit, refillMs, tokens }: Demand & { readonly limit: number | null },
  nowMs: number,
): readonly [Window | undefined, readonly [count: number, leftMs: number]] => {
  const taken = (open?.taken ?? 0) + tokens
  const endMs = open?.expiresAtMs ?? nowMs
  if (limit !== null && taken > limit) return [open, [taken, endMs - nowMs]]
  const opens = open === undefined && tokens > 0
  const expiresAtMs = endMs + refillMs * (limit === null ? tokens : opens ? limit : 0)
  return [{ _tag: "Window", taken, expiresAtMs }, [taken, expiresAtMs - nowMs]]
}

/** Refills a bucket by whole tokens, and takes some. It goes into debt only if it may. */
export const takeFromBucket = (
  bucket: Bucket | undefined,
  { limit, mayOwe, refillMs, tokens }: Demand & { readonly limit: number; readonly mayOwe: boolean },
  nowMs: number,
): readonly [Bucket, readonly [remaining: number, sinceRefillMs: number]] => {
  const before = bucket ?? { left: limit, refilledAtMs: nowMs }
  const refills = nowMs > before.refilledAtMs ? Math.floor((nowMs - before.refilledAtMs) / refillMs) : 0
  const available = Math.min(limit, before.left + refills)
  const refilledAtMs = available === limit ? nowMs : before.refilledAtMs + refills * refillMs
  const left = mayOwe || tokens <= available ? available - tokens : available
  return [
    { _tag: "Bucket", left, refilledAtMs, expiresAtMs: refilledAtMs + Math.ceil(limit - left) * refillMs },
    [available - tokens, Math.max(0, nowMs - refilledAtMs)],
  ]
}
