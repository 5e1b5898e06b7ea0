/**
 * The verdict on a simulated day, in a form that can be sent between processes and stored.
 *
 * @module
 */
import { Schema } from "effect"
import { counted } from "../../internal/counted.ts"
import { Schedule } from "../faults/Schedule.ts"

/** Something that must not happen: a wrong result, a lack of progress, or a defect that stopped the day. */
export interface Violation {
  readonly kind: "safety" | "liveness" | "defect"
  /** When it was observed, in virtual milliseconds since the day began. */
  readonly atMs: number
  readonly what: string
}

/** The Schema of a violation. */
export const Violation: Schema.Codec<Violation, unknown> = Schema.Struct({
  kind: Schema.Literals(["safety", "liveness", "defect"]),
  atMs: Schema.Finite,
  what: Schema.String,
})

/** How often each thing was judged. 0 names something that a reader might expect to be judged, and that was not. */
export interface Judged {
  readonly [what: string]: number
}

/** The verdict on a day. */
export interface Verdict {
  readonly subject: string
  readonly seed: number
  /** The number of nodes, if it was fixed. */
  readonly nodes?: number
  /** The drawn settings, apart from the faults. */
  readonly mix: Schema.Json
  readonly schedule: Schedule
  /** The earliest first; empty if the day passed. */
  readonly violations: ReadonlyArray<Violation>
  /** How often each declared situation was reached. */
  readonly situations: { readonly [name: string]: number }
  /** Absent in the verdicts of older versions. */
  readonly judged?: Judged
  /** The time from the last fault until every node of the majority had completed a new operation. */
  readonly recoveryMs: number
  /** The time from the restart of all nodes until they had all acknowledged data. */
  readonly restartMs: number
  readonly simulatedMs: number
  /** A digest of everything that happened. Equal days have equal digests. */
  readonly digest: number
}

const counts = Schema.Record(Schema.String, Schema.Natural)

/** The Schema of a verdict. */
export const Verdict: Schema.Codec<Verdict, unknown> = Schema.Struct({
  subject: Schema.String,
  seed: Schema.Int,
  nodes: Schema.optionalKey(Schema.Int),
  mix: Schema.Json,
  schedule: Schedule,
  violations: Schema.Array(Violation),
  situations: counts,
  judged: Schema.optionalKey(counts),
  recoveryMs: Schema.Finite,
  restartMs: Schema.Finite,
  simulatedMs: Schema.Finite,
  digest: Schema.Int,
})

/** Whether the day had no violations. */
export const isPassed = ({ violations }: Verdict): boolean => violations.length === 0

/** Describes a violation, for example `at 1200 ms (safety): both a and b lead in 3.a`. */
export const format = ({ atMs, kind, what }: Violation): string => `at ${Math.round(atMs)} ms (${kind}): ${what}`

/** Lists what was judged, and then what was not. */
export const formatJudged = (judged: Judged): ReadonlyArray<string> => {
  const all = Object.entries(judged)
  return [
    ...all.filter(([, times]) => times > 0).map(([what, times]) => `  judged ${what}: ${counted(times, "time")}`),
    ...all.filter(([, times]) => times === 0).map(([what]) => `  NOT JUDGED  ${what}`),
  ]
}
