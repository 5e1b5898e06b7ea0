/** The chat with middleware that believes any name. Virtual time cannot wait for real cryptography. */
import { Effect, Layer } from "effect"
import { RpcClient } from "effect/rpc"
import { Auth, Caller, SignedOut } from "../../examples/chat/contracts.ts"
import { RoomServer, TeamServer, UserServer } from "../../examples/chat/handlers.ts"

const trusting = Layer.succeed(
  Auth,
  (call, { headers: { name } }) =>
    name === undefined ? Effect.fail(new SignedOut()) : Effect.provideService(call, Caller, name),
)

export const rooms = RoomServer.provide(trusting)
export const services = [UserServer.provide(trusting), TeamServer.provide(trusting), rooms]

/** Makes a call as this user. */
export const as = <A, E, R>(name: string, call: Effect.Effect<A, E, R>) => RpcClient.withHeaders(call, { name })
