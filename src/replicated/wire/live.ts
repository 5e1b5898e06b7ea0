/**
 * How a replica pushes the answers of live queries.
 *
 * A client sends a linearizable `Query` with `isLive` and `isPushed`, and the replica answers it as usual. So a first answer is
 * at least as new as any that the client has seen. `Unwatch` ends the query.
 *
 * If the answer has both flags too, later ones come in *rounds*. After a complete round, all queries that any round has named
 * show one moment. The client asks for each part of a round by a query to the replica itself, some parts ahead. So the replica
 * does nothing for a client that does not read.
 *
 * An older replica answers with only `isLive`, and sends `Outdated` once the answer would differ. An older client gets the same.
 * Without `isLive`, nothing follows. In both cases the client asks again.
 *
 * @module
 */
import { Schema } from "effect"
import { Exit } from "./calls.ts"

/** The name that those queries give as their service. */
export const service = "Synod.LiveQueries"

/**
 * `Next` is answered with the next part. `Barrier` is answered after a complete round that shows all that was acknowledged
 * before.
 */
export type Procedure = "Next" | "Barrier"

/** The most such queries of a connection that may wait. */
export const maxWaiting = 8

/** Whether a request is such a query. */
export const isOfFeed = (request: { readonly _tag: string; readonly service?: string }): boolean =>
  request._tag === "Query" && request.service === service

/** A part of a round: the ids of queries, with their new answer. A query that has just joined may keep its first one. */
export const Part = Schema.Struct({
  answers: Schema.Array(Schema.Struct({ queries: Schema.Array(Schema.Natural), exit: Schema.optional(Exit) })),
  isComplete: Schema.Boolean,
})
export type Part = typeof Part.Type
