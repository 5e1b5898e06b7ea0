/**
 * How the stores call their group: through outages, with older forms during an upgrade, and to renew their leases.
 *
 * @module
 */
import { Array as Arr, Clock, Effect, Predicate, Schedule, type Scope } from "effect"
import { monotonicMs } from "../internal/time/monotonicMs.ts"
import { hasCode } from "../replicated/client/errors.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { maxRowsPerCall } from "../services/limits.ts"
import type { Purged } from "../services/stores/admin.ts"

/** Whether a call was refused because some node runs an older version of Synod. */
const isTooNew = (error: unknown): boolean => hasCode(error, "NoProcedure")

/**
 * Makes a call, or its older form while some node does not know it. A process with an embedded node gets its new client
 * before the other nodes are upgraded.
 */
export const orOlder = <A, E, E2>(
  call: Effect.Effect<A, E>,
  older: () => Effect.Effect<A, E2>,
): Effect.Effect<A, E | E2> => Effect.catchIf(call, isTooNew, older)

/** The answer of an older procedure, which says only how many rows it has deleted. */
export const asPurged = (purged: number): Purged => ({ purged, hasMore: purged === maxRowsPerCall })

/** Repeats a call until it has done its last portion. */
export const whileMore = { while: ({ hasMore }: { readonly hasMore: boolean }): boolean => hasMore }

/** Whether an error may go away when the group is back, or when all its nodes are upgraded. */
const isOutage = (error: unknown): boolean =>
  isTooNew(error) || ["Unavailable", "OutcomeUnknown", "SessionExpired"].some((tag) => Predicate.isTagged(error, tag))

const pause = Schedule.spaced("200 millis")

/** When a process last warned of an outage. A simulated process has a clock of its own. */
const warnedAtMs = new WeakMap<Clock.Clock, number>()

/** Thousands of calls may wait at once, so only one warns every ten seconds. */
const warn = Effect.fnUntraced(function* (problem: string) {
  const clock = yield* Clock.Clock
  if (monotonicMs(clock) < (warnedAtMs.get(clock) ?? -Infinity) + 10_000) return
  warnedAtMs.set(clock, monotonicMs(clock))
  yield* Effect.logWarning(`waiting for the Synod group: ${problem}`)
})

/**
 * Makes a client whose calls are interrupted once the scope has closed. Otherwise `retryThroughOutage` would repeat
 * them for ever.
 */
export const untilClosed: <A>(
  makeClient: Effect.Effect<A, never, ReplicatedClient>,
) => Effect.Effect<A, never, ReplicatedClient | Scope.Scope> = Effect.fnUntraced(function* (makeClient) {
  const client = yield* ReplicatedClient
  // Finalizers that are added later still have the client.
  let isClosed = false
  yield* Effect.addFinalizer(() => Effect.sync(() => isClosed = true))
  return yield* Effect.provideService(makeClient, ReplicatedClient, {
    ...client,
    call: (procedure) => isClosed ? Effect.interrupt : client.call(procedure),
    query: (...asked) => isClosed ? Effect.interrupt : client.query(...asked),
  })
})

/** Repeats a call through an outage of the group, for as long as it is wanted. The call must be safe to repeat. */
export const retryThroughOutage = <A, E extends Error, R>(
  call: Effect.Effect<A, E, R>,
  isWanted: () => boolean = () => true,
): Effect.Effect<A, E, R> =>
  Effect.catchIf(
    call,
    (error) => isOutage(error) && isWanted(),
    ({ message }) =>
      Effect.andThen(
        warn(message),
        Effect.retry(call, { schedule: pause, while: (error) => isOutage(error) && isWanted() }),
      ),
  )

/** Renews the tickets that are held, five times per lease, until the scope closes. A failed renewal waits for the next. */
export const keepRenewing = <Ticket>(
  leaseMs: number,
  held: () => Iterable<Ticket>,
  renew: (tickets: ReadonlyArray<Ticket>) => Effect.Effect<unknown, Error>,
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.suspend(() => Effect.forEach(Arr.chunksOf(held(), maxRowsPerCall), renew, { discard: true })).pipe(
    Effect.catch(({ message }) => Effect.logWarning(`cannot renew the leases of this process: ${message}`)),
    Effect.schedule(Schedule.spaced(leaseMs / 5)),
    Effect.forkScoped,
    Effect.asVoid,
  )
