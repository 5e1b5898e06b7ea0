/**
 * Turns a batch into a command of the log, and back.
 *
 * Most batches hold only calls, in runs that share their session and their procedure. A packed batch names those once per
 * run. That spares every node a fifth of the text of a put, and half of its objects.
 *
 * @module
 */
import { Exit, Predicate, Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { CheckedJson } from "../../../model/Json.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { Batch, type Call, type Entry, Head } from "../Batch.ts"
import * as ClusterVersion from "../log/ClusterVersion.ts"

const Numbers = Schema.mutable(Schema.Array(Schema.Natural))

/** A session, a service and a procedure; then `request`, `settled` and `payload` of each call. */
const Run = Schema.Tuple([
  Schema.String,
  Schema.String,
  Schema.String,
  Numbers,
  Numbers,
  Schema.mutable(Schema.Array(CheckedJson)),
]).check(
  Schema.makeFilter(([, , , requests, settled, payloads]) =>
    settled.length === requests.length && payloads.length === requests.length || "its lists differ in length"
  ),
)
type Run = typeof Run.Type

/** It has no `entries`, so an older version stops at it, instead of taking it for a tick. */
const packed = SchemaCodec.make(Schema.Struct({ ...Head.fields, runs: Schema.Array(Run) }))
const whole = SchemaCodec.make(Batch)

const isPlainCall = (entry: Entry): entry is Call =>
  entry._tag === "Call" && entry.provided === undefined && entry.keys === undefined && entry.transaction === undefined

const pack = (calls: ReadonlyArray<Call>): ReadonlyArray<Run> => {
  const runs: Array<Run> = []
  let run: Run | undefined
  for (const { payload, procedure, request, service, session, settled } of calls) {
    if (run?.[0] !== session || run[1] !== service || run[2] !== procedure) {
      runs.push(run = [session, service, procedure, [], [], []])
    }
    run[3].push(request)
    run[4].push(settled)
    run[5].push(payload)
  }
  return runs
}

const unpack = (runs: ReadonlyArray<Run>): ReadonlyArray<Call> => {
  const calls: Array<Call> = []
  for (const [session, service, procedure, requests, allSettled, payloads] of runs) {
    payloads.forEach((payload, at) => {
      const request = requests[at]
      const settled = allSettled[at]
      if (request === undefined || settled === undefined) violated("the lists of a run differ in length")
      calls.push({ _tag: "Call", session, request, settled, service, procedure, payload })
    })
  }
  return calls
}

export const toCommand = (batch: Batch): Schema.Json => {
  const { entries, rules = ClusterVersion.first } = batch
  const isPacked = rules >= ClusterVersion.packed && entries.length > 1 && entries.every(isPlainCall)
  return isPacked ? packed.encode({ ...batch, runs: pack(entries) }) : whole.encode(batch)
}

/** The batch in a command. Fails if the command is something else. */
export const toBatch = (command: unknown): Exit.Exit<Batch, Schema.SchemaError> =>
  Predicate.hasProperty(command, "runs")
    ? Exit.map(packed.decode(command), ({ runs, ...head }) => ({ ...head, entries: unpack(runs) }))
    : whole.decode(command)
