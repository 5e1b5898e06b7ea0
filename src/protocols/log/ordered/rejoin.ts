/**
 * How a member of an ordered log gets its vote back after it has lost its disk, and how the first members of a cluster get
 * theirs.
 *
 * The member cannot know what it has voted for and which entries it has held. So it asks every other member, and waits for
 * all answers. Whoever won with its vote is among them, and so is the latest round in which it can have voted. Every entry
 * that was chosen with its copy has another copy, and the most up-to-date of the other logs holds all of them. So the member
 * follows the leader without a say, until its own log is as up-to-date as that one was. If some others have empty disks
 * too, it votes only if nobody has voted yet: then the members found the cluster together.
 *
 * In a cluster of two, the member helps its peer to lead meanwhile (`isPair`).
 *
 * @module
 */
import { type Effect, Schema } from "effect"
import { NodeId } from "../../../model/NodeId.ts"
import * as Slot from "../../../model/Slot.ts"
import { broadcastToPeers, cancelTimer, emit, randomInt, reply, setTimer } from "../../../role/Command.ts"
import * as Message from "../../../role/Message.ts"
import { ignore } from "../../../role/Role.ts"
import type { Program, Step, StepContext } from "../../../role/Step.ts"
import type { Answer, Common, Event } from "../Action.ts"
import { askAgainAfter } from "../Engine.ts"
import { Leaderless, VoteLost, VoteRegained } from "../events.ts"
import { start as startLog } from "../handlers.ts"
import { onHeartbeat } from "../heartbeat.ts"
import { CatchUp, type Confirm, type Handover, type PreVote, type Suspect } from "../messages.ts"
import * as PreVoting from "../prevote.ts"
import { isPair } from "../quorums.ts"
import { confirm } from "../reading.ts"
import type { ReplicaOptions } from "../settings.ts"
import { Follower, followsAny, hasAllOthers, include, type PreCandidate } from "../state.ts"
import { numbered } from "../transfer.ts"
import { addOwnEntry } from "./replication.ts"
import {
  type Append,
  emptyExtent,
  Extent,
  extentOf,
  isAtLeast,
  type Leader,
  type OrderedRules,
  type OrderedState,
} from "./state.ts"

/** A member without a vote asks what it may have voted for, and how up-to-date the other logs are. */
export const Rejoin = Message.make("Rejoin", {
  /** Belongs to this life of the replica only. */
  nonce: Schema.Int,
  /** The most up-to-date log among the answers so far, if the sender's log is behind it. */
  needs: Schema.optionalKey(Extent),
})
export type Rejoin = typeof Rejoin.Type

/** The sender's disk is whole. */
export const Rejoined = Message.make("Rejoined", {
  nonce: Schema.Int,
  /** The latest round in which the sender takes part. */
  latest: Schema.Natural,
  /** How up-to-date its log is. */
  extent: Extent,
})
export type Rejoined = typeof Rejoined.Type

/** The sender's disk is empty too. It is a first member of a new cluster, and has never voted. */
export const Blank = Message.make("Blank", { nonce: Schema.Int })
export type Blank = typeof Blank.Type

/** The messages of members that rejoin. */
export type Rejoins = Rejoin | Rejoined | Blank

/** The kinds of these messages. */
export const received = [Rejoin, Rejoined, Blank] as const

/** The replica has no vote yet. It follows the leader, and asks all others what it may have forgotten. */
export const Rejoining = Message.make("Rejoining", {
  leader: Schema.NullOr(NodeId),
  /** Tells answers to this life of the replica from answers to earlier ones. */
  nonce: Schema.Int,
  /** The members that have answered, in the order of the members. */
  answered: Schema.Array(NodeId),
  /** The members whose disks are empty too, in the order of the members. */
  blank: Schema.Array(NodeId),
  /** The latest round in which one of `answered` takes part. */
  latest: Schema.Natural,
  /** The most up-to-date of their logs, when each answered first. */
  extent: Extent,
})
export type Rejoining = typeof Rejoining.Type

/** A replica that can lose its disk. */
export interface Replaceable extends OrderedState {
  /** False while the replica may have forgotten votes or entries. Durable. */
  readonly whole: boolean
}

/** The rules of a protocol whose members can lose a disk. */
export interface RejoinRules<State extends Replaceable, Own = unknown> extends OrderedRules<State, Own> {
  readonly become: (
    state: State,
    mode: Follower | PreCandidate | Leader | Rejoining,
  ) => Effect.Effect<State, never, Step>
  /** The state of a replica that may have voted in its present round already. */
  readonly spendVote: (state: State, context: StepContext) => State
}

type Action<State, Own> = Program<
  State,
  Common | Answer | Rejoins | Own,
  "Election" | "Heartbeat" | "Lease" | "Rejoin",
  Event
