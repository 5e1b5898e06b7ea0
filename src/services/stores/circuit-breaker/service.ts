/**
 * Circuits as a replicated service.
 *
 * @module
 */
import { Clock, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import { ReplicatedService } from "../../../replicated/mod.ts"
import { letIn } from "../letIn.ts"
import { find, sweep, without } from "../rows.ts"
import { Millis } from "../time.ts"
import { admit, blockedMs, Circuit, closed, Outcome, record, TripPolicy } from "./Circuit.ts"

const Row = Schema.Struct({
  key: Schema.String,
  circuit: Circuit,
  /** Drawn anew whenever the outcomes of the calls admitted so far must no longer count. */
  generation: Schema.Number,
  expiresAtMs: Schema.Number,
})

const Rows = Table.schema(Row, { key: ({ key }) => key, due: ({ expiresAtMs }) => expiresAtMs }).annotate(unchecked)

const rowOf = (
  { idleMs, key }: { readonly key: string; readonly idleMs: number },
  circuit: Circuit,
  generation: number,
  nowMs: number,
): typeof Row.Type => ({ key, circuit, generation, expiresAtMs: nowMs + blockedMs(circuit, nowMs) + idleMs })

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
    // Not read-only: a query sees only the time of the latest entry of the log.
    Rpc.make("Inspect", {
      payload: { key: Schema.String },
      success: Schema.Struct({ phase: Phase, blockedMs: Schema.Finite, openings: Schema.Natural }),
    }),
  ),
  state: Rows,
  initial: Table.empty(Rows),
  handlers: {
    *Admit(rows, asked) {
      const [row, nowMs] = [find(rows, asked.key), yield* Clock.currentTimeMillis]
      const before = row?.circuit ?? closed()
      if (blockedMs(before, nowMs) > 0) {
        return [rows, { _tag: "Refused", phase: before._tag, blockedMs: blockedMs(before, nowMs) }]
      }
      const circuit = admit(before, asked.leaseMs, nowMs)
      const generation = row?.circuit._tag === "Closed" ? row.generation : yield* Random.nextInt
      return [
        Table.set(rows, rowOf(asked, circuit, generation, nowMs)),
        { _tag: "Admitted", from: before._tag, generation, openings: circuit.openings },
      ]
    },
    *Renew(rows, asked) {
      const [row, nowMs] = [find(rows, asked.key), yield* Clock.currentTimeMillis]
      if (row?.generation !== asked.generation) return [rows, undefined]
      return [Table.set(rows, rowOf(asked, admit(row.circuit, asked.leaseMs, nowMs), row.generation, nowMs)), undefined]
    },
    *Record(rows, report) {
      const [row, nowMs] = [find(rows, report.key), yield* Clock.currentTimeMillis]
      if (row?.generation !== report.generation) return [rows, null]
      const circuit = record(row.circuit, report, nowMs)
      const [from, to] = [row.circuit._tag, circuit._tag]
      const generation = from === "Closed" && to === "Closed" ? row.generation : yield* Random.nextInt
      const move = from === to ? null : { from, to, openings: circuit.openings }
      return [Table.set(rows, rowOf(report, circuit, generation, nowMs)), move]
    },
    *Inspect(rows, { key }) {
      const [circuit, nowMs] = [find(rows, key)?.circuit ?? closed(), yield* Clock.currentTimeMillis]
      return [rows, { phase: circuit._tag, blockedMs: blockedMs(circuit, nowMs), openings: circuit.openings }]
    },
  },
  *onDue(rows, { key }) {
    return [Table.remove(rows, key)]
  },
  deadlines: {
    isReplaced: true,
    next: Table.nextDueMs,
    *onDue(rows) {
      return [without(rows, sweep(Table.range(rows, { index: "due", lte: yield* Clock.currentTimeMillis })))]
    },
  },
  whenFull: { Renew: letIn, Record: letIn, Inspect: letIn },
})
