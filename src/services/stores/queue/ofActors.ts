/**
 * A type of actor keeps its own jobs. It shows them to operators as those of the queues `job/NAME`, by the procedures of the
 * service of queues under other names.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import { Bounded, NeedsToken, NonTransactional } from "../../../replicated/machine/service/annotations.ts"
import { Purged } from "../admin.ts"
import * as Admin from "./admin.ts"

const prefix = "job/"

/** The queue of a job. */
export const queueOf = (job: string): string => prefix + job

/** Whether actors may keep jobs of a queue. */
export const mayBeOfActors = (queue: string): boolean => queue.startsWith(prefix)

/**
 * Deleting a job makes the next one of its order ready. So a purge in several calls passes on the `beforeMs` of its first answer,
 * and spares the jobs that have become ready or running since that date.
 */
const Purge = Rpc.make("Purge", {
  payload: { ...Admin.Purge.payloadSchema.fields, beforeMs: Schema.optionalKey(Schema.Finite) },
  success: Schema.Struct({ ...Purged.fields, beforeMs: Schema.Finite }),
}).annotate(Bounded, true)

/** It checks the payload with the program's own Schema, which may be endless. */
const Cancel = Admin.Cancel.annotate(Bounded, false)

export const Procedures = Admin.Procedures.omit("Cancel", "Purge").add(Cancel, Purge).prefix("_queue")
  .annotateRpcs(NeedsToken, true)
  .annotateRpcs(NonTransactional, true)
export type Procedures = RpcGroup.Rpcs<typeof Procedures>
