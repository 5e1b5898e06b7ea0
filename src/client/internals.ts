/**
 * What the hooks need of a client, beyond its public types.
 *
 * @module
 */
import type { Outcome } from "./errors.ts"
import type { Controls, Procedure } from "./types.ts"

export interface Sent<A = unknown, E = unknown> {
  readonly outcome: Outcome<A, E>
  /** It is there if the live queries have not shown a successful call by its timeout, and resolves when they do. */
  readonly shown?: Promise<void> | undefined
}

/** A call that is made now, and sent later. It keeps the user and the payload that it has now. */
export interface Prepared<A = unknown, E = unknown> {
  /** Sends the call. It fails with "UserChanged" if its user is no longer signed in. */
  readonly send: () => Promise<Sent<A, E>>
  readonly isOfFormerUser: () => boolean
}

/** By the procedures of all clients. */
export const preparers: WeakMap<object, (payload: unknown) => Prepared> = new WeakMap()

/** By client: makes it find out who is signed in, so that it notices the next user. */
export const userLookups: WeakMap<Controls, () => void> = new WeakMap()

export const prepare = <Payload, A, E>(procedure: Procedure<Payload, A, E>, payload: Payload): Prepared<A, E> => {
  const preparer = preparers.get(procedure)
  if (preparer === undefined) {
    throw new TypeError("this is no procedure of a client: pass one such as synod.Room(key).Post")
  }
  // It has the outcomes of this procedure.
  return preparer(payload) as Prepared<A, E>
}
