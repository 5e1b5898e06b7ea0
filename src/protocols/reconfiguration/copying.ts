/**
 * Copies decided slots from any node that is ahead: to a learner, and to a node that has missed the end of its view.
 *
 * The copy stays apart from the node's own log until it has caught up with its source. Until then a member goes
 * on voting in its old view. If the only node that knows the seal dies midway, the others need that vote to decide the
 * seal again.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Slot from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import { cancelTimer, emit, reply, setTimer } from "../../role/Command.ts"
import { invariant } from "../../role/invariant.ts"
import type { Situation } from "../../role/Step.ts"
import { tellOfSnapshot } from "../log/compacting.ts"
import { fitting } from "../log/Entry.ts"
import { Served, SnapshotRefused } from "../log/events.ts"
import * as Image from "../log/Image.ts"
import { reportUnresolved } from "../log/proposals.ts"
import { maxWait, serveParts } from "../log/transfer.ts"
import { announce, sendTo } from "./gossip.ts"
import { type Announce, Fetch, FetchedParts, FetchedSlots } from "./messages.ts"
import type { Setup } from "./Setup.ts"
import type { Action, CopiedSnapshot, Copy, State } from "./state.ts"
import { enter, tell } from "./succession.ts"

const isLearner = ({ current }: State, { self }: Situation): boolean =>
  current !== null && View.find(current.learners, self.node) !== undefined

const isComplete = ({ image, parts }: CopiedSnapshot): boolean => Log.length(parts) === image.length

/** Another source may have another snapshot, so a node that holds part of one keeps to its source up to this backoff. */
const loyalBackoff = 8

const nothingAfter = ({ chosen }: State): Copy => ({
  source: null,
  snapshot: null,
  log: Log.empty(chosen),
  backoff: 1,
  isSlow: false,
})

/** Asks a node for the next piece of the copy. */
function* ask(state: State, copy: Copy, source: NodeId, situation: Situation, setup: Setup): Action {
  const { backoff, log, snapshot } = copy
  const received = snapshot && { image: snapshot.image, length: Log.length(snapshot.parts) }
  yield* sendTo(source, Fetch({ first: Slot.Slot.make(Log.endIndex(log)), received }), situation)
  yield* setTimer("Fetch", setup.electionTimeout.minMs * backoff)
  return { ...state, copy: { ...copy, source } }
}

/** A piece has arrived, so its sender is asked for the next one. */
const askOn = (state: State, copy: Copy, situation: Situation, setup: Setup): Action => {
  const backoff = copy.isSlow ? copy.backoff : Math.max(1, 0.75 * copy.backoff)
  return ask(state, { ...copy, backoff }, situation.from.node, situation, setup)
}

/** Drops a piece that the copy does not need. After a timeout, such a piece shows that the node asked again too early. */
const dropPiece = (state: State, copy: Copy): State =>
  copy.backoff === 1 ? state : { ...state, copy: { ...copy, isSlow: true } }

/** Copies from the sender of the message, unless the node already waits for an answer. */
export function* catchUp(state: State, situation: Situation, setup: Setup): Action {
  const copy = state.copy ?? nothingAfter(state)
  return copy.source === null ? yield* ask(state, copy, situation.from.node, situation, setup) : state
}

/** The source is silent. The copy asks it again, or goes on with the next node that is heard to be ahead. */
export function* timeOut(state: State, situation: Situation, setup: Setup): Action {
  if (state.copy === null) return state
  const { backoff, snapshot, source } = state.copy
  const copy = { ...state.copy, source: null, backoff: Math.min(2 * backoff, maxWait) }
  const isLoyal = source !== null && snapshot !== null && !isComplete(snapshot) && backoff < loyalBackoff
  return isLoyal ? yield* ask(state, copy, source, situation, setup) : { ...state, copy }
}

/** Copies from a node that is ahead, and tells one that is behind. A node that knows it was removed copies no more. */
export function* announced(state: State, told: Announce, situation: Situation, setup: Setup): Action {
  const { view } = setup.stageOf(state)
  if (told.view < view.number) return yield* announce(state, [situation.from.node], situation)
  const isBehind = told.view > view.number
    ? told.isListed || View.lists(view, situation.self.node)
    : isLearner(state, situation) && told.chosen > state.chosen
  return isBehind ? yield* catchUp(state, situation, setup) : state
}

/** Sends decided slots, or parts of the snapshot if the log no longer has them. */
export function* serve(state: State, request: Fetch, situation: Situation, setup: Setup): Action {
  const { chosen, current: view, log } = state
  const { first } = request
  if (view === null || first > chosen) return state
  if (first >= Log.firstIndex(log)) {
    const entries = fitting(log, first, chosen, setup)
    // A view that has decided nothing may be in its first election, which the receiver should join from the start.
    const leadership = chosen > view.start ? { ballot: setup.stageOf(state).engine.ballotOf(state, situation) } : {}
    yield* reply(FetchedSlots({ view, chosen, first, entries, ...leadership }))
    yield* emit(Served({ node: situation.from.node, first, received: null, isLast: first === chosen }))
  } else {
    yield* reply(FetchedParts(yield* serveParts(state, request, situation, setup)))
  }
  return state
}

