/**
 * Gives a part of a program live queries of its own. Those of one client show one moment, so a costly one delays all others.
 *
 * @module
 */
import { Effect, Scope, Stream } from "effect"
import { violated } from "../../internal/invariant.ts"
import type { ReplicatedClientService as Client } from "./ReplicatedClientService.ts"

/** Makes another client like the one that has this `live`. A client that wraps `live` has none. */
export const siblings: WeakMap<Client["live"], Effect.Effect<Client, never, Scope.Scope>> = new WeakMap()

const queriesOf = ({ liveQueries }: Client) => liveQueries ?? violated("a sibling has no live queries")

/** A client whose live queries go through a second one. That connects at their first use, and closes with the scope. */
export const withOwnLiveQueries: (client: Client) => Effect.Effect<Client, never, Scope.Scope> = Effect.fnUntraced(
  function* (client) {
    const make = siblings.get(client.live)
    if (make === undefined) return client
    // It must close after those who use it, although it is made later.
    const scope = yield* Scope.fork(yield* Effect.scope)
    const sibling = yield* Effect.cached(Effect.uninterruptible(Scope.provide(make, scope)))
    const queries = Effect.map(sibling, queriesOf)
    return {
      ...client,
      live: (procedure) => Stream.unwrap(Effect.map(sibling, ({ live }) => live(procedure))),
      liveQueries: {
        all: (begin) => Stream.unwrap(Effect.map(queries, ({ all }) => all(begin))),
        caughtUp: Effect.flatMap(queries, ({ caughtUp }) => caughtUp),
        stall: Stream.unwrap(Effect.map(queries, ({ stall }) => stall)),
      },
    }
  },
)
