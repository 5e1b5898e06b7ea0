/**
 * A lost disk, as a timer that may fire at any moment.
 *
 * @module
 */
import { cancelTimer, setTimer } from "../../role/Command.ts"
import type * as Message from "../../role/Message.ts"
import { ignore, type Role } from "../../role/Role.ts"

/** A role that loses its disk when its timer `Wipe` fires. It then starts as `afresh` does on an empty disk. */
export const wipeable = <State extends object, Receives extends Message.Any>(
  role: Role<State, Receives>,
  afresh: Role<State, Receives>,
): Role<State, Receives> => ({
  ...role,
  timers: [...role.timers, "Wipe"],
  *handle(state, stimulus, situation) {
    if (stimulus._tag === "Start") yield* setTimer("Wipe", 0)
    if (stimulus._tag !== "Timer" || stimulus.name !== "Wipe") {
      return yield* role.handle(state, stimulus, situation) ?? ignore(state)
    }
    for (const timer of role.timers) yield* cancelTimer(timer)
    const empty = afresh.initial(situation)
    return yield* afresh.handle(empty, { _tag: "Start" }, situation) ?? ignore(empty)
  },
})
