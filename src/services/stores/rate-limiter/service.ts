/**
 * Rate limits as a replicated service. All its times go by the date.
 *
 * @module
 */
import { Clock, Option, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import { NonTransactional } from "../../../replicated/machine/NonTransactional.ts"
import { ReplicatedService } from "../../../replicated/mod.ts"
import { letIn } from "../letIn.ts"
import { find, sweep, without } from "../rows.ts"
import { Millis, wholeMs } from "../time.ts"
import { Adaptation, learn, pace } from "./adapting.ts"
import { Bucket, takeFromBucket, takeFromWindow, Window } from "./counting.ts"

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

const Limits = Table.schema(Limit, { key: ({ key }) => key, dueDate: dueMsOf }).annotate(unchecked)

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
