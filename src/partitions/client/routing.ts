/**
 * Lets a client follow its requests to the partitions that own them.
 *
 * @module
 */
import { Effect, Scope } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import type { TransportTo } from "../../replicated/client/Discovery.ts"
import type { Options } from "../../replicated/client/ReplicatedClient.ts"
import type { Routing } from "../../replicated/client/Routing.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import { RoutedQueries } from "./RoutedQueries.ts"
import { type Connect, Router } from "./Router.ts"
import { transportsTo } from "./transports.ts"

/** `given` are the client's own transports, through which it reaches a partition that `transportTo` does not. */
export const toPartitions = (
  given: ReadonlyArray<Transport>,
  { timeout }: Options,
  transportTo: TransportTo | undefined,
): Routing =>
  Effect.fnUntraced(function* (home, connectTo) {
    const { after } = yield* Timers
    const options = { ...timeout !== undefined && { timeout }, ...transportTo && { transportTo } }
    const connect: Connect = (partition) =>
      connectTo(transportsTo(partition, given, transportTo, after), { ...options, cluster: partition().id })
    const scope = yield* Scope.fork(yield* Effect.scope, "parallel")
    const router = new Router(home, connect, scope, yield* Effect.context<never>())
    const { all, caughtUp } = new RoutedQueries(router, after)
    return {
      ...home,
      call: (procedure) => router.send(procedure, ({ call }) => call(procedure)),
      query: (procedure, consistency) => router.send(procedure, ({ query }) => query(procedure, consistency)),
      liveQueries: { ...home.liveQueries, all, caughtUp },
      watch: router.watch,
      partitions: router,
    }
  })
