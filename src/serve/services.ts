/**
 * The services of every node.
 *
 * @module
 */
import { Context } from "effect"
import type { ReplicatedService } from "../replicated/mod.ts"
import { Election } from "../services/election/mod.ts"
import { ProcessGroups } from "../services/groups/service.ts"
import { KeyValue } from "../services/keyvalue/mod.ts"
import { LockServer } from "../services/lock/mod.ts"
import { services as ofStores } from "../services/stores/services.ts"

/** Services that a node runs. */
export type Services = ReadonlyArray<ReplicatedService.Any>

/** The ready-made services, which every node runs. */
export const readyMade: Services = [KeyValue, LockServer, Election]

/** The services behind Effect's stores and behind process groups. The first releases did not run them. */
const later: Services = [...ofStores, ProcessGroups]

/** The services that come with Synod. */
export const builtIn: Services = [...readyMade, ...later]

/**
 * All services of a node whose program has these. Older programs list the stores' services themselves, or may use the name
 * of a later one, so the program's service wins.
 */
export const including = (own: Services): Services => [
  ...readyMade,
  ...later.filter(({ name }) => !own.some((service) => service.name === name)),
  ...own,
]

/** All services of this node. Default: the built-in ones. */
export const NodeServices: Context.Reference<Services> = Context.Reference<Services>(
  "@synod/synod/serve/NodeServices",
  {
    defaultValue: () => builtIn,
  },
)
