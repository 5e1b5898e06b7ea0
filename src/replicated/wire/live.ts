/**
 * Live queries. A client sends a linearizable `Query` with `isLive`. The replica answers it as usual, also with `isLive`,
 * and sends `Outdated` once the answer would be different. The client then asks again, at any node. `Unwatch` ends the
 * wait. A replica that does not know live queries answers without `isLive`, and sends nothing more.
 *
 * So each answer passes all checks of a query, and is at least as new as the one before it.
 *
 * @module
 */
import { Schema } from "effect"
import * as Message from "../../role/Message.ts"

/** Ends a live query: the replica would now give another answer. */
export const Outdated = Message.make("Outdated", { id: Schema.Natural })
export type Outdated = typeof Outdated.Type

/** Whether a response is the answer to a live query, so that `Outdated` will follow. */
export const isLive = (response: { readonly _tag: string; readonly isLive?: boolean | undefined }): boolean =>
  response.isLive === true

/** Whether no further response to its request follows. */
export const isLast = (response: Parameters<typeof isLive>[0]): boolean =>
  response._tag !== "Watching" && response._tag !== "Changed" && !isLive(response)
