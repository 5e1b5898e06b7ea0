/**
 * Signs users in and out of a client that has the option `userToken`.
 *
 * @example
 * ```ts
 * import { SignIn, WebSocketClient } from "@synod/synod"
 * import { Effect } from "effect"
 *
 * let token: string | null = null
 * const client = WebSocketClient.layer({ urls: ["ws://localhost:7200"], userToken: () => token })
 *
 * const signOut = Effect.andThen(Effect.sync(() => token = null), SignIn.refresh)
 * ```
 *
 * @module
 */
import { Effect, Stream } from "effect"
import { ReplicatedClient } from "./ReplicatedClient.ts"

export type { GetToken } from "../../client/Tokens.ts"

/**
 * Has the client ask for the token again. Run it when a user has signed in or out: later calls and all live queries then go
 * on as the new user.
 */
export const refresh: Effect.Effect<void, never, ReplicatedClient> = Effect.flatMap(
  ReplicatedClient,
  ({ signIn }) => signIn?.refresh ?? Effect.die(new Error('SignIn.refresh needs a client with the option "userToken"')),
)

/** A number at once, and a higher one whenever the user changes. A renewed token of the same user is no change. */
export const users: Stream.Stream<number, never, ReplicatedClient> = Stream.unwrap(
  Effect.map(ReplicatedClient, ({ signIn }) => signIn?.users ?? Stream.concat(Stream.succeed(0), Stream.never)),
)
