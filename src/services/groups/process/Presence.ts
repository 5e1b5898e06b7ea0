/**
 * The connection of a process. The first join opens it, and the next one after its loss opens another.
 *
 * @module
 */
import { Effect, type Scope, Semaphore } from "effect"
import { type CallError, Unavailable } from "../../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { LimitExceeded } from "../../LimitExceeded.ts"
import { checkTimeToLive } from "../limits.ts"
import { ProcessGroups } from "../service/ProcessGroups.ts"
import * as Connection from "./Connection.ts"
import * as Lease from "./Lease.ts"

export interface Presence {
  readonly connect: Effect.Effect<Connection.Connection, LimitExceeded | CallError>
  readonly order: Connection.Order
}

export const make: (timeToLiveMs: number) => Effect.Effect<Presence, never, ReplicatedClient | Scope.Scope> = Effect
  .fnUntraced(function* (timeToLiveMs) {
    const context = yield* Effect.context<ReplicatedClient | Scope.Scope>()
    const scope = yield* Effect.scope
    const client = yield* ProcessGroups.client
    const opening = yield* Semaphore.make(1)
    const order = { place: 0 }
    let current: Connection.Connection | undefined
    const open = Effect.uninterruptibleMask((restore) =>
      restore(Effect.andThen(checkTimeToLive(timeToLiveMs), Lease.open(client, timeToLiveMs))).pipe(
        Effect.flatMap((lease) => Connection.make(client, lease, order)),
        Effect.map((connection) => current = connection),
        Effect.setContext(context),
      )
    )
    const connect = Effect.suspend(() => {
      if (scope.state._tag === "Closed") {
        return Effect.fail(new Unavailable({ problem: "ProcessGroup.layer is closed", isRefused: true }))
      }
      return current?.isLost() === false ? Effect.succeed(current) : open
    })
    return { connect: opening.withPermit(connect), order }
  })
