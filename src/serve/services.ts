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
import { services as ofStores } from "../services/stores/services.ts"

/** Services that a node runs. */
export type Services = ReadonlyArray<ReplicatedService.Any>

/** The ready-made services, which every node runs. */
export const readyMade: Services = [KeyValue, LockServer, Election]

/** The services that come with Synod: the ready-made ones, and those behind Effect's stores. */
export const builtIn: Services = [...readyMade, ...ofStores]

/**
 * All services of a node whose program has these. Older programs list the stores' services themselves, or may use one of
 * their names, so the program's service wins.
 */
export const including = (own: Services): Services => [
  ...readyMade,
  ...ofStores.filter(({ name }) => !own.some((service) => service.name === name)),
  ...own,
]

/** All services of this node. Default: the built-in ones. */
export const NodeServices: Context.Reference<Services> = Context.Reference<Services>(
  "@synod/synod/serve/NodeServices",
  {
    defaultValue: () => builtIn,
  },
)
