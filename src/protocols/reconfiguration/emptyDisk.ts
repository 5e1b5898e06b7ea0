/**
 * Holds back a replica that would vote on an empty disk, if its protocol has no rules of its own for that.
 *
 * A founder waits until it has met all others. A deployed node records the disk of each peer that it meets, and from then
 * on refuses a peer that claims to be new. A member that has lost its disk waits for the next view, in which nobody has voted.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { become, emit, reply, setTimer } from "../../role/Command.ts"
import type { Situation } from "../../role/Step.ts"
import { votesAtOnce } from "../log/emptyDisk.ts"
import { VoteLost, VoteRegained } from "../log/events.ts"
import { takesNoneBack } from "./claims.ts"
import { announce, sendTo } from "./gossip.ts"
import { Greeting, Sidelined } from "./messages.ts"
import type { Setup } from "./Setup.ts"
import { type Action, Standby, type State } from "./state.ts"

/** Whether the protocol of the view gives a member its vote back after a lost disk. */
const recovers = (state: State, { self }: Situation, setup: Setup): boolean => {
  const { members, options, protocol } = setup.stageOf(state)
  if (takesNoneBack(protocol, members.length)) return false
  return !votesAtOnce(protocol.engineOf({ ...options, founds: false, rejoin: true }), members, self.node)
}

/** The action that holds a member back; `undefined` if its replica may start. */
export const holdBack = (state: State, situation: Situation, setup: Setup): Action | undefined => {
  const { engine, members, view } = setup.stageOf(state)
  const { node } = situation.self
  const isEmpty = view.number === 1 && !state.hasRejoined && engine.ballotOf(state, situation).round === 0
  const isLost = view.number === 1 ? isEmpty && (setup.rejoin || state.disk !== 0) : !state.whole
  if (isLost) return recovers(state, situation, setup) ? undefined : sideline(state)
  const others = members.filter((member) => member !== node)
  const waits = isEmpty && setup.founds && others.length > 0 && votesAtOnce(engine, members, node)
  return waits ? awaitFounders(state, others, situation, setup) : undefined
}

function* sideline(state: State): Action {
  yield* emit(Sidelined({}))
  return yield* become({ ...state, whole: false }, Standby({}))
}

function* awaitFounders(state: State, unmet: ReadonlyArray<NodeId>, situation: Situation, setup: Setup): Action {
  yield* emit(VoteLost({}))
  return yield* greet(yield* become({ ...state, whole: false }, Standby({ unmet })), situation, setup)
}

const isStandby = (mode: State["mode"]): mode is Standby => mode._tag === "Standby"

/** The founders that this node still waits for. */
export const unmetBy = ({ mode }: State): ReadonlyArray<NodeId> => isStandby(mode) && mode.unmet || []

/** Greets them, and does so again after a heartbeat. */
export function* greet(state: State, situation: Situation, setup: Setup): Action {
  yield* setTimer("Gossip", setup.heartbeatMs)
  for (const node of unmetBy(state)) yield* sendTo(node, Greeting({ isAnswer: false }), situation)
  return state
}

/** Meets a founder. After the last one, it calls `start`, unless the node has heard of a later view. */
export function* meet(
  state: State,
  { isAnswer }: Greeting,
  situation: Situation,
  start: (state: State) => Action,
): Action {
  const { node } = situation.from
  if (state.current !== null) return yield* announce(state, [node], situation)
  if (!isAnswer) yield* reply(Greeting({ isAnswer: true }))
  if (!unmetBy(state).includes(node) || state.copy !== null) return state
  const unmet = unmetBy(state).filter((other) => other !== node)
  if (unmet.length > 0) return { ...state, mode: Standby({ unmet }) }
  yield* emit(VoteRegained({}))
  return yield* start({ ...state, whole: true, hasRejoined: true })
}
