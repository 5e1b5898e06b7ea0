/**
 * The services of every node.
 *
 * @module
 */
import { Context } from "effect"
import { placementOf } from "../replicated/machine/service/Placement.ts"
import type { ReplicatedService } from "../replicated/mod.ts"
import { Election } from "../services/election/mod.ts"
import { ProcessGroups } from "../services/groups/service.ts"
import { KeyValue } from "../services/keyvalue/mod.ts"
import { LockServer } from "../services/lock/mod.ts"
import { mayBeOfActors, queueOf } from "../services/stores/queue/ofActors.ts"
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

/** Whether a program with these services can have partitions. */
export const hasActors = (services: Services): boolean => services.some(placementOf)

/** All services of this node. Default: the built-in ones. */
export const NodeServices: Context.Reference<Services> = Context.Reference<Services>(
  "@synod/synod/serve/NodeServices",
  {
    defaultValue: () => builtIn,
  },
)

const namesakes = (name: string): string =>
  mayBeOfActors(name) ? `jobs are named "${name.slice(queueOf("").length)}"` : `singletons are named "${name}"`

/** The singletons of a program, with those that its services bring. Services may share one, as two actors share a job. */
export const singletonsOf = (
  services: Services,
  own: ReplicatedService.Singletons | undefined,
): ReplicatedService.Singletons | undefined => {
  // The type of a service's definition ensures their form.
  const brought = services.flatMap(({ singletons = {} }) => Object.entries(singletons as ReplicatedService.Singletons))
  if (brought.length === 0) return own
  const all = new Map(Object.entries({ ...own }))
  for (const [name, work] of brought) {
    if (all.has(name) && all.get(name) !== work) throw new Error(`two ${namesakes(name)}: rename one`)
    all.set(name, work)
  }
  return Object.fromEntries(all)
}
