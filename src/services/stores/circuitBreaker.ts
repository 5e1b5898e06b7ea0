/**
 * Circuits as a replicated service.
 *
 * @module
 */
import { Clock, Effect, Metric, Option, Random, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { unchecked } from "../../model/storable/Storable.ts"
import * as Table from "../../model/Table.ts"
import { NonTransactional } from "../../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { find, letIn, Millis, sweep, without } from "./rows.ts"

// ---------------------------------------------------------------------------------------------------------------------
// One circuit: which calls it admits, and how their outcomes move it.

/** The present on both clocks. The lease of a probe goes by the service's time, and everything else by the date. */
interface Now {
  readonly timeMs: number
  readonly dateMs: number
}

/** `openings` counts how often the circuit has opened in a row. `openMs` is for how long it did so last. */
const Circuit = Schema.Union([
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
type Circuit = typeof Circuit.Type

const Outcome = Schema.Literals(["Success", "Failure", "Ignored"])

const TripPolicy = Schema.Union([
  Schema.TaggedStruct("Consecutive", { failures: Schema.Natural }),
  Schema.TaggedStruct("Rate", { threshold: Schema.Finite, minimumCalls: Schema.Natural, size: Schema.Natural }),
])

/** A closed circuit that has seen no outcome yet. */
const closed = (openings = 0, forgivenAtMs = 0): Circuit => ({
  _tag: "Closed",
  openings,
  forgivenAtMs,
  failuresInARow: 0,
  outcomes: "",
})

/** How long the circuit still refuses calls. */
const blockedMs = (circuit: Circuit, { dateMs, timeMs }: Now): number =>
  circuit._tag === "Closed" ? 0 : Math.max(0, circuit.untilMs - (circuit._tag === "Open" ? dateMs : timeMs))

/** Whether a probe has been admitted, and has not reported. Its lease may have run out. */
const hasProbe = (circuit: Circuit): boolean => circuit._tag === "HalfOpen" && circuit.untilMs > 0

/** Admits a call. Unless the circuit is closed, that call is its probe. */
const admit = (circuit: Circuit, leaseMs: number, { dateMs, timeMs }: Now): Circuit =>
  circuit._tag === "Closed"
    ? { ...circuit, openings: dateMs < circuit.forgivenAtMs ? circuit.openings : 0 }
    : { ...circuit, _tag: "HalfOpen", untilMs: timeMs + leaseMs }

interface Report {
  readonly outcome: typeof Outcome.Type
  readonly policy: typeof TripPolicy.Type
  readonly openMs: number
}

/** Counts the outcome of an admitted call. */
const record = (circuit: Circuit, { openMs, outcome, policy }: Report, { dateMs }: Now): Circuit => {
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

// ---------------------------------------------------------------------------------------------------------------------
// The service.

const Row = Schema.Struct({
  key: Schema.String,
  circuit: Circuit,
  /** Drawn anew whenever the outcomes of the calls admitted so far must no longer count. */
  generation: Schema.Number,
  expiresAtMs: Schema.Number,
})

const Rows = Table.schema(Row, { key: ({ key }) => key, dueDate: ({ expiresAtMs }) => expiresAtMs, protected: true })
  .annotate(unchecked)

const rowOf = (
  { idleMs, key }: { readonly key: string; readonly idleMs: number },
  circuit: Circuit,
  generation: number,
  now: Now,
): typeof Row.Type => ({ key, circuit, generation, expiresAtMs: now.dateMs + blockedMs(circuit, now) + idleMs })

/** The row of a key, and the present. A row that has expired may still wait for its turn to be removed. */
function* lookUp(rows: typeof Rows.Type, key: string, { dateMs }: ReplicatedService.Call) {
  const [row, timeMs] = [find(rows, key), yield* Clock.currentTimeMillis]
  const now: Now = { timeMs, dateMs: dateMs ?? timeMs }
  return [row !== undefined && now.dateMs < row.expiresAtMs ? row : undefined, now] as const
}

const lostLeases = Metric.counter("synod_circuit_lost_leases_total", {
  description: "Probes of a circuit that were replaced because their process had fallen silent.",
  incremental: true,
})

const noteLostLease = (key: string): Effect.Effect<void> =>
  Effect.andThen(
    Effect.logWarning(
      `the probe of the circuit ${JSON.stringify(key)} has lost its lease, and another call takes its place`,
    ),
    Metric.update(lostLeases, 1),
  )

const Phase = Schema.Literals(["Closed", "Open", "HalfOpen"])
const used = { key: Schema.String, idleMs: Millis }

/** The service behind `CircuitBreakerStore`. */
export const Circuits = ReplicatedService.make("EffectCircuits", {
  rpcs: RpcGroup.make(
    Rpc.make("Admit", {
      payload: { ...used, leaseMs: Millis },
      success: Schema.Union([
        Schema.TaggedStruct("Admitted", { from: Phase, generation: Schema.Int, openings: Schema.Natural }),
        Schema.TaggedStruct("Refused", { phase: Phase, blockedMs: Schema.Finite }),
      ]),
    }),
    Rpc.make("Renew", { payload: { ...used, generation: Schema.Int, leaseMs: Millis } }),
    Rpc.make("Record", {
      payload: { ...used, generation: Schema.Int, outcome: Outcome, policy: TripPolicy, openMs: Millis },
      success: Schema.NullOr(Schema.Struct({ from: Phase, to: Phase, openings: Schema.Natural })),
    }),
    // Not read-only, because released clients send it as a call.
    Rpc.make("Inspect", {
      payload: { key: Schema.String },
      success: Schema.Struct({ phase: Phase, blockedMs: Schema.Finite, openings: Schema.Natural }),
    }),
    // For operators: a circuit may stay open for ever.
    Rpc.make("Sweep", { payload: { prefix: Schema.String }, success: Schema.Natural }),
  ).annotateRpcs(NonTransactional, true),
  state: Rows,
  initial: Table.empty(Rows),
  handlers: {
    *Admit(rows, asked, call) {
      const [row, now] = yield* lookUp(rows, asked.key, call)
      const before = row?.circuit ?? closed()
      if (blockedMs(before, now) > 0) {
        return [rows, { _tag: "Refused", phase: before._tag, blockedMs: blockedMs(before, now) }]
      }
      if (hasProbe(before)) yield* noteLostLease(asked.key)
      const circuit = admit(before, asked.leaseMs, now)
      const generation = row?.circuit._tag === "Closed" ? row.generation : yield* Random.nextInt
      return [
        Table.set(rows, rowOf(asked, circuit, generation, now)),
        { _tag: "Admitted", from: before._tag, generation, openings: circuit.openings },
      ]
    },
    *Renew(rows, asked, call) {
      const [row, now] = yield* lookUp(rows, asked.key, call)
      if (row?.generation !== asked.generation) return [rows, undefined]
      return [Table.set(rows, rowOf(asked, admit(row.circuit, asked.leaseMs, now), row.generation, now)), undefined]
    },
    *Record(rows, report, call) {
      const [row, now] = yield* lookUp(rows, report.key, call)
      if (row?.generation !== report.generation) return [rows, null]
      const circuit = record(row.circuit, report, now)
      const [from, to] = [row.circuit._tag, circuit._tag]
      const generation = from === "Closed" && to === "Closed" ? row.generation : yield* Random.nextInt
      const move = from === to ? null : { from, to, openings: circuit.openings }
      return [Table.set(rows, rowOf(report, circuit, generation, now)), move]
    },
    *Inspect(rows, { key }, call) {
      const [row, now] = yield* lookUp(rows, key, call)
      const circuit = row?.circuit ?? closed()
      return [rows, { phase: circuit._tag, blockedMs: blockedMs(circuit, now), openings: circuit.openings }]
    },
    *Sweep(rows, { prefix }) {
      const swept = sweep(Table.range(rows, { prefix }))
      return [without(rows, swept), swept.length]
    },
  },
  *onDue(rows, { key }) {
    return [Table.remove(rows, key)]
  },
  deadlines: {
    isReplaced: true,
    next: (rows) => Option.getOrUndefined(Table.first(rows, { index: "dueDate" }))?.expiresAtMs,
    *onDue(rows) {
      return [without(rows, sweep(Table.range(rows, { index: "dueDate", lte: yield* Clock.currentTimeMillis })))]
    },
  },
  whenFull: { Renew: letIn, Record: letIn, Inspect: letIn, Sweep: letIn },
})
