/**
 * A replica that answers every request at once, and does nothing else.
 *
 * @module
 */
import { Effect } from "effect"
import { messages, Replica } from "../../src/replicated/mod.ts"

export const instant = Replica.of({
  connect: (respond) => ({
    request: ({ _tag, id }) =>
      respond(
        _tag === "Open"
          ? messages.Opened({ id, session: "s", timeToLiveMs: 60_000 })
          : messages.Answered({ id, exit: { _tag: "Success", value: null }, ageMs: 0 }),
      ),
    close: () => {},
  }),
  failure: Effect.never,
})
