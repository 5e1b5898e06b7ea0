/**
 * Counts the time that a call waits for its turn against its timeout, but only while no call gets an answer. So calls that line up
 * during an outage time out together, and a burst at a healthy cluster does not.
 *
 * @module
 */
import { type Clock, Effect } from "effect"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../replicated/client/ReplicatedClientService.ts"

export class Line {
  /** When the first call went out that has had no answer, unless another has had one since. */
  private silentSinceMs: number | undefined
  private readonly client: ReplicatedClientService
  private readonly clock: Clock.Clock

  constructor(client: ReplicatedClientService, clock: Clock.Clock) {
    this.client = client
    this.clock = clock
  }

  /** Puts a call in line now. Run the result when its turn has come. */
  join<A, E, R>(call: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const joinedMs = this.clock.currentTimeMillisUnsafe()
    return Effect.suspend(() => {
      const dueMs = this.clock.currentTimeMillisUnsafe()
      const waitedMs = () => dueMs - Math.max(joinedMs, this.silentSinceMs ?? dueMs)
      return Effect.provideService(call, ReplicatedClient, {
        ...this.client,
        call: (procedure) =>
          this.watched(() => this.client.call(waitedMs() > 0 ? { ...procedure, waitedMs: waitedMs() } : procedure)),
      })
    })
  }

  private watched<A, E>(send: () => Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      this.silentSinceMs ??= this.clock.currentTimeMillisUnsafe()
      return Effect.tap(send(), Effect.sync(() => this.silentSinceMs = undefined))
    })
  }
}
