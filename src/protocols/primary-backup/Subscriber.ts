/**
 * A server that gets its views from a view service, under a number that the group has drawn itself.
 *
 * The first member draws that number, and the others ask for it. So no two groups share their views, even if their
 * clusters have the same name, or one was restored from the other.
 *
 * @module
 */
import { Schema } from "effect"
import { broadcastToPeers, randomInt, reply, send } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import { ignore, type Role, type Stimulus } from "../../role/Role.ts"
import type { AnyProgram, Situation } from "../../role/Step.ts"
import type { Common } from "../log/Action.ts"
import { answers } from "../log/handlers.ts"
import { GroupPing, type Ping, viewService } from "./messages.ts"
import type { Own } from "./rules.ts"
import { makeServer, received, type ServerOptions } from "./Server.ts"
import { fields as serverFields, type ServerState } from "./state.ts"
import type { Policy } from "./succession.ts"

/** The number of the sender's group; 0 asks for it. */
const Group = Message.make("Group", { groupNumber: Schema.Natural })
type Group = typeof Group.Type

/** The state of a subscriber. */
export interface SubscriberState extends ServerState {
  /** 0 until it is known. Durable. */
  readonly groupNumber: number
}

const fields = { ...serverFields, groupNumber: Schema.Natural }

type Action = AnyProgram<SubscriberState>

/** A subscriber. */
export const makeSubscriber = (
  options: ServerOptions & Policy,
): Role<SubscriberState, Common | Own | Group | GroupPing> => {
  const server = makeServer(options, "itself")
  const { backups, missedPings, nonces } = options

  function* serve(state: SubscriberState, stimulus: Stimulus<Common | Own>, situation: Situation): Action {
    const next = yield* server.handle(state, stimulus, situation) ?? ignore(state)
    return next === state ? state : { ...next, groupNumber: state.groupNumber }
  }

  function* start(state: SubscriberState, situation: Situation): Action {
    const draws = state.groupNumber === 0 && situation.self.node === situation.members[0]
    const groupNumber = draws ? 1 + (yield* randomInt(nonces)) : state.groupNumber
    return yield* serve({ ...state, groupNumber }, { _tag: "Start" }, situation)
  }

  function* passOn(state: SubscriberState, ping: Ping, { self }: Situation): Action {
    const { groupNumber } = state
    if (groupNumber === 0) yield* broadcastToPeers(self.role, Group({ groupNumber }))
    else yield* send(viewService, GroupPing({ groupNumber, ping, backups, missedPings }))
    return state
  }

  function* share(state: SubscriberState, { groupNumber }: Group): Action {
    if (groupNumber > 0) return { ...state, groupNumber }
    if (state.groupNumber > 0) yield* reply(Group({ groupNumber: state.groupNumber }))
    return state
  }

  return {
    ...server,
    receives: Message.union([...received, Group, GroupPing]),
    sends: Message.union([...received, ...answers, Group, GroupPing]),
    state: Schema.Struct(fields),
    fields,
    durable: [...server.durable, "groupNumber"],
    initial: (start) => ({ ...server.initial(start), groupNumber: 0 }),
    handle(state, stimulus, situation) {
      if (stimulus._tag === "Start") return start(state, situation)
      if (stimulus._tag !== "Message") return serve(state, stimulus, situation)
      const { message } = stimulus
      if (message._tag === "Ping") return passOn(state, message, situation)
      if (message._tag === "Group") return share(state, message)
      return message._tag === "GroupPing" ? undefined : serve(state, { _tag: "Message", message }, situation)
    },
  }
}
