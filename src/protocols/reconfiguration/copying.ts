/**
 * Copies decided slots from any node that is ahead: to a learner, and to a node that has missed the end of its view.
 *
 * The copy stays apart from the node's own log until it reaches the view of its source. Until then a member goes on voting
 * in its old view. If the only node that knows the seal dies midway, the others need that vote to decide the seal again.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Slot from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import { cancelTimer, emit, reply, setTimer } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import { fitting } from "../log/Entry.ts"
import { Served } from "../log/events.ts"
import { reportUnresolved } from "../log/proposals.ts"
import { leaderOf } from "../log/state.ts"
import * as Transfer from "../log/transfer.ts"
import { announce, sendTo } from "./gossip.ts"
import type { Setup } from "./Setup.ts"
import { type Action, type Announce, type Copy, Fetch, FetchedParts, FetchedSlots, type State } from "./state.ts"
import { enter, reportDecided } from "./succession.ts"

const isLearner = ({ current }: State, { self }: StepContext): boolean =>
  current !== null && View.find(current.learners, self.node) !== undefined

/** Another source may have another snapshot, so a node that holds part of one keeps to its source up to this backoff. */
const maxBackoffAtSource = 8

/** The slots of a copy that has none yet. */
const noSlots = (state: State): Copy["log"] => Log.empty(Transfer.complete(state)?.end ?? state.chosen)

/** Asks a node for the next piece of the copy. */
function* ask(state: State, copy: Copy, source: NodeId, context: StepContext, setup: Setup): Action {
  const { backoff, log } = copy
  const received = Transfer.received(state)
  yield* sendTo(source, Fetch({ first: Slot.Slot.make(Log.endIndex(log)), received }), context)
  yield* setTimer("Fetch", setup.electionTimeout.minMs * backoff)
  return { ...state, copy: { ...copy, source } }
}

/** A piece has arrived, so its sender is asked for the next one. */
const askOn = (state: State, copy: Copy, context: StepContext, setup: Setup): Action => {
  const backoff = copy.isSlow ? copy.backoff : Math.max(1, 0.75 * copy.backoff)
  return ask(state, { ...copy, backoff }, context.from.node, context, setup)
}

/** Drops a piece that the copy does not need. After a timeout, such a piece shows that the node asked again too early. */
const dropPiece = (state: State, copy: Copy): State =>
  copy.backoff === 1 ? state : { ...state, copy: { ...copy, isSlow: true } }

/** Copies from the sender of the message, unless the node already waits for an answer. */
export function* catchUp(state: State, context: StepContext, setup: Setup): Action {
  const copy = state.copy ?? { source: null, log: noSlots(state), backoff: 1, isSlow: false }
  return copy.source === null ? yield* ask(state, copy, context.from.node, context, setup) : state
}

/**
 * The source is silent. The copy asks it again, or goes on with the next node that is heard to be ahead. A member of the source's
 * view gets the rest from its leader.
 */
export function* timeOut(state: State, context: StepContext, setup: Setup): Action {
  if (state.copy === null) return state
  const { backoff, source } = state.copy
  const copy = { ...state.copy, source: null, backoff: Math.min(2 * backoff, Transfer.maxWait) }
  const keepsSource = source !== null && Transfer.received(state) !== null && backoff < maxBackoffAtSource
  if (keepsSource) return yield* ask(state, copy, source, context, setup)
  return isWaiting(state, context, setup) ? yield* startVoting(state, context, setup) : { ...state, copy }
}

/** Whether the node is a member that has not started its replica, because it copies. */
const isWaiting = (state: State, { self }: StepContext, setup: Setup): boolean =>
  state.mode._tag === "Standby" && state.current !== null && setup.stageOf(state).members.includes(self.node)

/** Ends the copy of such a member. */
const startVoting = (state: State, context: StepContext, setup: Setup): Action => {
  const { engine, view } = setup.stageOf(state)
  return enter({ ...state, copy: null }, view, context, setup, engine.ballotOf(state, context))
}

/** Copies from a node that is ahead, and tells one that is behind. A node that knows it was removed copies no more. */
export function* announced(state: State, told: Announce, context: StepContext, setup: Setup): Action {
  const { view } = setup.stageOf(state)
  if (told.view < view.number) return yield* announce(state, [context.from.node], context)
  const isBehind = told.view > view.number
    ? told.isListed || View.lists(view, context.self.node)
    : isLearner(state, context) && told.chosen > state.chosen
  return isBehind ? yield* catchUp(state, context, setup) : state
}

