/**
 * Traces of events among nodes: stored as JSON, drawn as a page, or exported to ShiViz.
 *
 * @example Draw a stored trace
 * ```ts
 * import { html, Trace } from "@synod/synod/trace"
 * import { Effect } from "effect"
 *
 * const page = Effect.map(Trace.decode(await Deno.readTextFile("day.trace.json")), html)
 * ```
 * @module
 */
export { Recorder, type TraceEvent } from "../model/Trace.ts"
export type { Change, Path } from "./json.ts"
export type * from "./Event.ts"
export { html } from "./html.ts"
export * as Lines from "./lines.ts"
export { type Note, Notes } from "./Notes.ts"
export { type About, type Entry, fromEntries, merge } from "./record.ts"
export * as ShiViz from "./shiviz.ts"
export * as Trace from "./Trace.ts"
