/**
 * Streams the changes of keys as server-sent events.
 *
 * @module
 */
import { Effect, Option, Schema, Stream } from "effect"
import type { HttpServerResponse } from "effect/http/HttpServerResponse"
import { type QueryError, Unavailable } from "../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Position } from "../../replicated/wire/Position.ts"
import { type Revision, type WatchedKeys, watchRevisions } from "../keyvalue/watch.ts"
import * as EventId from "./EventId.ts"
import { compacted, type Part, respond, startTimeout } from "./events.ts"
import { Watched } from "./keyvalue.ts"

const encode = Schema.encodeSync(Watched)

const partOf = ({ changes, epoch, revision }: Revision): Part => {
  const id = EventId.of({ index: revision, epoch })
  return changes.length === 0 ? { id } : encode({ event: "changes", id, data: { revision, changes } })
}

/**
 * The position from which a watch of new changes starts. The response starts with it, so that a browser can always
 * continue from there.
 */
const latest = (keys: WatchedKeys): Effect.Effect<Position, QueryError, ReplicatedClient> =>
  Stream.runHead(watchRevisions(keys, { progress: true })).pipe(
    Effect.catchTag("ChangesCompacted", Effect.die),
    Effect.timeoutOption(startTimeout),
    Effect.flatMap((head) =>
      Option.match(Option.flatten(head), {
        onNone: () => Effect.fail(new Unavailable({ problem: "no node started the watch in time" })),
        onSome: ({ epoch, revision }) => Effect.succeed({ index: revision, epoch }),
      })
    ),
  )

/** Streams the changes of keys after an event, from a revision on, or from now on. */
export const watch: (
  keys: WatchedKeys,
  last: Position | undefined,
  revision: number | undefined,
) => Effect.Effect<HttpServerResponse, QueryError, ReplicatedClient> = Effect.fnUntraced(
  function* (keys, last, revision) {
    const client = yield* ReplicatedClient
    const given = last ?? (revision === undefined ? undefined : { index: Math.max(revision, 1) - 1 })
    const after = given ?? (yield* latest(keys))
    const changes = watchRevisions(keys, { after, progress: true }).pipe(
      Stream.map(partOf),
      Stream.catchTag("ChangesCompacted", (error) => Stream.succeed(compacted(error))),
      Stream.provideService(ReplicatedClient, client),
    )
    return respond(given === undefined ? Stream.concat(Stream.succeed({ id: EventId.of(after) }), changes) : changes)
  },
)
