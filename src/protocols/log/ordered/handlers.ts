/**
 * The messages and handlers that all protocols share which fill logs in order. They come on top of those in
 * `log/handlers.ts`.
 *
 * @module
 */
import { ignore } from "../../../role/Role.ts"
import type { Situation } from "../../../role/Step.ts"
import type { Action } from "../Action.ts"
import { resign } from "../handover.ts"
import type { CatchUp, Resign } from "../messages.ts"
import { serveReads } from "../reading.ts"
import { append } from "./appending.ts"
import { Append, Appended } from "./messages.ts"
import * as Replicating from "./replicating.ts"
import type { Leading, OrderedRules, OrderedState, Replication } from "./state.ts"

/** The kinds of messages that replicas of an ordered log receive besides the common ones. */
export const received = [Append, Appended] as const

/** The handler of a message. */
export type Handler<In, Message, State, Own> = (
  state: In,
  message: Message,
  situation: Situation,
) => Action<State, Own | Append | Appended>

/** The handlers, to be spread among those of a role. */
export interface Handlers<State extends OrderedState, Own> {
  readonly on: {
    readonly Append: Handler<State, Append, State, Own>
    readonly Appended: Handler<State, Appended, State, Own>
  }
  /** For the mode `Leader`. */
  readonly onOfLeader: {
    readonly Appended: Handler<Leading<State>, Appended, State, Own>
    readonly CatchUp: Handler<Leading<State>, CatchUp, State, Own>
    readonly Resign: Handler<Leading<State>, Resign, State, Own>
  }
  /** For the timer `Heartbeat` of the mode `Leader`. */
  readonly beat: (state: Leading<State>, situation: Situation) => Action<State, Own | Append>
  /** For `onDrained` of the mode `Leader`. */
  readonly replicate: (state: Leading<State>, situation: Situation) => Action<State, Own | Append>
}

/** The shared handlers of a protocol with these rules. */
export const handlersOf = <State extends OrderedState, Own>(
  rules: OrderedRules<State, Own> & Partial<Replication<State, Own>>,
): Handlers<State, Own> => ({
  on: {
    Append: (state, message, situation) => append(state, message, situation, rules),
    Appended: ignore,
  },
  onOfLeader: {
    Appended: (state, message, situation) => Replicating.appended(state, message, situation, rules),
    CatchUp: (state, message, situation) => Replicating.answerCatchUp(state, message, situation, rules),
    Resign: (state, { to }, situation) =>
      resign(state, to ? [to] : Replicating.successors(state, situation), situation, rules),
  },
  beat: (state, situation) => Replicating.beat(state, situation, rules),
  *replicate(state, situation) {
    return yield* serveReads(yield* Replicating.fillSlots(state, situation, rules), situation, rules)
  },
})
