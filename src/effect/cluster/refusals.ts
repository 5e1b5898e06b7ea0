/**
 * Tells a caller that the group has refused its reply, because the reply is too large.
 *
 * @module
 */
import { Data, Effect } from "effect"
import { type MessageStorage, Reply, Snowflake } from "effect/cluster"

/** The group will never take these replies. `problem` names the limit. */
export class RepliesRefused extends Data.TaggedError("RepliesRefused")<{
  readonly replies: ReadonlyArray<{ readonly id: string; readonly requestId: string }>
  readonly problem: string
}> {
  override get message(): string {
    return `the Synod group cannot save the reply: ${this.problem}`
  }
}

type Storage = MessageStorage.MessageStorage["Service"]

/** Ends a request with a defect if its reply is refused, as Effect does with a reply that it cannot encode. */
export const withRefusals = (storage: Storage): Storage => {
  const saveDefects = ({ message, replies }: RepliesRefused) =>
    Effect.forEach(replies, ({ id, requestId }) =>
      storage.saveReply(Reply.ReplyWithContext.fromDefect({
        id: Snowflake.Snowflake(id),
        requestId: Snowflake.Snowflake(requestId),
        defect: new RangeError(message),
      })), { discard: true }).pipe(Effect.andThen(Effect.logWarning(message)))
  return {
    ...storage,
    saveReply: (reply) =>
      Effect.catchTag(storage.saveReply(reply), "PersistenceError", (error) => {
        if (!(error.cause instanceof RepliesRefused)) return Effect.fail(error)
        // A stream would wait for ever for the acknowledgement of its chunk, and block its entity.
        return Effect.andThen(saveDefects(error.cause), reply.reply._tag === "Chunk" ? Effect.interrupt : Effect.void)
      }),
    // The transaction still fails. Effect then finds the exit in the storage, and does not repeat the request.
    withTransaction: (effect) =>
      Effect.tapDefect(
        storage.withTransaction(effect),
        (defect) => defect instanceof RepliesRefused ? Effect.orDie(saveDefects(defect)) : Effect.void,
      ),
  }
}
