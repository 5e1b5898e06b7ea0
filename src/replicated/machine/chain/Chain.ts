/**
 * Decides which write sets of a log count.
 *
 * A write set is right only on top of the state that it was computed from. But a log may repeat a command, lose one and keep
 * the next, or mix those of two nodes that both believe that they lead. So each write set names its predecessor, and counts
 * only if that was the last one to count. A long one travels in parts, and counts with the last of them.
 *
 * @module
 */
import { Schema } from "effect"

/** A part of a write set, as one command of the log. */
export interface Part {
  /** No two write sets have the same id. */
  readonly id: string
  readonly after: string
  readonly index: number
  readonly count: number
  readonly text: string
}

/** The last write set that has counted, and the first parts of one that may follow it. */
export const Chain = Schema.Struct({
  last: Schema.String,
  partial: Schema.optionalKey(Schema.Struct({ id: Schema.String, texts: Schema.Array(Schema.String) })),
})
export type Chain = typeof Chain.Type

/** The chain of an empty log. */
export const empty: Chain = { last: "-" }

/** What a part means: it completes a write set with this text, more must follow, or it does not count. */
export type Link =
  | { readonly _tag: "Complete"; readonly chain: Chain; readonly text: string }
  | { readonly _tag: "Partial" | "Skipped"; readonly chain: Chain }

/** Takes the next part of the log. */
export const link = (chain: Chain, { after, count, id, index, text }: Part): Link => {
  const { last, partial } = chain
  const texts = partial?.id === id ? partial.texts : []
  if (after !== last || index > texts.length) return { _tag: "Skipped", chain }
  if (index < texts.length) return { _tag: "Partial", chain }
  if (index + 1 < count) return { _tag: "Partial", chain: { last, partial: { id, texts: [...texts, text] } } }
  return { _tag: "Complete", chain: { last: id }, text: texts.join("") + text }
}
