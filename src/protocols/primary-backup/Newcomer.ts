/**
 * A server without a view asks the other members for theirs before it pings the view service.
 *
 * A service founds every group that it does not know. If it is the wrong one, or has lost its data, a server on an empty
 * disk would become the primary of a second group. With the view of another member, the service refuses it instead.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { broadcastToPeers, reply, setTimer } from "../../role/Command.ts"
import { ignore, type Role } from "../../role/Role.ts"
import type { AnyProgram, StepContext } from "../../role/Step.ts"
import type { Common } from "../log/Action.ts"
import { hasAllOthers, include } from "../log/state.ts"
import { NewView } from "./messages.ts"
import { fields as serverFields, makeServer, type Own, pingOf, type ServerOptions, type ServerState } from "./Server.ts"

interface NewcomerState extends ServerState {
  /** How often it has asked since its start. */
  readonly questions: number
  /** The members that have said that they have no view either. */
  readonly blank: ReadonlyArray<NodeId>
}

const fields = { ...serverFields, questions: Schema.Natural, blank: Schema.Array(NodeId) }

type Action = AnyProgram<NewcomerState>

/** A group may begin before all its members are up, so a server goes on without those that are silent for half a second. */
const [maxQuestions, questionMs] = [5, 100]

/** A server that asks first. */
export const makeNewcomer = (options: ServerOptions): Role<NewcomerState, Common | Own> => {
  const server = makeServer(options)

  const mustAsk = ({ blank, questions, view }: NewcomerState, context: StepContext): boolean =>
    view.number === 0 && questions < maxQuestions && !hasAllOthers(blank, context)

  function* ask(state: NewcomerState, context: StepContext): Action {
    yield* setTimer("Ping", questionMs)
    yield* broadcastToPeers(context.self.role, pingOf(state, context))
    return { ...state, questions: state.questions + 1 }
  }

  function* answer(state: NewcomerState, context: StepContext): Action {
    yield* reply(NewView({ view: state.view }))
    return noteBlank(state, context)
  }

  const noteBlank = (state: NewcomerState, { from, members }: StepContext): NewcomerState => ({
    ...state,
    blank: include(members, state.blank, from.node),
  })

  function* after(state: NewcomerState, step: AnyProgram<ServerState>): Action {
    const next = yield* step
    return next === state ? state : { ...state, ...next }
  }

  return {
    ...server,
    state: Schema.Struct(fields),
    fields,
    initial: (start) => ({ ...server.initial(start), questions: 0, blank: [] }),
    handle(state, stimulus, context) {
      if (stimulus._tag === "Timer" && stimulus.name === "Ping" && mustAsk(state, context)) return ask(state, context)
      const message = stimulus._tag === "Message" ? stimulus.message : undefined
      if (message?._tag === "Ping" && message.view === 0) return answer(state, context)
      if (message?._tag === "NewView" && message.view.number === 0) return ignore(noteBlank(state, context))
      const step = server.handle(state, stimulus, context)
      return step && after(state, step)
    },
  }
}
