/**
 * Rate limits as a replicated service. All its times go by the date.
 *
 * @module
 */
import { Clock, Option, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { unchecked } from "../../model/storable/Storable.ts"
import * as Table from "../../model/Table.ts"
import { NonTransactional } from "../../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { find, letIn, Millis, sweep, wholeMs, without } from "./rows.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Learns the limit of another server from its refusals. After the first refusal a key cools down. Then it counts the
// tokens until the next refusal, and from then on keeps to that rate.

const common = { epoch: Schema.Number, expiresAtMs: Schema.Number }

/** What is known of a key's limit. The tags are Effect's names of the phases. */
const Adaptation = Schema.Union([
  Schema.TaggedStruct("cooldown", { ...common, untilMs: Schema.Number }),
  Schema.TaggedStruct("learning", { ...common, sinceMs: Schema.Number, taken: Schema.Number }),
  Schema.TaggedStruct("learned", {
    ...common,
    sinceMs: Schema.Number,
    taken: Schema.Number,
    limit: Schema.Number,
    windowMs: Schema.Number,
  }),
])
type Adaptation = typeof Adaptation.Type

/** How long a phase is remembered after its window. */
const rememberedMs = 60_000

/** Effect's stores accept no pause or window of more than an hour. */
const clampedMs = (ms: number): number => ms > 0 ? Math.min(ms, 3_600_000) : 1

/** Takes tokens, and returns how long the caller must wait. */
const pace = (
  known: Adaptation,
  { tokens, windowMs }: { readonly tokens: number; readonly windowMs: number },
  nowMs: number,
): readonly [Adaptation, delayMs: number] => {
  switch (known._tag) {
    case "cooldown": {
      if (nowMs < known.untilMs) return [known, known.untilMs - nowMs]
      const expiresAtMs = nowMs + windowMs + rememberedMs
      return [{ _tag: "learning", epoch: known.epoch + 1, sinceMs: nowMs, taken: tokens, expiresAtMs }, 0]
    }
    case "learning":
      return [{ ...known, taken: known.taken + tokens }, 0]
    case "learned": {
      const isRepaid = known.sinceMs + known.taken * known.windowMs / known.limit <= nowMs
      const [sinceMs, taken] = isRepaid ? [nowMs, tokens] : [known.sinceMs, known.taken + tokens]
      const turnMs = sinceMs + Math.floor((taken - 1) / known.limit) * known.windowMs
      return [{ ...known, sinceMs, taken }, Math.max(0, turnMs - nowMs)]
    }
  }
}

/** Learns from a refusal, unless the refused request belongs to another epoch. */
const learn = (
  known: Adaptation | undefined,
  { epoch, retryAfterMs, tokens }: { readonly epoch: number; readonly tokens: number; readonly retryAfterMs: number },
  nowMs: number,
): Adaptation | undefined => {
  if (epoch !== (known?.epoch ?? 0)) return known
  const retryAtMs = nowMs + clampedMs(retryAfterMs)
  if (known?._tag === "learning" && known.taken > tokens) {
    const { sinceMs } = known
    const [limit, windowMs] = [known.taken - tokens, clampedMs(retryAtMs - sinceMs)]
    const expiresAtMs = nowMs + windowMs + rememberedMs
    return { _tag: "learned", epoch: epoch + 1, sinceMs, taken: limit, limit, windowMs, expiresAtMs }
  }
  const untilMs = known?._tag === "cooldown" ? Math.max(known.untilMs, retryAtMs) : retryAtMs
  return { _tag: "cooldown", epoch, untilMs, expiresAtMs: untilMs + rememberedMs }
}

// ---------------------------------------------------------------------------------------------------------------------
// The two ways to count tokens: a fixed window and a token bucket.

/** The tokens taken in a window that ends at `expiresAtMs`. */
const Window = Schema.TaggedStruct("Window", { taken: Schema.Number, expiresAtMs: Schema.Number })
type Window = typeof Window.Type

/** The tokens left in a bucket that is full again at `expiresAtMs`. */
const Bucket = Schema.TaggedStruct("Bucket", {
  left: Schema.Number,
  refilledAtMs: Schema.Number,
  expiresAtMs: Schema.Number,
})
type Bucket = typeof Bucket.Type

/** A request for tokens, of which one comes back every `refillMs`. */
interface Demand {
  readonly tokens: number
  readonly refillMs: number
}

/** Takes tokens from a window. With a limit the window has a fixed length. Without one, each token extends it. */
const takeFromWindow = (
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
const takeFromBucket = (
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

// ---------------------------------------------------------------------------------------------------------------------
// The service.

/** The algorithms count separately, even for the same key. */
const Limit = Schema.Struct({
  key: Schema.String,
  window: Schema.optional(Window),
  bucket: Schema.optional(Bucket),
  adaptation: Schema.optional(Adaptation),
})
type Limit = typeof Limit.Type

/** When to drop a key. It is a full second, so that one entry of the log drops many keys. */
const dueMsOf = ({ adaptation, bucket, window }: Limit): number => {
  const lastMs = Math.max(window?.expiresAtMs ?? 0, bucket?.expiresAtMs ?? 0, adaptation?.expiresAtMs ?? 0)
  return wholeMs(Math.ceil(lastMs / 1000) * 1000)
}

const Limits = Table.schema(Limit, { key: ({ key }) => key, dueDate: dueMsOf, protected: true }).annotate(unchecked)

const unexpired = <A extends { readonly expiresAtMs: number }>(count: A | undefined, nowMs: number): A | undefined =>
  count !== undefined && nowMs < count.expiresAtMs ? count : undefined

const asked = { key: Schema.String, tokens: Schema.Finite }
const Pair = Schema.Tuple([Schema.Finite, Schema.Finite])

/** The service behind `RateLimiterStore`. */
export const RateLimits = ReplicatedService.make("EffectRateLimits", {
  rpcs: RpcGroup.make(
    Rpc.make("FixedWindow", {
      payload: { ...asked, refillMs: Schema.Finite, limit: Schema.NullOr(Schema.Finite) },
      success: Pair,
    }),
    Rpc.make("TokenBucket", {
      payload: { ...asked, refillMs: Schema.Finite, limit: Schema.Finite, mayOwe: Schema.Boolean },
      success: Pair,
    }),
    Rpc.make("Pace", {
      payload: { ...asked, windowMs: Millis },
      success: Schema.Struct({
        phase: Schema.Literals(["inactive", "cooldown", "learning", "learned"]),
        epoch: Schema.Finite,
        delayMs: Schema.Finite,
      }),
    }),
    Rpc.make("Learn", { payload: { ...asked, epoch: Schema.Finite, retryAfterMs: Millis } }),
    // For operators: a window may never end.
    Rpc.make("Sweep", { payload: { prefix: Schema.String }, success: Schema.Natural }),
  ).annotateRpcs(NonTransactional, true),
  state: Limits,
  initial: Table.empty(Limits),
  handlers: {
    *FixedWindow(limits, { key, ...demand }, call) {
      const [limit, nowMs] = [find(limits, key), call.dateMs ?? (yield* Clock.currentTimeMillis)]
      const [window, answer] = takeFromWindow(unexpired(limit?.window, nowMs), demand, nowMs)
      return [Table.set(limits, { ...limit, key, window }), answer]
    },
    *TokenBucket(limits, { key, ...demand }, call) {
      const [limit, nowMs] = [find(limits, key), call.dateMs ?? (yield* Clock.currentTimeMillis)]
      const [bucket, answer] = takeFromBucket(unexpired(limit?.bucket, nowMs), demand, nowMs)
      return [Table.set(limits, { ...limit, key, bucket }), answer]
    },
    *Pace(limits, { key, ...demand }, call) {
      const [limit, nowMs] = [find(limits, key), call.dateMs ?? (yield* Clock.currentTimeMillis)]
      const known = unexpired(limit?.adaptation, nowMs)
      if (known === undefined) return [limits, { phase: "inactive", epoch: 0, delayMs: 0 }]
      const [adaptation, delayMs] = pace(known, demand, nowMs)
      return [Table.set(limits, { ...limit, key, adaptation }), {
        phase: adaptation._tag,
        epoch: adaptation.epoch,
        delayMs,
      }]
    },
    *Learn(limits, { key, ...refusal }, call) {
      const [limit, nowMs] = [find(limits, key), call.dateMs ?? (yield* Clock.currentTimeMillis)]
      const adaptation = learn(unexpired(limit?.adaptation, nowMs), refusal, nowMs)
      return [Table.set(limits, { ...limit, key, adaptation }), undefined]
    },
    *Sweep(limits, { prefix }) {
      const swept = sweep(Table.range(limits, { prefix }))
      return [without(limits, swept), swept.length]
    },
  },
  *onDue(limits, { key }) {
    return [Table.remove(limits, key)]
  },
  deadlines: {
    isReplaced: true,
    next: (limits) => Option.getOrUndefined(Option.map(Table.first(limits, { index: "dueDate" }), dueMsOf)),
    *onDue(limits) {
      return [without(limits, sweep(Table.range(limits, { index: "dueDate", lte: yield* Clock.currentTimeMillis })))]
    },
  },
  whenFull: { Sweep: letIn },
})
