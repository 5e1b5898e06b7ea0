/**
 * The verdict on a simulated day, in a form that can be sent between processes and stored.
 *
 * @module
 */
import { Schema } from "effect"
import { counted } from "../../internal/counted.ts"
import { Schedule } from "../faults/Schedule.ts"
import { withReason } from "./unjudged.ts"

/** Something that must not happen: a wrong result, a lack of progress, or a defect that stopped the day. */
export const Violation = Schema.Struct({
  kind: Schema.Literals(["safety", "liveness", "defect"]),
  /** Set if it only exceeds a bound on cost, such as that on traffic. Its kind is then `liveness`. */
  isCost: Schema.optionalKey(Schema.Literal(true)),
  /** Set if `what` lists calls that cause it without any fault. */
  needsNoFault: Schema.optionalKey(Schema.Literal(true)),
  /** When it was observed, in virtual milliseconds since the day began. */
  atMs: Schema.Finite,
  what: Schema.String,
})
export type Violation = typeof Violation.Type

/** How often each thing was judged. 0 names something that a reader might expect to be judged, and that was not. */
export interface Judged {
  readonly [what: string]: number
}

const counts = Schema.Record(Schema.String, Schema.Natural)

/** The verdict on a day. */
export const Verdict = Schema.Struct({
  subject: Schema.String,
  seed: Schema.Int,
  /** Whether this is the small day of its seed. */
  small: Schema.optionalKey(Schema.Boolean),
  /** Whether a guided campaign has replaced the later faults of that day. Then only `schedule` repeats it. */
  varied: Schema.optionalKey(Schema.Boolean),
  /** The number of nodes, if it was fixed. */
  nodes: Schema.optionalKey(Schema.Int),
  /** The drawn settings, apart from the faults. */
  mix: Schema.Json,
  schedule: Schedule,
  /** The earliest first; empty if the day passed. */
  violations: Schema.Array(Violation),
  /** Set if, before any violation, roles read clocks that were further apart than their protocol claims. */
  beyondClaim: Schema.optionalKey(Schema.Struct({ skewMs: Schema.Finite, claimedMs: Schema.Finite })),
  /** How often each declared situation was reached. */
  situations: counts,
  /** Absent in the verdicts of older versions. */
  judged: Schema.optionalKey(counts),
  /** The time from the last fault until every node of the majority had completed a new operation. */
  recoveryMs: Schema.Finite,
  /** The time from the restart of all nodes until they had all acknowledged data. */
  restartMs: Schema.Finite,
  simulatedMs: Schema.Finite,
  /** A digest of everything that happened. Equal days have equal digests. */
  digest: Schema.Int,
  /** If they were asked for: the signature of each abstract state, and how many milliseconds of faults led to it. */
  states: Schema.optionalKey(Schema.Array(Schema.Tuple([Schema.Int, Schema.Finite]))),
  /** If it was asked for: the text of the day's trace. */
  trace: Schema.optionalKey(Schema.String),
})
export type Verdict = typeof Verdict.Type

/** Whether the day had no violations. */
export const isPassed = ({ violations }: Verdict): boolean => violations.length === 0

/** Whether the day did nothing wrong but exceed a bound on cost. */
export const isOnlyCostly = ({ violations }: Verdict): boolean =>
  violations.length > 0 && violations.every(({ isCost }) => isCost)

/** Names a day, for example `raft, seed 7 (small)`. */
export const nameOf = (
  { seed, small, subject, varied }: Pick<Verdict, "seed" | "small" | "subject" | "varied">,
): string => `${subject}, seed ${seed}${varied ? " (small, varied)" : small ? " (small)" : ""}`

/** Describes a violation, for example `at 1200 ms (safety): both a and b lead in 3.a`. */
export const format = ({ atMs, isCost, kind, what }: Violation): string =>
  `at ${Math.round(atMs)} ms (${isCost ? "cost" : kind}): ${what}`

/** Lists what was judged, and then what was not. */
export const formatJudged = (judged: Judged): ReadonlyArray<string> => {
  const all = Object.entries(judged)
  return [
    ...all.filter(([, times]) => times > 0).map(([what, times]) => `  judged ${what}: ${counted(times, "time")}`),
    ...all.filter(([, times]) => times === 0).map(([what]) => `  NOT JUDGED  ${withReason(what)}`),
  ]
}