>

type InRejoining<State> = State & { readonly mode: Rejoining }

const isRejoining = (mode: Message.Any): mode is Rejoining => mode._tag === "Rejoining"
const isLeader = (mode: Message.Any): mode is Leader => mode._tag === "Leader"
const isFollower = (mode: Message.Any): mode is Follower => mode._tag === "Follower"

/** The mode that follows when the replica would switch to `next`: without a vote it follows a leader, but keeps rejoining. */
export const nextMode = <Mode extends Message.Any>({ mode, whole }: Replaceable, next: Mode): Mode | Rejoining =>
  !whole && isRejoining(mode) && isFollower(next) ? Rejoining({ ...mode, leader: next.leader }) : next

/** Call this first after every start: a replica with a vote waits for a leader, and one without it begins to rejoin. */
export function* start<State extends Replaceable, Own>(
  state: State,
  context: StepContext,
  rules: RejoinRules<State, Own>,
): Action<State, Own> {
  const isEmpty = rules.ballotOf(state, context).round === 0 && !state.hasRejoined
  const votes = state.whole && !(isEmpty && (rules.rejoin || rules.founds))
  if (!votes) yield* emit(VoteLost({}))
  const started = yield* startLog(state, rules)
  if (votes) return started
  const nonce = yield* randomInt(rules.nonces)
  const mode = Rejoining({ leader: null, nonce, answered: [], blank: [], latest: 0, extent: emptyExtent })
  return yield* broadcastRejoin({ ...yield* rules.become({ ...started, whole: false }, mode), mode }, context, rules)
}

function* broadcastRejoin<State extends Replaceable>(
  state: InRejoining<State>,
  { self }: StepContext,
  options: ReplicaOptions,
): Action<State, never> {
  yield* setTimer("Rejoin", askAgainAfter(options))
  const { extent, nonce } = state.mode
  yield* broadcastToPeers(self.role, Rejoin(isAtLeast(extentOf(state), extent) ? { nonce } : { nonce, needs: extent }))
  return state
}

/**
 * Reports the round and the log. Another member's log may end with entries that the leader lacks, and that will never be
 * chosen. Then only an entry of the leader's own round makes the asker's log as up-to-date, and no client may come to write one.
 */
function* onRejoin<State extends Replaceable, Own>(
  state: State,
  { needs = emptyExtent, nonce }: Rejoin,
  context: StepContext,
  rules: RejoinRules<State, Own>,
): Action<State, Own | Append> {
  const { mode } = state
  const extent = extentOf(state)
  yield* reply(Rejoined({ nonce, latest: rules.ballotOf(state, context).round, extent }))
  return isLeader(mode) && !isAtLeast(extent, needs)
    ? yield* addOwnEntry<State, Own>({ ...state, mode }, context, rules)
    : state
}

/** Says that this disk is empty too, unless the replica has lost it or has heard of a leader since. */
function* answerBlank<State extends Replaceable, Own>(
  state: State,
  { nonce }: Rejoin,
  context: StepContext,
  rules: RejoinRules<State, Own>,
): Action<State, Own> {
  if (rules.founds && rules.ballotOf(state, context).round === 0) yield* reply(Blank({ nonce }))
  return state
}

/** Notes the first answer of each member. While clients write, later ones would name logs that this one never reaches. */
function* onAnswer<State extends Replaceable, Own>(
  state: InRejoining<State>,
  message: Rejoined | Blank,
  context: StepContext,
  rules: RejoinRules<State, Own>,
): Action<State, Own> {
  const { mode } = state
  const { from: { node }, members } = context
  if (message.nonce !== mode.nonce) return state
  if (mode.answered.includes(node)) return yield* voteIfWhole(state, context, rules)
  if (message._tag === "Blank") {
    if (!rules.founds) return state
    const noted = Rejoining({ ...mode, blank: include(members, mode.blank, node) })
    return yield* voteIfWhole({ ...state, mode: noted }, context, rules)
  }
  const { extent, latest } = message
  const noted = Rejoining({
    ...mode,
    answered: include(members, mode.answered, node),
    blank: mode.blank.filter((other) => other !== node),
    latest: Math.max(mode.latest, latest),
    extent: isAtLeast(mode.extent, extent) ? mode.extent : extent,
  })
  return yield* voteIfWhole({ ...state, mode: noted }, context, rules)
}

