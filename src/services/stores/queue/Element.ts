/**
 * An element of a queue, and the stages of its life.
 *
 * @module
 */
import { Schema } from "effect"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import { keyOf } from "../rows.ts"
import { Millis } from "../time.ts"

export const Element = Schema.Struct({
  queue: Schema.String,
  id: Schema.String,
  /** Whether the producer chose the id. Only then is the id remembered after completion. */
  isNamed: Schema.Boolean,
  /** Rises with each offer. */
  order: Schema.Number,
  json: Schema.String,
  attempts: Schema.Number,
  stage: Schema.Union([
    Schema.TaggedStruct("Delayed", { untilMs: Schema.Number }),
    Schema.TaggedStruct("Ready", {}),
    Schema.TaggedStruct("Taken", { untilMs: Schema.Number, ticket: Schema.String }),
    Schema.TaggedStruct("Completed", { atMs: Schema.Number }),
    Schema.TaggedStruct("Failed", { atMs: Schema.Number }),
  ]),
})
export type Element = typeof Element.Type

export const Elements = Table.schema(Element, {
  key: ({ id, queue }) => keyOf(queue, id),
  indexes: {
    ready: ({ order, queue, stage }) => stage._tag === "Ready" ? [queue, order] : undefined,
    ticket: ({ stage }) => stage._tag === "Taken" ? stage.ticket : undefined,
    ended: ({ stage }) => "atMs" in stage ? [stage._tag, stage.atMs] : undefined,
  },
  // It becomes ready by itself when its delay or its lease ends.
  due: ({ stage }) => "untilMs" in stage ? stage.untilMs : undefined,
}).annotate(unchecked)

/** The stage of an element that may be taken after a delay. */
export const after = (delayMs: number, nowMs: number): Element["stage"] =>
  delayMs === 0 ? { _tag: "Ready" } : { _tag: "Delayed", untilMs: nowMs + delayMs }

/** How an attempt ended. */
export const Outcome = Schema.Union([
  Schema.TaggedStruct("Completed", {}),
  Schema.TaggedStruct("Failed", {}),
  Schema.TaggedStruct("Interrupted", {}),
  Schema.TaggedStruct("Retry", { delayMs: Millis }),
])
export type Outcome = typeof Outcome.Type

/** The element after an attempt. An interrupted attempt does not count. */
export const settle = (element: Element, outcome: Outcome, nowMs: number): Element => {
  switch (outcome._tag) {
    case "Completed":
      return { ...element, json: "", stage: { _tag: "Completed", atMs: nowMs } }
    case "Failed":
      return { ...element, stage: { _tag: "Failed", atMs: nowMs } }
    case "Interrupted":
      return { ...element, attempts: element.attempts - 1, stage: { _tag: "Ready" } }
    case "Retry":
      return { ...element, stage: after(outcome.delayMs, nowMs) }
  }
}
