/**
 * Makes a trace from the events that a `Recorder` received in one world, such as a simulation.
 *
 * @module
 */
import type { TraceEvent } from "../model/Trace.ts"
import type { Event } from "./Event.ts"
import { Notes } from "./Notes.ts"
import { Ties } from "./tie.ts"
import { type Fault, nodesOf, type Trace, version } from "./Trace.ts"

/** An event and its time in milliseconds. */
export interface Entry {
  readonly atMs: number
  readonly event: TraceEvent
}

/** The parts of a trace besides its events. */
export type About = Pick<Trace, "title"> & Partial<Pick<Trace, "clock" | "operations" | "verdict" | "faults">>

const isEndOf = (fault: string) => ({ event }: Entry): boolean =>
  (event._tag === "FaultEnded" || event._tag === "FaultBegan") && event.fault === fault

const faultsOf = (entries: ReadonlyArray<Entry>): ReadonlyArray<Fault> =>
  entries.flatMap(({ atMs, event }, index) => {
    if (event._tag !== "FaultBegan") return []
    const end = entries.slice(index + 1).find(isEndOf(event.fault))
    return [{ label: event.label, nodes: event.nodes, from: atMs, ...end === undefined ? {} : { to: end.atMs } }]
  })

/** All nodes that the events name, sorted. */
export const nodesIn = (events: ReadonlyArray<Event>): ReadonlyArray<string> =>
  [...new Set(events.flatMap(nodesOf))].sort()

/**
 * Makes the trace of a run. Its clock is virtual by default.
 *
 * @example
 * ```ts
 * import { Simulation, traceOf, tracePage } from "@synod/synod/testing"
 * import { Effect } from "effect"
 *
 * const run = Simulation.runExit(Effect.sleep("1 second"), { seed: 1, record: true })
 * const page = Effect.map(run, ({ trace }) => tracePage(traceOf(trace, { title: "One second" })))
 * ```
 */
export const fromEntries = (entries: ReadonlyArray<Entry>, { clock = "virtual", ...about }: About): Trace => {
  const notes = new Notes()
  const ties = new Ties("any")
  const events = entries.flatMap(({ atMs, event }) => notes.take(atMs, event)).map((note) => ties.tie(note))
  const faults = [...faultsOf(entries), ...about.faults ?? []]
  return {
    format: "synod-trace",
    version,
    clock,
    nodes: nodesIn(events),
    events,
    ...about,
    ...faults.length === 0 ? {} : { faults },
  }
}
