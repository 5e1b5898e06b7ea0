/**
 * How a replica pushes the answers of live queries.
 *
 * A client sends a linearizable `Query` with `isLive` and `isPushed`, and the replica answers it as usual. So a first answer is
 * at least as new as any that the client has seen. `Unwatch` ends the query.
 *
 * If the answer has both flags too, later ones come in *rounds*. After a complete round, all queries that any round has named
 * show one moment. The client asks for each part of a round by a `NextPart` (`control.ts`), some parts ahead. So the replica
 * does nothing for a client that does not read.
 *
 * Each answer passes the query's middleware. To give that a new token, a client sends a `Renew` with the ids of its queries and
 * watches, and the headers that have changed. No handler runs for it. A query ends with `Outdated` if its middleware then
 * provides another caller, or denies it, or if its token expires.
 *
 * An older replica answers with only `isLive`, and sends `Outdated` once the answer would differ. An older client gets the same.
 * Without `isLive`, nothing follows. In both cases the client asks again.
 *
 * @module
 */
import { Schema } from "effect"
import { Exit } from "./calls.ts"

/** The most requests for parts and barriers that may wait on one connection. */
export const maxWaiting = 8

/** A part of a round: the ids of queries, with their new answer. A query that has just joined may keep its first one. */
export const Part = Schema.Struct({
  answers: Schema.Array(Schema.Struct({ queries: Schema.Array(Schema.Natural), exit: Schema.optional(Exit) })),
  isComplete: Schema.Boolean,
})
export type Part = typeof Part.Type
