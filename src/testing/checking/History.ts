/**
 * A history: the requests that clients sent to a service and the answers that they received, in the order observed.
 *
 * A history is a list of events, noted by a single recorder. If an operation returned before another was invoked, it
 * stands first. Only this order says what happened before what; times are used for bounds and pictures. The form
 * follows Herlihy and Wing ("Linearizability", TOPLAS 1990, section 2), with two more outcomes: unknown and failed.
 *
 * @module
 */
import { Schema } from "effect"

/**
 * A process invokes an operation, which may end in one of these ways:
 *
 * - `Returned`: the process received the output.
 * - `Failed`: the process knows that the operation had no effect and never will.
 * - `Unknown`: the operation may take effect at any later time, or never. This also holds for one that has not ended.
 *
 * A process runs one operation at a time. After an unknown outcome it may invoke the next one.
 */
export type Event<I, O> =
  | { readonly _tag: "Invoked"; readonly process: string; readonly atMs: number; readonly input: I }
  | { readonly _tag: "Returned"; readonly process: string; readonly atMs: number; readonly output: O }
  | { readonly _tag: "Failed"; readonly process: string; readonly atMs: number }
  | { readonly _tag: "Unknown"; readonly process: string; readonly atMs: number }

/** Events in the order observed. Their times are in milliseconds of one clock, and never decrease. */
export type History<I, O> = ReadonlyArray<Event<I, O>>

/** How an operation ended. */
export type Outcome<O> =
  | { readonly _tag: "Returned"; readonly output: O }
  | { readonly _tag: "Failed" }
  | { readonly _tag: "Unknown" }

/** An operation, assembled from its events. */
export interface Operation<I, O> {
  /** The index of its invocation in the history, from 0. Verdicts use it to refer to the operation. */
  readonly id: number
  readonly process: string
  readonly input: I
  readonly outcome: Outcome<O>
  readonly invokedMs: number
  /** The index of its end in the history; infinite if it has no known effect. */
  readonly end: number
  /** The time of its end; infinite if it has no known effect. */
  readonly endMs: number
}

/** The first mistake in a list of events, or `undefined` if it is a valid history. */
export const faultOf = (events: History<unknown, unknown>): string | undefined => {
  const busy = new Set<string>()
  let lastMs = -Infinity
  for (const [place, { _tag, atMs, process }] of events.entries()) {
    const isFree = _tag === "Invoked" ? !busy.has(process) : busy.delete(process)
    if (_tag === "Invoked") busy.add(process)
    if (!isFree && _tag === "Invoked") {
      return `event ${place}: ${process} invokes an operation before its last one has ended`
    }
    if (!isFree) return `event ${place}: ${process} ends an operation that it has not invoked`
    if (!(atMs >= lastMs)) return `event ${place}: the time goes back from ${lastMs} ms to ${atMs} ms`
    lastMs = atMs
  }
}

/**
 * The operations of a history, in the order of their invocations. Throws if the history is invalid; decode untrusted
 * input.
 */
export const operations = <I, O>(history: History<I, O>): ReadonlyArray<Operation<I, O>> => {
  const fault = faultOf(history)
  if (fault !== undefined) throw new RangeError(`invalid history: ${fault}`)
  const open = new Map<string, number>()
  const found: Array<Operation<I, O>> = []
  for (const [place, event] of history.entries()) {
    const { atMs, process } = event
    if (event._tag === "Invoked") {
      const { input } = event
      open.set(process, found.length)
      const outcome = { _tag: "Unknown" } as const
      found.push({ id: place, process, input, outcome, invokedMs: atMs, end: Infinity, endMs: Infinity })
      continue
    }
    const index = open.get(process)
    const invoked = index === undefined ? undefined : found[index]
    if (index === undefined || invoked === undefined || event._tag === "Unknown") continue
    const outcome = event._tag === "Returned" ? { _tag: event._tag, output: event.output } : { _tag: event._tag }
    found[index] = { ...invoked, outcome, end: place, endMs: atMs }
  }
  return found
}

/** The JSON form of histories with this input and output. Decoding refuses an invalid history. */
export const schema = <I, O>({ input, output }: {
  readonly input: Schema.Codec<I, unknown>
  readonly output: Schema.Codec<O, unknown>
}): Schema.Codec<History<I, O>, unknown> => {
  const event = { process: Schema.String, atMs: Schema.Finite }
  return Schema.Array(Schema.Union([
    Schema.TaggedStruct("Invoked", { ...event, input }),
    Schema.TaggedStruct("Returned", { ...event, output }),
    Schema.TaggedStruct("Failed", event),
    Schema.TaggedStruct("Unknown", event),
  ])).check(Schema.makeFilter((events) => faultOf(events)))
}
