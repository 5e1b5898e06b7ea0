/**
 * A type of actor keeps its own jobs. It shows them to operators as those of the queues `job/NAME`, by the procedures of the
 * service of queues under other names.
 *
 * @module
 */
import type * as RpcGroup from "effect/rpc/RpcGroup"
import { NeedsToken, NonTransactional } from "../../../replicated/machine/annotations.ts"
import * as Admin from "./admin.ts"

const prefix = "job/"

/** The queue of a job. */
export const queueOf = (job: string): string => prefix + job

/** Whether actors may keep jobs of a queue. */
export const mayBeOfActors = (queue: string): boolean => queue.startsWith(prefix)

export const Procedures = Admin.Procedures.prefix("_queue").annotateRpcs(NeedsToken, true).annotateRpcs(
  NonTransactional,
  true,
)
export type Procedures = RpcGroup.Rpcs<typeof Procedures>
