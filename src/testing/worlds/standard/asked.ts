/**
 * Requests that wait for a role when it starts. They cost far fewer states than clients that may ask at any moment.
 *
 * @module
 */
import * as Address from "../../../model/Address.ts"
import type * as Message from "../../../role/Message.ts"
import { ignore, type Role } from "../../../role/Role.ts"
import type { Situation } from "../../../role/Step.ts"
import { environment } from "../../explore/Model.ts"

/** The sender of these requests. */
export const client: Address.Address = Address.make(environment, "Client")

/** A role that handles requests right after each start. They may depend on the state with which it starts. */
export const askedAtStart = <State extends object>(
  role: Role<State>,
  requests: (state: State, situation: Situation) => ReadonlyArray<Message.Any>,
): Role<State> => ({
  ...role,
  *handle(state, stimulus, situation) {
    let next = yield* role.handle(state, stimulus, situation) ?? ignore(state)
    for (const message of stimulus._tag === "Start" ? requests(state, situation) : []) {
      const { members, self } = situation
      next = yield* role.handle(next, { _tag: "Message", message }, { members, self, from: client }) ?? ignore(next)
    }
    return next
  },
})
