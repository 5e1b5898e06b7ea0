/**
 * Learns the limit of another server from its refusals. After the first refusal a key cools down. Then it counts the
 * tokens until the next refusal, and from then on keeps to that rate.
 *
 * @module
 */
import { Schema } from "effect"

const common = { epoch: Schema.Number, expiresAtMs: Schema.Number }

/** What is known of a key's limit. The tags are Effect's names of the phases. */
export const Adaptation = Schema.Union([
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
export type Adaptation = typeof Adaptation.Type

/** How long a phase is remembered after its window. */
const rememberedMs = 60_000

/** Effect's stores believe no pause or window of more than an hour. */
const believable = (ms: number): number => ms > 0 ? Math.min(ms, 3_600_000) : 1

/** Takes tokens, and returns how long the caller must wait. */
export const pace = (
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
export const learn = (
  known: Adaptation | undefined,
  { epoch, retryAfterMs, tokens }: { readonly epoch: number; readonly tokens: number; readonly retryAfterMs: number },
  nowMs: number,
): Adaptation | undefined => {
  if (epoch !== (known?.epoch ?? 0)) return known
  const retryAtMs = nowMs + believable(retryAfterMs)
  if (known?._tag === "learning" && known.taken > tokens) {
    const { sinceMs } = known
    const [limit, windowMs] = [known.taken - tokens, believable(retryAtMs - sinceMs)]
    const expiresAtMs = nowMs + windowMs + rememberedMs
    return { _tag: "learned", epoch: epoch + 1, sinceMs, taken: limit, limit, windowMs, expiresAtMs }
  }
  const untilMs = known?._tag === "cooldown" ? Math.max(known.untilMs, retryAtMs) : retryAtMs
  return { _tag: "cooldown", epoch, untilMs, expiresAtMs: untilMs + rememberedMs }
}
