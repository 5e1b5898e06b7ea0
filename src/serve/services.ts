/**
 * The services of every node.
 *
 * @module
 */
import { Context } from "effect"
import type { ReplicatedService } from "../replicated/mod.ts"
import { Election } from "../services/election/mod.ts"
import { KeyValue } from "../services/keyvalue/mod.ts"
import { LockServer } from "../services/lock/mod.ts"

/** Services that a node runs. */
export type Services = ReadonlyArray<ReplicatedService.Any>

/** The ready-made services, which every node runs. */
export const readyMade: Services = [KeyValue, LockServer, Election]

/** All services of this node. Default: the ready-made ones. */
export const NodeServices: Context.Reference<Services> = Context.Reference<Services>(
  "@synod/synod/serve/NodeServices",
  {
    defaultValue: () => readyMade,
  },
)