/** Regains the vote once all others have answered, and the log is as up-to-date as theirs. */
function* voteIfWhole<State extends Replaceable, Own>(
  state: InRejoining<State>,
  context: StepContext,
  rules: RejoinRules<State, Own>,
): Action<State, Own> {
  const { mode } = state
  const { self } = context
  const { round } = rules.ballotOf(state, context)
  if (!hasAllOthers([...mode.answered, ...mode.blank], context)) return state
  // Some disks are empty although members have voted. The lost disks may have held the only copies.
  if (mode.blank.length > 0 && (round > 0 || mode.latest > 0)) return state
  if (!isAtLeast(extentOf(state), mode.extent)) return state
  yield* emit(VoteRegained({}))
  yield* cancelTimer("Rejoin")
  yield* setTimer("Election", rules.electionTimeout)
  const isLater = mode.latest > round
  const entered: State = isLater ? rules.enter(state, { round: mode.latest, node: self.node }) : state
  if (isLater && mode.leader !== null) yield* emit(Leaderless({}))
  const whole: State = { ...rules.spendVote(entered, context), whole: true, hasRejoined: true }
  return yield* rules.become(whole, Follower({ leader: isLater ? null : mode.leader }))
}

/**
 * Hears a heartbeat. The replica must not confirm the leader, since it may have voted for a later one, except in a pair. It
 * also asks for entries that are not chosen yet: they may wait for its vote.
 */
function* onConfirm<State extends Replaceable, Own>(
  state: State,
  message: Confirm,
  context: StepContext,
  rules: RejoinRules<State, Own>,
): Action<State, Own> {
  const follower = yield* (isPair(context, rules) ? confirm : onHeartbeat)(state, message, context, rules)
  const { chosen, matched, mode } = follower
  if (!isRejoining(mode) || rules.compare(message.ballot, follower) !== 0) return follower
  if (chosen >= message.chosen && !isAtLeast(extentOf(follower), mode.extent)) {
    const first = Slot.Slot.make(Math.max(chosen, matched))
    yield* reply(CatchUp({ first, received: null, ...numbered(message.beat) }))
  }
  return yield* voteIfWhole({ ...follower, mode }, context, rules)
}

/** The leader is gone. The replica cannot stand in its place. */
function* forgetLeader<State extends Replaceable>(state: InRejoining<State>): Action<State, never> {
  if (state.mode.leader === null) return state
  yield* emit(Leaderless({}))
  return { ...state, mode: { ...state.mode, leader: null } }
}

type Handler<In, M, State, Own> = (state: In, message: M, context: StepContext) => Action<State, Own>

/** The handlers, to be spread among those of a role. */
export interface Handlers<State extends Replaceable, Own> {
  readonly on: {
    readonly Rejoin: Handler<State, Rejoin, State, Own | Append>
    readonly Rejoined: Handler<State, Rejoined, State, Own>
    readonly Blank: Handler<State, Blank, State, Own>
  }
  /** For the mode `Rejoining`. The protocol adds that it ignores requests for votes, unless `isPair`. */
  readonly onOfRejoining: {
    readonly Suspect: Handler<InRejoining<State>, Suspect, State, Own>
    readonly Handover: Handler<InRejoining<State>, Handover, State, Own>
    readonly PreVote: Handler<State, PreVote, State, Own>
    readonly Confirm: Handler<State, Confirm, State, Own>
    readonly Rejoin: Handler<State, Rejoin, State, Own>
    readonly Rejoined: Handler<InRejoining<State>, Rejoined, State, Own>
    readonly Blank: Handler<InRejoining<State>, Blank, State, Own>
  }
  readonly onTimerOfRejoining: {
    readonly Election: (state: InRejoining<State>) => Action<State, Own>
    readonly Rejoin: (state: InRejoining<State>, context: StepContext) => Action<State, Own>
  }
}

/** The shared handlers of a protocol with these rules. */
export const handlersOf = <State extends Replaceable, Own>(rules: RejoinRules<State, Own>): Handlers<State, Own> => ({
  on: {
    Rejoin: (state, message, context) => onRejoin(state, message, context, rules),
    Rejoined: ignore,
    Blank: ignore,
  },
  onOfRejoining: {
    Suspect: (state, { nodes }) => followsAny(state, nodes) ? forgetLeader(state) : ignore<State>(state),
    Handover: (state, { ballot }) => followsAny(state, [ballot.node]) ? forgetLeader(state) : ignore<State>(state),
    PreVote: (state, message, context) =>
      isPair(context, rules) ? PreVoting.onPreVote(state, message, rules) : ignore(state),
    Confirm: (state, message, context) => onConfirm(state, message, context, rules),
    Rejoin: (state, message, context) => answerBlank(state, message, context, rules),
    Rejoined: (state, message, context) => onAnswer(state, message, context, rules),
    Blank: (state, message, context) => onAnswer(state, message, context, rules),
  },
  onTimerOfRejoining: {
    Election: (state) => forgetLeader(state),
    Rejoin: (state, context) => broadcastRejoin(state, context, rules),
  },
})
