/**
 * Keeps the leases of a process alive.
 *
 * @module
 */
import { Array as Arr, Effect, Schedule, type Scope } from "effect"
import { sweptRows } from "../services/stores/rows.ts"

/** Renews the tickets that are held, five times per lease, until the scope closes. A failed renewal waits for the next. */
export const keepRenewing = <Ticket>(
  leaseMs: number,
  held: () => Iterable<Ticket>,
  renew: (tickets: ReadonlyArray<Ticket>) => Effect.Effect<unknown, Error>,
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.suspend(() => Effect.forEach(Arr.chunksOf(held(), sweptRows), renew, { discard: true })).pipe(
    Effect.catch(({ message }) => Effect.logWarning(`cannot renew the leases of this process: ${message}`)),
    Effect.schedule(Schedule.spaced(leaseMs / 5)),
    Effect.forkScoped,
    Effect.asVoid,
  )
