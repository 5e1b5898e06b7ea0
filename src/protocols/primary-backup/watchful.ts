/**
 * A member that also takes its primary for dead when it has missed its heartbeats, as the followers of other logs do.
 *
 * @module
 */
import { ignore, type Role } from "../../role/Role.ts"
import type { AnyProgram, Situation } from "../../role/Step.ts"
import type { MemberState } from "./Member.ts"
import { pingOf } from "./Server.ts"
import { isSame } from "./View.ts"

/** At its election timeout, this member proposes the next view at once, if it is to be its primary. */
export const watchful = (member: Role<MemberState>): Role<MemberState> => {
  function* timeOut(state: MemberState, situation: Situation): AnyProgram<MemberState> {
    const waiting = yield* member.handle(state, { _tag: "Timer", name: "Election" }, situation) ?? ignore(state)
    const roster = waiting.roster.filter(({ ping }) => !isSame(ping.server, waiting.view.primary))
    const ping = { _tag: "Message", message: pingOf(waiting, situation) } as const
    return yield* member.handle({ ...waiting, roster }, ping, situation) ?? ignore(waiting)
  }
  return {
    ...member,
    handle: (state, stimulus, situation) =>
      stimulus._tag === "Timer" && stimulus.name === "Election"
        ? timeOut(state, situation)
        : member.handle(state, stimulus, situation),
  }
}
