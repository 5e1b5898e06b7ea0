/**
 * Lets a client go away in the middle of a transaction, as if its process had been killed. An interruption would not do,
 * because the client would roll back.
 *
 * @module
 */
import { Effect } from "effect"
import { OutcomeUnknown, Unavailable } from "../../../replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../../replicated/mod.ts"

const problem = "the client has gone away"

/** Lets so many calls through, to all clusters together. The answer to the last one is lost. */
export class Departure {
  #callsLeft: number

  constructor(calls: number) {
    this.#callsLeft = calls
  }

  /** Whether the last call has been sent. */
  get hasHappened(): boolean {
    return this.#callsLeft === 0
  }

  /** The same client, until the departure. */
  of(client: ReplicatedClientService): ReplicatedClientService {
    return {
      ...client,
      call: (called) =>
        Effect.suspend(() => {
          if (this.hasHappened) return Effect.fail(new Unavailable({ problem }))
          if (--this.#callsLeft > 0) return client.call(called)
          const { procedure, service } = called
          return Effect.andThen(Effect.ignore(client.call(called)), new OutcomeUnknown({ service, procedure, problem }))
        }),
    }
  }
}
