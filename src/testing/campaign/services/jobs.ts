/**
 * Ends the jobs of actors on a machine without workers. Their results are drawn from their Schemas.
 *
 * @module
 */
import { Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { resultProcedureOf } from "../../../actors/admin.ts"
import * as Outbox from "../../../actors/Outbox.ts"
import type { State } from "../../../actors/Type.ts"
import type { Procedure } from "../../../replicated/client/calls.ts"
import { keysOf } from "../../../replicated/machine/service/annotations.ts"
import type { Dice } from "../../faults/Dice.ts"
import type { Replay } from "./audit/Replay.ts"

const prefix = resultProcedureOf("")

/** The job whose results a procedure takes, if any. */
export const jobOf = (rpc: Rpc.Any): string | undefined =>
  keysOf(rpc) !== undefined && rpc._tag.startsWith(prefix) ? rpc._tag.slice(prefix.length) : undefined

const decodeResult = Schema.decodeUnknownSync(Schema.Struct({ payload: Schema.Struct({ result: Schema.Json }) }))

/** A call that ends a running job with one of these results; `undefined` if no job of the drawn kind runs. */
export const drawEnding = (replay: Replay, results: ReadonlyArray<Procedure>, dice: Dice): Procedure | undefined => {
  const drawn = results[dice.below(results.length)]
  if (drawn === undefined) return undefined
  const { payload, procedure, service } = drawn
  // Only the service of an actor takes results.
  const { outbox } = (replay.instanceOf(service).value as State).system
  const running = [...outbox].filter(Outbox.isJob).filter((entry) =>
    resultProcedureOf(entry.procedure) === procedure && Outbox.isFirst(outbox, entry)
  )
  const job = running[dice.below(running.length)]
  if (job === undefined) return undefined
  const result = JSON.stringify(decodeResult(payload).payload.result)
  return { service, procedure: "_finish", payload: { entry: Outbox.keyOf(job), id: job.id, result, error: null } }
}
