/**
 * A server that needs no view service. Members ping each other, and a majority of each view accepts the next by Paxos.
 * Server and acceptor share the view and the disk, so they are one role.
 *
 * @module
 */
import { Schema } from "effect"
import { majority } from "../../model/Quorum.ts"
import { reply } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import { ignore, type Role, type Stimulus } from "../../role/Role.ts"
import type { AnyProgram, StepContext } from "../../role/Step.ts"
import type { Common } from "../log/Action.ts"
import { answers } from "../log/handlers.ts"
import * as Decree from "./Decree.ts"
import { NewView, type Ping } from "./messages.ts"
import * as Roster from "./Roster.ts"
import * as Server from "./Server.ts"
import type { Own, ServerOptions, ServerState } from "./Server.ts"
import { nextView, type Policy } from "./succession.ts"
import { includes, isSame, serversOf, type View } from "./View.ts"

export interface MemberState extends ServerState {
  readonly roster: Roster.Roster
  /** The instance that decides the view after this member's. Durable. */
  readonly decree: Decree.Decree
}

const fields = { ...Server.fields, roster: Roster.Roster, decree: Decree.Decree }
const receives = Message.union([...Server.received, Decree.Paxos])
const sends = Message.union([...Server.received, ...answers, Decree.Paxos])

type Action = AnyProgram<MemberState>

/** Whether a majority of the view seems alive. Otherwise a proposal could only succeed later, when it is out of date. */
const hearsMajority = ({ roster, view }: MemberState): boolean =>
  roster.filter(({ ping }) => includes(view, ping.server)).length >= majority(serversOf(view).length).phase1

/** What a member is made of. */
interface Parts {
  readonly server: Role<ServerState, Common | Own>
  readonly options: ServerOptions & Policy
  readonly firstView: ((members: StepContext["members"]) => View) | undefined
}

/** Takes a step as a server. Each view has an instance of its own. */
function* serve(state: MemberState, stimulus: Stimulus<Common | Own>, context: StepContext, parts: Parts): Action {
  const next = yield* parts.server.handle(state, stimulus, context) ?? ignore(state)
  if (next === state) return state
  const decree = next.view.number === state.view.number ? state.decree : Decree.initial(context)
  return { ...next, roster: state.roster, decree }
}

const enter = (state: MemberState, view: View, context: StepContext, parts: Parts): Action =>
  serve(state, { _tag: "Message", message: NewView({ view }) }, context, parts)

function* start(state: MemberState, context: StepContext, parts: Parts): Action {
  const { firstView } = parts
  const started = yield* serve(state, { _tag: "Start" }, context, parts)
  const entered = firstView === undefined ? started : yield* enter(started, firstView(context.members), context, parts)
  return { ...entered, roster: Roster.presume(serversOf(entered.view)) }
}

/** At each of its own pings, a member proposes the next view if it is to be its primary. */
function* propose(state: MemberState, ping: Ping, context: StepContext, parts: Parts): Action {
  const { decree, roster, view } = state
  const next = nextView(view, ping, roster, parts.options.backups)
  if (next === undefined) return state
  if (view.primary === null) {
    const founds = context.self.node === context.members[0] && !parts.options.rejoin
    return founds ? yield* enter(state, next, context, parts) : state
  }
  // Members that leave still vote, but must not leave a single copy behind.
  if (!hearsMajority(state) || (next.backups.length === 0 && roster.some((one) => one.ping.leaves))) return state
  return { ...state, decree: yield* Decree.handle(decree, view, Decree.proposal(next), context) }
}

function* pinged(state: MemberState, ping: Ping, context: StepContext, parts: Parts): Action {
  const { roster, view } = state
  if (ping.server.node === context.self.node) {
    return yield* propose(
      { ...state, roster: Roster.count(roster, ping, parts.options.missedPings) },
      ping,
      context,
      parts,
    )
  }
  if (ping.view < view.number) yield* reply(NewView({ view }))
  return { ...state, roster: Roster.hear(roster, ping) }
}

/** Only the servers of the view take part. So a node that has lost its promises with its disk does not. */
function* vote(state: MemberState, { instance, message }: Decree.Paxos, context: StepContext, parts: Parts): Action {
  const { view } = state
  if (instance !== view.number + 1 || !includes(view, Server.idOf(state, context))) return state
  const decree = yield* Decree.handle(state.decree, view, message, context)
  const next = Decree.chosen(decree)
  return next === undefined ? { ...state, decree } : yield* enter(state, next, context, parts)
}

/**
 * A member. All begin in `firstView`. Without it, the first of the members begins alone, unless it has lost its disk
 * (`rejoin`).
 */
export const makeMember = (
  options: ServerOptions & Policy,
  firstView?: Parts["firstView"],
): Role<MemberState, Common | Own | Decree.Paxos> => {
  const server = Server.makeServer(options, "all members")
  const parts = { server, options, firstView }
  return {
    ...server,
    name: "PrimaryBackupPaxos",
    receives,
    sends,
    timers: [...server.timers, "Retry"],
    state: Schema.Struct(fields),
    fields,
    durable: [...server.durable, "decree"],
    initial: (start) => ({ ...server.initial(start), roster: [], decree: Decree.initial(start) }),
    handle(state, stimulus, context) {
      const abandoned = (): MemberState => ({ ...state, decree: Decree.abandon(state.decree, context) })
      switch (stimulus._tag) {
        case "Start":
          return start(abandoned(), context, parts)
        case "Timer":
          return stimulus.name === "Retry" ? ignore(abandoned()) : serve(state, stimulus, context, parts)
        case "Drained":
          return serve(state, stimulus, context, parts)
        case "Message": {
          const { message } = stimulus
          if (message._tag === "Ping") return pinged(state, message, context, parts)
          if (message._tag === "Paxos") return vote(state, message, context, parts)
          return serve(state, { _tag: "Message", message }, context, parts)
        }
      }
    },
  }
}

/**
 * A member that also takes its primary for dead when it has missed its heartbeats, as the followers of other logs do.
 * At its election timeout it proposes the next view at once, if it is to be its primary.
 */
export const withElectionTimeout = (member: Role<MemberState>): Role<MemberState> => {
  function* timeOut(state: MemberState, context: StepContext): AnyProgram<MemberState> {
    const waiting = yield* member.handle(state, { _tag: "Timer", name: "Election" }, context) ?? ignore(state)
    const roster = waiting.roster.filter(({ ping }) => !isSame(ping.server, waiting.view.primary))
    const ping = { _tag: "Message", message: Server.pingOf(waiting, context) } as const
    return yield* member.handle({ ...waiting, roster }, ping, context) ?? ignore(waiting)
  }
  return {
    ...member,
    handle: (state, stimulus, context) =>
      stimulus._tag === "Timer" && stimulus.name === "Election"
        ? timeOut(state, context)
        : member.handle(state, stimulus, context),
  }
}
