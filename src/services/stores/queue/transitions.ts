/**
 * How an element moves from one stage to the next. Entries without a date follow the older rules.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import type { ReplicatedService } from "../../../replicated/mod.ts"
import { type Element, type Elements, lastReadyIn } from "./Element.ts"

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
