/**
 * A server: primary, backup or idle, as its view says. It pings, and hears of new views in return.
 *
 * @module
 */
import { Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import type { Ballot } from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import { Slot } from "../../model/Slot.ts"
import {
  become,
  broadcast,
  broadcastToPeers,
  cancelTimer,
  randomInt,
  reply,
  send,
  setTimer,
} from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"
import type { Program, StepContext } from "../../role/Step.ts"
import type { Action as LogAction, Answer, Common, Event } from "../log/Action.ts"
import { takePart } from "../log/catchUp.ts"
import { stepDown } from "../log/following.ts"
import * as Shared from "../log/handlers.ts"
import { onHeartbeat } from "../log/heartbeat.ts"
import { type Confirm, ProposalsDecided } from "../log/messages.ts"
import * as Ordered from "../log/ordered/replica.ts"
import * as Replication from "../log/ordered/replication.ts"
import {
  type Append,
  type Appended,
  Leader,
  type Leading,
  matchFields,
  noMatch,
  type OrderedRules,
  type OrderedState,
} from "../log/ordered/state.ts"
import { decide } from "../log/proposals.ts"
import * as Reading from "../log/reading.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import { commonFields, Follower, nothing } from "../log/state.ts"
import { NewView, Ping, StartView, viewService, WrongView } from "./messages.ts"
import { includes, isSame, nodesOf, none, type ServerId, View } from "./View.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The state of a server. The primary is in the mode `Leader`; backups and idle servers are in the mode `Follower`.

/** The state of a server. The fields that it adds to those of an ordered log are durable. */
export interface ServerState extends OrderedState {
  /** The number of its disk, from 1. It is 0 until the first start. */
  readonly disk: number
  /** The latest view that it has heard of. It takes part in no earlier one. */
  readonly view: View
  /** Where the primary's log ended when `view` began. `null` at the primary, and until the primary has said it. */
  readonly start: Slot | null
  /** The latest view in which it has held the primary's log up to the start. */
  readonly inStep: number
  readonly mode: Follower | Leader
}

/** The Schema of each part of the state. */
export const fields: { readonly [K in keyof ServerState]: Schema.Codec<ServerState[K], unknown> } = {
  disk: Schema.Natural,
  view: View,
  start: Schema.NullOr(Slot),
  inStep: Schema.Natural,
  ...commonFields,
  ...matchFields,
  mode: Message.union([Follower, Leader]),
}

const initial = (): ServerState => ({
  disk: 0,
  view: none,
  start: null,
  inStep: 0,
  ...nothing,
  ...noMatch,
  mode: Follower({ leader: null }),
})

/** This server, as views name it. */
export const idOf = ({ disk }: ServerState, { self }: StepContext): ServerId => ({ node: self.node, disk })

// ---------------------------------------------------------------------------------------------------------------------
// Primary/backup as the shared actions of all logs see it: an ordered log whose quorum is the whole view, and which
// holds no elections.

/** The messages of a server that are not common to all logs. */
export type Own = Append | Appended | Ping | NewView | StartView | WrongView

/** An action of a server. */
type Action<State = ServerState> = LogAction<State, Own>

/** The settings of a server, and the rules of the protocol. */
type PrimaryBackupRules = OrderedRules<ServerState, Own>

/** The rules of a server with these settings. The primary sets the quorum for its view. */
const rulesOf = (options: ReplicaOptions): PrimaryBackupRules => ({
  ...options,
  isOrdered: true,
  compare: ({ round }, { view }) => round - view.number,
  ballotOf: ({ view }, { self }) => ({ round: view.number, node: self.node }),
  // A ballot does not name the backups, so it never moves a server to another view.
  enter: (state) => ({ ...state, ...noMatch }),
  become: (state, mode) => become(state, mode._tag === "PreCandidate" ? state.mode : mode),
  *refuse(state) {
    yield* reply(WrongView({ view: state.view }))
    return state
  },
  learn: (state, _, chosen) => Replication.learn(state, chosen),
  question: ({ chosen }) => ({ first: chosen }),
  wouldVote: () => false,
  stand: Role.ignore,
})

// ---------------------------------------------------------------------------------------------------------------------
// A backup takes what the primary of its view forwards. An idle server does the same, but nobody waits for it.

/** Notes that the server has the whole state of its view, as soon as it does. */
const noteProgress = (state: ServerState): ServerState =>
  state.start !== null && state.inStep < state.view.number && Math.max(state.matched, state.chosen) >= state.start
    ? { ...state, inStep: state.view.number }
    : state

/** Handles a forwarded message only if it comes from the primary of this server's view. A primary refuses them all. */
const fromPrimary = <Forwarded extends { readonly ballot: Ballot }>(
  take: (state: ServerState, message: Forwarded, context: StepContext, rules: PrimaryBackupRules) => Action,
  rules: PrimaryBackupRules,
) =>
  function* (state: ServerState, message: Forwarded, context: StepContext): Action {
    const { start, view } = state
    if (start === null || message.ballot.round !== view.number) return yield* rules.refuse(state)
    // The view counts on a disk that this node has lost. An answer would pass for one from that disk.
    if (nodesOf(view).includes(context.self.node) && !includes(view, idOf(state, context))) return state
    return noteProgress(yield* take(state, message, context, rules))
  }

/** Answers a heartbeat. While the backup still copies, its answer confirms no round of reads. */
const confirm = (state: ServerState, message: Confirm, context: StepContext, rules: PrimaryBackupRules): Action =>
  Reading.confirm(state, state.inStep === state.view.number ? message : { ...message, round: -1 }, context, rules)

// ---------------------------------------------------------------------------------------------------------------------
// The primary orders commands, forwards them, and answers when every backup has them.

type Primary = Leading<ServerState>

/**
 * The last arguments of a leader's shared actions: only the servers of the view count, and all of them are needed. Entries
 * may leave before the sync (`phase1` above 1), since a primary that crashes never serves in its view again. But that needs
 * the view on its disk, which is certain only once it has decided an entry of its own.
 */
const withinView = (
  { chosen, mode, view }: ServerState,
  context: StepContext,
  rules: PrimaryBackupRules,
): readonly [StepContext, PrimaryBackupRules] => {
  const members = nodesOf(view)
  const isViewSynced = mode._tag === "Leader" && chosen > mode.from
  const quorums = { phase1: isViewSynced ? members.length : 1, phase2: members.length }
  return [{ self: context.self, from: context.from, members }, { ...rules, quorums }]
}

/** Begins to serve in `state.view`, and so acknowledges it. A primary that goes on keeps the clients that wait. */
function* begin(state: ServerState, context: StepContext, rules: PrimaryBackupRules): Action {
  const { log, mode: before, view } = state
  yield* broadcastToPeers(context.self.role, StartView({ view, start: Slot.make(Log.endIndex(log)) }))
  const [within] = withinView(state, context, rules)
  // With these quorums nothing leaves before the view is on disk, and nothing is decided without its clients.
  const held = { ...rules, quorums: { phase1: 1, phase2: Infinity } }
  const begun = yield* Replication.lead<ServerState>({ ...state, inStep: view.number }, within, held)
  if (begun.mode._tag !== "Leader") return begun
  const waiting = before._tag === "Leader" ? before.inFlight : begun.mode.inFlight
  const end = Slot.make(Log.endIndex(begun.log))
  const inFlight = Log.appendAll(waiting, Log.slice(begun.mode.inFlight, Log.endIndex(waiting), end))
  const primary = { ...begun, mode: { ...begun.mode, inFlight } }
  return view.backups.length > 0 ? primary : yield* decide(primary, primary.mode, end, within, rules)
}

/** Answers the clients of all slots in flight, although no backup may have them. The slots are decided as late as ever. */
function* acknowledgeEarly(state: Primary): Action<Primary> {
  let { inFlight } = state.mode
  for (let slot: number = state.chosen; slot < Log.endIndex(inFlight); slot++) {
    const { askers } = Log.get(inFlight, slot) ?? violated(`slot ${slot} is neither decided nor in flight`)
    for (const { client, requests } of askers) {
      yield* send(client, ProposalsDecided({ slot: Slot.make(slot), requests }))
      inFlight = Log.set(inFlight, slot, { askers: [] })
    }
  }
  return { ...state, mode: { ...state.mode, inFlight } }
}

// ---------------------------------------------------------------------------------------------------------------------
// How a server moves to a later view. That ends the view before: its primary needs every server for each write and
// each read, and this one no longer helps.

/** Stops serving as primary, or stops passing requests on to one. */
const standBy = (state: ServerState, context: StepContext, rules: PrimaryBackupRules): Action =>
  stepDown(state, rules.ballotOf(state, context), rules)

/** Enters a view if it is a later one. The view is durable, so no primary begins it twice. */
function* enter(state: ServerState, view: View, context: StepContext, rules: PrimaryBackupRules): Action {
  if (view.number <= state.view.number) return state
  const act = isSame(idOf(state, context), view.primary) ? begin : standBy
  return yield* act({ ...state, view, start: null }, context, rules)
}

/** Learns from the primary how much of the log makes the whole state. */
function* started(
  state: ServerState,
  { start, view }: StartView,
  context: StepContext,
  rules: PrimaryBackupRules,
): Action {
  const entered = yield* enter(state, view, context, rules)
  return view.number === entered.view.number ? noteProgress({ ...entered, start }) : entered
}

/** After a refusal, the server in the earlier view learns the later one. */
function* refused(state: ServerState, { view }: WrongView, context: StepContext, rules: PrimaryBackupRules): Action {
  const { mode } = state
  if (view.number > state.view.number) return yield* enter(state, view, context, rules)
  if (mode._tag === "Leader") yield* reply(StartView({ view: state.view, start: mode.from }))
  return state
}

// ---------------------------------------------------------------------------------------------------------------------
// The role.

export interface ServerOptions extends ReplicaOptions {
  /** The time between two pings, in milliseconds. */
  readonly pingMs: number
  /** A server that misses this many pings in a row is taken for dead. */
  readonly missedPings: number
  /** Whether the primary answers before its backups have a command. */
  readonly ackEarly: boolean
}

/** The kinds of messages that a server receives. */
export const received = [...Shared.received, ...Ordered.received, Ping, NewView, StartView, WrongView] as const
const sent = [...received, ...Shared.answers] as const
const timers = [...Shared.timers, "Ping"] as const

export const pingOf = (state: ServerState, context: StepContext): Ping =>
  Ping({
    server: idOf(state, context),
    view: state.view.number,
    viewstamp: { view: state.inStep, slot: Slot.make(Log.endIndex(state.log)) },
    serves: state.mode._tag === "Leader",
  })

type PingTarget = "the view service" | "all members" | "itself"

function* ping(state: ServerState, context: StepContext, to: PingTarget, more: Pick<Ping, "leaves"> = {}): Action {
  const message = { ...pingOf(state, context), ...more }
  const { self } = context
  yield* to === "all members" ? broadcast(self.role, message) : send(to === "itself" ? self : viewService, message)
  return state
}

/** A primary with backups stops serving, and says so in a ping. */
function* resign(
  state: Primary,
  context: StepContext,
  rules: PrimaryBackupRules,
  options: ServerOptions,
  pings: PingTarget,
): Program<ServerState, Common | Own | Answer, typeof timers[number], Event> {
  if (state.view.backups.length === 0) return state
  const waiting = yield* standBy(state, context, rules)
  // Members that decide their views never leave a single copy.
  if (pings === "all members" && state.view.backups.length === 1) return yield* ping(waiting, context, pings)
  // A further ping would bring it back as a backup, just before it stops.
  yield* setTimer("Ping", options.pingMs * options.missedPings)
  return yield* ping(waiting, context, pings, { leaves: true })
}

/** A backup that stops says so in its last ping. It still answers the primary, so no write waits for the next view. */
function* leave(
  state: ServerState,
  context: StepContext,
  pings: PingTarget,
): Program<ServerState, Common | Own | Answer, typeof timers[number], Event> {
  yield* cancelTimer("Ping")
  return yield* ping(state, context, pings, { leaves: true })
}

/** A server that pings the view service, all members, or a role around it. */
export const makeServer = (
  options: ServerOptions,
  pings: PingTarget = "the view service",
): Role.Role<ServerState, Common | Own> => {
  const rules = rulesOf(options)
  const shared = Shared.handlersOf(rules)
  return Role.make("PrimaryBackup", {
    receives: received,
    sends: sent,
    emits: Shared.emitted,
    timers,
    state: fields,
    durable: ["disk", "view", "start", "inStep", ...Shared.durable],
    lazy: Shared.lazy,
    unchecked: true,
    initial,
    *onStart(state) {
      yield* setTimer("Ping", 0)
      const disk = state.disk > 0 ? state.disk : 1 + (yield* randomInt(options.nonces))
      return yield* Shared.start<ServerState>({ ...state, disk }, rules)
    },
    on: {
      ...shared.on,
      Append: fromPrimary(Replication.append, rules),
      Heartbeat: fromPrimary(onHeartbeat, rules),
      Confirm: fromPrimary(confirm, rules),
      Part: fromPrimary(takePart, rules),
      Appended: Role.ignore,
      Ping: Role.ignore,
      Resign: (state, { leaves }, context) => leaves === true ? leave(state, context, pings) : Role.ignore(state),
      NewView: (state, { view }, context) => enter(state, view, context, rules),
      StartView: (state, message, context) => started(state, message, context, rules),
      WrongView: (state, message, context) => refused(state, message, context, rules),
    },
    onTimer: {
      ...shared.onTimer,
      // The primary is silent. Requests wait here until one is heard again.
      Election: (state, context) => standBy(state, context, rules),
      *Ping(state, context) {
        yield* setTimer("Ping", options.pingMs)
        return yield* ping(state, context, pings)
      },
    },
    modes: {
      Leader: {
        on: {
          Appended: (state, message, context) =>
            Replication.appended(state, message, ...withinView(state, context, rules)),
          Confirmed: (state, message, context) =>
            Reading.confirmed(state, message, ...withinView(state, context, rules)),
          CatchUp: (state, message, context) => Replication.answerCatchUp(state, message, context, rules),
          Resign: (state, _, context) => resign(state, context, rules, options, pings),
        },
        onTimer: {
          Heartbeat: (state, context) => Replication.broadcastHeartbeat(state, ...withinView(state, context, rules)),
        },
        *onDrained(state, context) {
          const within = withinView(state, context, rules)
          const filled = yield* Replication.fillSlots(state, ...within)
          return yield* Reading.serveReads(options.ackEarly ? yield* acknowledgeEarly(filled) : filled, ...within)
        },
      },
    },
  })
}
