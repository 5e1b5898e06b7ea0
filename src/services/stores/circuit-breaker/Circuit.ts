/**
 * One circuit: which calls it admits, and how their outcomes move it.
 *
 * @module
 */
import { Schema } from "effect"

/** The present on both clocks. The lease of a probe goes by the service's time, and everything else by the date. */
export interface Now {
  readonly timeMs: number
  readonly dateMs: number
}

/** `openings` counts how often the circuit has opened in a row. `openMs` is for how long it did so last. */
export const Circuit = Schema.Union([
  Schema.TaggedStruct("Closed", {
    openings: Schema.Number,
    /** If the circuit stays closed until then, its next opening counts as the first. */
    forgivenAtMs: Schema.Number,
    failuresInARow: Schema.Number,
    /** The latest outcomes: "x" for a failure, "." for a success. */
    outcomes: Schema.String,
  }),
  Schema.TaggedStruct("Open", { openings: Schema.Number, openMs: Schema.Number, untilMs: Schema.Number }),
  /** A probe holds a lease until `untilMs`, which is 0 once it has given the lease back. */
  Schema.TaggedStruct("HalfOpen", { openings: Schema.Number, openMs: Schema.Number, untilMs: Schema.Number }),
])
export type Circuit = typeof Circuit.Type

export const Outcome = Schema.Literals(["Success", "Failure", "Ignored"])

export const TripPolicy = Schema.Union([
  Schema.TaggedStruct("Consecutive", { failures: Schema.Natural }),
  Schema.TaggedStruct("Rate", { threshold: Schema.Finite, minimumCalls: Schema.Natural, size: Schema.Natural }),
])

/** A closed circuit that has seen no outcome yet. */
export const closed = (openings = 0, forgivenAtMs = 0): Circuit => ({
  _tag: "Closed",
  openings,
  forgivenAtMs,
  failuresInARow: 0,
  outcomes: "",
})

/** How long the circuit still refuses calls. */
export const blockedMs = (circuit: Circuit, { dateMs, timeMs }: Now): number =>
  circuit._tag === "Closed" ? 0 : Math.max(0, circuit.untilMs - (circuit._tag === "Open" ? dateMs : timeMs))

/** Whether a probe has been admitted, and has not reported. Its lease may have run out. */
export const hasProbe = (circuit: Circuit): boolean => circuit._tag === "HalfOpen" && circuit.untilMs > 0

/** Admits a call. Unless the circuit is closed, that call is its probe. */
export const admit = (circuit: Circuit, leaseMs: number, { dateMs, timeMs }: Now): Circuit =>
  circuit._tag === "Closed"
    ? { ...circuit, openings: dateMs < circuit.forgivenAtMs ? circuit.openings : 0 }
    : { ...circuit, _tag: "HalfOpen", untilMs: timeMs + leaseMs }

interface Report {
  readonly outcome: typeof Outcome.Type
  readonly policy: typeof TripPolicy.Type
  readonly openMs: number
}

/** Counts the outcome of an admitted call. */
export const record = (circuit: Circuit, { openMs, outcome, policy }: Report, { dateMs }: Now): Circuit => {
  const opened: Circuit = { _tag: "Open", openings: circuit.openings + 1, openMs, untilMs: dateMs + openMs }
  if (circuit._tag === "Open") return circuit
  if (circuit._tag === "HalfOpen") {
    if (outcome === "Ignored") return { ...circuit, untilMs: 0 }
    return outcome === "Failure" ? opened : closed(circuit.openings, dateMs + circuit.openMs)
  }
  if (outcome === "Ignored") return circuit
  const failuresInARow = outcome === "Failure" ? circuit.failuresInARow + 1 : 0
  if (policy._tag === "Consecutive") return failuresInARow < policy.failures ? { ...circuit, failuresInARow } : opened
  const outcomes = (circuit.outcomes + (outcome === "Failure" ? "x" : ".")).slice(-policy.size)
  const rate = outcomes.replaceAll(".", "").length / outcomes.length
  const trips = outcomes.length >= policy.minimumCalls && rate > 0 && rate >= policy.threshold
  return trips ? opened : { ...circuit, failuresInARow, outcomes }
}
