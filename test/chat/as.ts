import type { Effect } from "effect"
import { RpcClient } from "effect/rpc"
import { Oidc } from "@synod/synod/oidc"

/** Makes all calls and live queries of an Effect as the user with this id. The user's name is the id in capitals. */
export const as = <A, E, R>(id: string, calls: Effect.Effect<A, E, R>) =>
  RpcClient.withHeaders(calls, Oidc.as(id, { name: id.toUpperCase() }).headers)
