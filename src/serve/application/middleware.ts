/**
 * Builds the middleware of a node's services, ahead of its replica.
 *
 * @module
 */
import { Context, Effect, Layer, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { InvalidReplica, ReplicatedClient } from "../../replicated/mod.ts"
import * as Guards from "../../replicated/replica/gate/Guards.ts"
import type { Services } from "../services.ts"
import type { LaterClient } from "./LaterClient.ts"

const built = Effect.fnUntraced(function* (id: NodeId, services: Services) {
  const [client, guards] = [yield* ReplicatedClient, yield* Guards.make({ id, services })]
  return services.map((service) => {
    const own = guards.get(service.name)
    if (own === undefined || (service.middleware === undefined && own.procedures.size === 0)) return service
    return { ...service, middleware: Layer.succeedContext(Context.add(own.context, ReplicatedClient, client)) }
  })
})

/** The services with their Layers built. Refuses a service whose middleware has no implementation. */
export const build = (
  id: NodeId,
  services: Services,
  later: LaterClient,
): Effect.Effect<Services, InvalidReplica, Scope.Scope> =>
  later.build(
    built(id, services),
    (problem) => new InvalidReplica({ node: id, problem: `its middleware cannot start: ${problem}` }),
  )
