/**
 * The state of the service behind Effect Cluster.
 *
 * @module
 */
import { Schema } from "effect"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import type { ReplicatedService } from "../../../replicated/mod.ts"
import { Locks } from "./locks.ts"
import { Mail } from "./Mail.ts"
import { Runners } from "./runners.ts"

export const State = Schema.Struct({ runners: Runners, lastMachineId: Schema.Natural, locks: Locks, mail: Mail })
export type State = typeof State.Type

/** The handlers for a group of procedures. */
export type Handlers<Group> = ReplicatedService.Handlers<RpcGroup.Rpcs<Group>, State, never>
