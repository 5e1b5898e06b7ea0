/**
 * An element of a queue, and the stages of its life.
 *
 * @module
 */
import { Clock, Effect, Option, Schema } from "effect"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { keyOf } from "../rows.ts"
import type { JobState } from "./operators.ts"

export const Element = Schema.Struct({
  queue: Schema.String,
  id: Schema.String,
  /** Whether the producer chose the id. Only then is the id remembered after completion. */
  isNamed: Schema.Boolean,
  /** Rises with each offer to its queue. */
  order: Schema.Number,
  /** The date from which it may be taken, and so its place in the queue. Entries under rules 1 or older write none. */
  readyAtMs: Schema.optionalKey(Schema.Number),
  json: Schema.String,
  attempts: Schema.Number,
  lastError: Schema.optionalKey(Schema.String),
  stage: Schema.Union([
    /** The element waits for the date `readyAtMs`. */
    Schema.TaggedStruct("Scheduled", {}),
    /** The element waits for the service's time, because its entry had no date. */
    Schema.TaggedStruct("Delayed", { untilMs: Schema.Number }),
    /** With a ticket, a lease has run out. That ticket counts until another worker takes the element. */
    Schema.TaggedStruct("Ready", { ticket: Schema.optionalKey(Schema.String) }),
    Schema.TaggedStruct("Taken", { untilMs: Schema.Number, ticket: Schema.String }),
    Schema.TaggedStruct("Completed", { atMs: Schema.Number }),
    Schema.TaggedStruct("Failed", { atMs: Schema.Number }),
  ]),
})
export type Element = typeof Element.Type

const states: Record<Element["stage"]["_tag"], JobState> = {
  Scheduled: "delayed",
  Delayed: "delayed",
  Ready: "ready",
  Taken: "running",
  Completed: "completed",
  Failed: "failed",
}

export const stateOf = ({ stage }: Element): JobState => states[stage._tag]

/** When an element has ended, or else from when it may be taken; 0 if that is not known. */
export const sinceMsOf = ({ readyAtMs = 0, stage }: Element): number => "atMs" in stage ? stage.atMs : readyAtMs

/** Where an element stands among all others. */
export const placeOf = (element: Element) =>
  [element.queue, stateOf(element), sinceMsOf(element), element.order] as const

export const Elements = Table.schema(Element, {
  key: ({ id, queue }) => keyOf(queue, id),
  indexes: {
    queue: placeOf,
    ended: ({ stage }) => "atMs" in stage ? [stage._tag, stage.atMs] : undefined,
    ticket: ({ stage }) => "ticket" in stage ? stage.ticket : undefined,
  },
  due: ({ stage }) => "untilMs" in stage ? stage.untilMs : undefined,
  dueDate: ({ readyAtMs, stage }) => stage._tag === "Scheduled" ? readyAtMs : undefined,
  protected: true,
}).annotate(unchecked)
export type Elements = typeof Elements.Type

/** The elements of a queue that may be taken, the next one first. */
export const readyIn = (elements: Elements, queue: string): Iterable<Element> =>
  Table.range(elements, { index: "queue", prefix: [queue, "ready"] })

export const lastReadyIn = (elements: Elements, queue: string): Element | undefined =>
  Option.getOrUndefined(Table.first(elements, { index: "queue", prefix: [queue, "ready"], reverse: true }))

/** The element for which a ticket counts. */
export const heldWith = (elements: Elements, ticket: string): Element | undefined =>
  Option.getOrUndefined(Table.getBy(elements, "ticket", ticket))

export const State = Schema.Struct({ elements: Elements, offers: Schema.Natural })
export type State = typeof State.Type

/** Stores an element, and names its queue if that is no longer empty. */
export const store = (state: State, element: Element): readonly [State, undefined, ReadonlyArray<string>] => {
  const fills = element.stage._tag === "Ready" && lastReadyIn(state.elements, element.queue) === undefined
  return [{ ...state, elements: Table.set(state.elements, element) }, undefined, fills ? [element.queue] : []]
}

// ---------------------------------------------------------------------------------------------------------------------
// How an element moves from one stage to the next. Entries without a date follow the older rules.

/** Leases go by the service's time. All else goes by the date, if the entry has one. */
export interface Now {
  readonly timeMs: number
  readonly dateMs: number | undefined
}

export const nowOf = ({ dateMs }: ReplicatedService.Call): Effect.Effect<Now> =>
  Effect.map(Clock.currentTimeMillis, (timeMs) => ({ timeMs, dateMs }))

/** Lets an element be taken after a delay, behind those that are ready by then. */
export const enqueue = (elements: Elements, element: Omit<Element, "stage">, delayMs: number, now: Now): Element => {
  if (now.dateMs === undefined) {
    return { ...element, stage: delayMs === 0 ? { _tag: "Ready" } : { _tag: "Delayed", untilMs: now.timeMs + delayMs } }
  }
  if (delayMs > 0) return { ...element, readyAtMs: now.dateMs + delayMs, stage: { _tag: "Scheduled" } }
  // The date may go back, but the element must not overtake the others.
  const readyAtMs = Math.max(now.dateMs, lastReadyIn(elements, element.queue)?.readyAtMs ?? 0)
  return { ...element, readyAtMs, stage: { _tag: "Ready" } }
}

/** The element once its delay or its lease has ended. */
export const release = (element: Element, dateMs: number | undefined): Element => ({
  ...element,
  stage: element.stage._tag === "Taken" && dateMs !== undefined
    ? { _tag: "Ready", ticket: element.stage.ticket }
    : { _tag: "Ready" },
})

export const lease = (element: Element, ticket: string, leaseMs: number, now: Now): Element => ({
  ...element,
  stage: { _tag: "Taken", ticket, untilMs: now.timeMs + leaseMs },
})

/** An interrupted attempt does not count, and the element keeps its place. */
export const giveBack = (element: Element): Element => ({
  ...element,
  attempts: element.attempts - 1,
  stage: { _tag: "Ready" },
})

/** The date, or the service's time in an entry that has none. */
export const dateMsOf = ({ dateMs, timeMs }: Now): number => dateMs ?? timeMs

export const complete = (element: Element, now: Now): Element => ({
  ...element,
  json: "",
  stage: { _tag: "Completed", atMs: dateMsOf(now) },
})

export const giveUp = (element: Element, now: Now): Element => ({
  ...element,
  stage: { _tag: "Failed", atMs: dateMsOf(now) },
})
