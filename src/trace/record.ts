/**
 * Makes a trace from the events that a `Recorder` received in one world, such as a simulation.
 *
 * @module
 */
import type { TraceEvent } from "../model/Trace.ts"
import { lanesOf } from "./lanes.ts"
import { Notes } from "./Notes.ts"
import { Ties } from "./tie.ts"
import { type Fault, type Trace, version } from "./Trace.ts"

/** An event and its time in milliseconds. */
export interface Entry {
  readonly atMs: number
  readonly event: TraceEvent
}

/** The parts of a trace besides its events. */
export interface About
  extends Pick<Trace, "title">, Partial<Pick<Trace, "clock" | "operations" | "verdict" | "faults">> {
  /** The members, in the order of their lanes. Other nodes follow by name. */
  readonly members?: ReadonlyArray<string>
}

const isEndOf = (fault: string) => ({ event }: Entry): boolean =>
  (event._tag === "FaultEnded" || event._tag === "FaultBegan") && event.fault === fault

const faultsOf = (entries: ReadonlyArray<Entry>): ReadonlyArray<Fault> =>
  entries.flatMap(({ atMs, event }, index) => {
    if (event._tag !== "FaultBegan") return []
    const end = entries.slice(index + 1).find(isEndOf(event.fault))
    return [{ label: event.label, nodes: event.nodes, from: atMs, ...end === undefined ? {} : { to: end.atMs } }]
  })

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
export const fromEntries = (
  entries: ReadonlyArray<Entry>,
  { clock = "virtual", members = [], ...about }: About,
): Trace => {
  const notes = new Notes()
  const ties = new Ties("any")
  const events = entries.flatMap(({ atMs, event }) => notes.take(atMs, event)).map((note) => ties.tie(note))
  const faults = [...faultsOf(entries), ...about.faults ?? []]
  return {
    format: "synod-trace",
    version,
    clock,
    nodes: lanesOf(members, events),
    events,
    ...about,
    ...faults.length === 0 ? {} : { faults },
  }
}
