/**
 * A client that sends each query to any member, as one `synod kv get` after another does.
 *
 * @module
 */
import { Effect } from "effect"
import { make } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import { timeoutMs } from "../services/clients.ts"
import type { Deployment } from "./Deployment.ts"

/** Other clients keep to the leader, so only these queries reach nodes that lag or are cut off. */
export const scattering = (own: ReplicatedClientService, { route }: Deployment): ReplicatedClientService => ({
  ...own,
  query: Effect.fnUntraced(function* (query, consistency) {
    const client = yield* make(route().transports, { timeout: timeoutMs })
    return yield* client.query(query, consistency)
  }, Effect.scoped),
})
