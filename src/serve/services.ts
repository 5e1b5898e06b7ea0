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

/** Further services of the program that runs the nodes. Default: none. */
export const OwnServices: Context.Reference<Services> = Context.Reference("@synod/synod/cli/OwnServices", {
  defaultValue: (): Services => [],
})