/** Takes the next parts of a snapshot. A different snapshot starts the copy again. */
export function* takeParts(state: State, fetched: FetchedParts, situation: Situation, setup: Setup): Action {
  const { copy } = state
  const { image, index, parts } = fetched
  if (copy === null) return state
  if (image.end <= Log.endIndex(copy.log)) return dropPiece(state, copy)
  const held = copy.snapshot !== null && Image.equals(copy.snapshot.image, image)
    ? copy.snapshot
    : { image, parts: Log.empty<string>(), checksum: Image.none.checksum }
  // Late answers of other nodes must not start the copy again and again.
  const isLate = held !== copy.snapshot && copy.snapshot !== null && copy.source !== situation.from.node
  if (isLate || index !== Log.length(held.parts)) return dropPiece(state, copy)
  const checksum = parts.reduce(Image.extend, held.checksum)
  const snapshot = { image, parts: Log.appendAll(held.parts, parts), checksum }
  if (isComplete(snapshot) && checksum !== image.checksum) {
    yield* emit(SnapshotRefused({ end: image.end }))
    return { ...state, copy: null }
  }
  const log = Log.empty(isComplete(snapshot) ? image.end : state.chosen)
  return yield* askOn(writeAhead(state, snapshot), { ...copy, snapshot, log }, situation, setup)
}

/**
 * Stores the copied parts behind the node's own snapshot, so that installing them needs no long sync. A running replica
 * keeps its leader's parts in that place, so only a node on standby does this.
 */
const writeAhead = (state: State, { parts }: CopiedSnapshot): State =>
  state.mode._tag !== "Standby"
    ? state
    : { ...state, incoming: null, parts: Log.appendAll(Log.truncateFrom(state.parts, Image.endOf(state)), parts) }

/** Takes the next slots. Once the copy has caught up with its source, the node installs it and enters the source's view. */
export function* takeSlots(state: State, fetched: FetchedSlots, situation: Situation, setup: Setup): Action {
  const { ballot = Ballot.zero, chosen, entries, first, view } = fetched
  const isLater = view.number > setup.stageOf(state).view.number
  const isWanted = isLater || (view.number === state.current?.number && isLearner(state, situation))
  if (!isWanted || state.copy === null) return state
  if (first !== Log.endIndex(state.copy.log)) return dropPiece(state, state.copy)
  const copy = { ...state.copy, log: Log.appendAll(state.copy.log, entries) }
  if (Log.endIndex(copy.log) < chosen) return yield* askOn(state, copy, situation, setup)
  yield* cancelTimer("Fetch")
  yield* reportUnresolved(state)
  const installed = yield* install(state, copy)
  const next = isLater
    ? yield* enter(installed, view, situation, setup, ballot)
    : keepUp(installed, ballot, situation, setup)
  // A learner keeps asking while the log grows, so little is left to copy when it becomes a member.
  if (!isLearner(next, situation) || entries.length === 0) return next
  return yield* askOn(next, { ...copy, snapshot: null, log: Log.empty(next.chosen) }, situation, setup)
}

/** A learner notes the leadership of its source, since a member may copy from it in turn. */
const keepUp = (state: State, ballot: Ballot.Ballot, situation: Situation, setup: Setup): State => {
  const { engine } = setup.stageOf(state)
  const isLater = Ballot.isGreaterThan(ballot, engine.ballotOf(state, situation))
  return isLater ? { ...state, ...engine.enter(state, ballot) } : state
}

/** Replaces everything from `chosen` on with the copy. */
function* install(old: State, { log, snapshot }: Copy): Action {
  const isAhead = snapshot !== null && isComplete(snapshot) && snapshot.image.end > old.chosen
  const state = isAhead ? yield* tellOfSnapshot(withSnapshot(old, snapshot)) : old
  const chosen = Slot.Slot.make(Log.endIndex(log))
  const longer = Log.appendAll(Log.truncateFrom(state.log, state.chosen), Log.slice(log, state.chosen, chosen))
  invariant(Log.endIndex(longer) === chosen, `a copy up to slot ${chosen} does not continue the log at ${state.chosen}`)
  const installed: State = { ...state, log: longer, chosen, copy: null }
  yield* tell(installed, state.chosen)
  return installed
}

const withSnapshot = (state: State, { image, parts }: CopiedSnapshot): State => ({
  ...state,
  snapshot: image,
  incoming: null,
  parts: Log.fromIterable(parts, Image.endOf(state)),
  log: Log.empty(image.end),
  chosen: image.end,
})