/** Sends decided slots, or parts of the snapshot if the log no longer has them. */
export function* serve(state: State, request: Fetch, context: StepContext, setup: Setup): Action {
  const { chosen, current: view, log } = state
  const { first } = request
  if (view === null || first > chosen) return state
  if (first >= Log.firstIndex(log)) {
    const entries = fitting(log, first, chosen, setup)
    // A view that has decided nothing may be in its first election, which the receiver should join from the start.
    const leadership = chosen > view.start ? { ballot: setup.stageOf(state).engine.ballotOf(state, context) } : {}
    yield* reply(FetchedSlots({ view, chosen, first, entries, ...leadership }))
    yield* emit(Served({ node: context.from.node, first, received: null, isLast: first === chosen }))
  } else {
    yield* reply(FetchedParts(yield* Transfer.serve(state, request, context, setup)))
  }
  return state
}

/** Takes the next parts of a snapshot. A different snapshot of the source starts the copy again. */
export function* takeParts(state: State, fetched: FetchedParts, context: StepContext, setup: Setup): Action {
  const { copy, incoming } = state
  const { image, index } = fetched
  if (copy === null) return state
  if (image.end <= Math.max(state.chosen, Log.endIndex(copy.log))) return dropPiece(state, copy)
  // Late answers of other nodes must not start the copy again and again. Nor may it push out the snapshot of the node's leader.
  const isOfLeader = incoming !== null && incoming.ballot.round > 0 && leaderOf(state) !== null
  const mayBegin = index === 0 && (incoming === null || copy.source === context.from.node && !isOfLeader)
  const ready = mayBegin && !Transfer.expects(state, image) ? Transfer.begin(state, image, Ballot.zero) : state
  const taken = yield* Transfer.take(ready, fetched, Ballot.zero, setup.attachedFiles)
  if (taken === state) return dropPiece(state, copy)
  return taken.incoming === null ? taken : yield* askOn(taken, { ...copy, log: noSlots(taken) }, context, setup)
}

/**
 * Takes the next slots. Once the copy reaches the view of its source, the node enters that view, and installs each piece as it
 * comes. A new node has no view to stay in, so it does that from the first piece.
 */
export function* takeSlots(state: State, fetched: FetchedSlots, context: StepContext, setup: Setup): Action {
  const { ballot = Ballot.zero, chosen, entries, first, view } = fetched
  const isStandby = state.mode._tag === "Standby"
  const isLater = view.number > setup.stageOf(state).view.number
  const isWanted = isLater || (view.number === state.current?.number && isStandby)
  if (!isWanted || state.copy === null) return state
  if (first !== Log.endIndex(state.copy.log)) return dropPiece(state, state.copy)
  // Another snapshot may have taken the place of the one before these slots.
  const isBroken = Log.firstIndex(state.copy.log) > Log.firstIndex(noSlots(state))
  const copy = { ...state.copy, log: isBroken ? noSlots(state) : Log.appendAll(state.copy.log, entries) }
  const end = Log.endIndex(copy.log)
  const isNew = state.current === null && !setup.stageOf(state).members.includes(context.self.node)
  if (end < view.start && !isNew) return yield* askOn(state, copy, context, setup)
  yield* cancelTimer("Fetch")
  yield* reportUnresolved(state)
  // A learner keeps asking while the log grows, so little is left to copy when it becomes a member.
  const goesOn = end < chosen || entries.length > 0 && View.find(view.learners, context.self.node) !== undefined
  const rest = { ...copy, log: Log.empty(end) }
  const installed: State = { ...yield* install(state, copy), copy: goesOn ? rest : null }
  const next = end < view.start
    ? installed
    : isLater
    ? yield* enter(installed, view, context, setup, ballot)
    : keepUp(installed, ballot, context, setup)
  if (goesOn) return yield* askOn(next, rest, context, setup)
  return isWaiting(next, context, setup) ? yield* startVoting(next, context, setup) : next
}

/** A node on standby notes the leadership of its source, or of its last entry. It may vote later, or be a source in turn. */
const keepUp = (state: State, ofSource: Ballot.Ballot, context: StepContext, setup: Setup): State => {
  const { engine } = setup.stageOf(state)
  const ballot = Ballot.max(ofSource, Log.last(state.log)?.ballot ?? Ballot.zero)
  const isLater = Ballot.isGreaterThan(ballot, engine.ballotOf(state, context))
  return isLater ? { ...state, ...engine.enter(state, ballot) } : state
}

/** Replaces everything from `chosen` on with the copy. */
function* install(old: State, { log }: Copy): Action {
  const snapshot = Transfer.complete(old)
  const state = snapshot === null ? old : yield* Transfer.install(old, snapshot)
  const chosen = Slot.Slot.make(Log.endIndex(log))
  const longer = Log.appendAll(Log.truncateFrom(state.log, state.chosen), Log.slice(log, state.chosen, chosen))
  invariant(Log.endIndex(longer) === chosen, `a copy up to slot ${chosen} does not continue the log at ${state.chosen}`)
  const installed: State = { ...state, incoming: null, log: longer, chosen }
  yield* reportDecided(installed, state.chosen)
  return installed
}
