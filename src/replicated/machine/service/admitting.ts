/**
 * What middleware can tell the node besides yes and no.
 *
 * @module
 */
import { Context, DateTime, Effect } from "effect"

/** When the credential of a request expires, in milliseconds since 1970. */
export const ValidUntil: Context.Reference<number> = Context.Reference("@synod/synod/replicated/ValidUntil", {
  defaultValue: () => Infinity,
})

/**
 * For middleware: lets a request in with a credential that expires. If it is a live query or a watch, it must pass the
 * middleware again at that time, with its client's latest token, even if nothing has changed.
 */
export const validUntil = <A, E, R>(
  request: Effect.Effect<A, E, R>,
  expiry: DateTime.DateTime,
): Effect.Effect<A, E, R> =>
  Effect.updateService(request, ValidUntil, (outer) => Math.min(outer, DateTime.toEpochMillis(expiry)))

/** The defect by which `cannotDecide` passes other middleware. */
export class Undecided extends Error {}

/**
 * For middleware that can neither admit a request nor deny it, as when a server that it asks is down. The client tries again.
 * Live queries and watches wait, and a call fails with `Unavailable` at its timeout. The client sees the reason.
 */
export const cannotDecide = (reason: string): Effect.Effect<never> => Effect.die(new Undecided(reason))
