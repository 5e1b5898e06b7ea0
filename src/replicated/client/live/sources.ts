/**
 * Gets at the queries behind the streams of `Service.live`, so that several can run as one.
 *
 * @module
 */
import { Array as Arr, Effect } from "effect"
import type { Exit } from "../../wire/messages.ts"
import type { Procedure } from "../calls.ts"
import { ReplicatedClient } from "../ReplicatedClient.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"
import { type LiveSource, liveSources } from "../TypedClient.ts"

export const liveQueries: Effect.Effect<NonNullable<ReplicatedClientService["liveQueries"]>, never, ReplicatedClient> =
  Effect.flatMap(
    ReplicatedClient,
    ({ liveQueries }) =>
      liveQueries === undefined
        ? Effect.die(new Error('this ReplicatedClient has no "liveQueries"; pass on that of the client that it wraps'))
        : Effect.succeed(liveQueries),
  )

/** Throws if a stream is not one that `Service.live` has returned. */
export const sourceOf = (what: string, stream: object): LiveSource => {
  const source = liveSources.get(stream)
  if (source !== undefined) return source
  throw new TypeError(`${what} is not a live query; pass what Service.live returns, and transform the combined stream`)
}

/** A query that has passed the client's middleware. */
export interface Prepared extends Pick<LiveSource, "decode"> {
  readonly procedure: Procedure
}

/** Prepares a query. An answer that has not changed decodes to the same object. */
export const prepare = (source: LiveSource): Effect.Effect<Prepared, unknown> =>
  Effect.map(source.prepare, (procedure) => {
    let last: readonly [Exit, unknown] | undefined
    const decode = (exit: Exit) =>
      last?.[0] === exit ? Effect.succeed(last[1]) : Effect.map(source.decode(exit), (one) => (last = [exit, one])[1])
    return { procedure, decode }
  })

export const decodeAll = (
  queries: ReadonlyArray<Prepared>,
  exits: ReadonlyArray<Exit>,
): Effect.Effect<ReadonlyArray<unknown>, unknown> =>
  Effect.forEach(Arr.zip(queries, exits), ([{ decode }, exit]) => decode(exit))
