/**
 * Snapshots on their way to followers. A follower that misses slots which its leader has dropped gets the leader's snapshot,
 * a few parts at a time.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { emit, reply } from "../../role/Command.ts"
import { invariant } from "../../role/invariant.ts"
import type { Situation } from "../../role/Step.ts"
import type { Action, Rules } from "./Action.ts"
import { tellOfSnapshot } from "./compacting.ts"
import { Served, SnapshotRefused } from "./events.ts"
import { follow } from "./following.ts"
import * as Image from "./Image.ts"
import { CatchUp, Part, type Received } from "./messages.ts"
import type { ReplicaOptions } from "./ReplicaOptions.ts"
import { nextPart, noteSent } from "./resending.ts"
import type { Leads, LogState } from "./state.ts"

/** The longest time that one message of a transfer may take, in shortest election timeouts. */
export const maxWait = 32

/** Says how much of a snapshot a follower has received, so that any leader can continue the transfer. */
export const received = (state: LogState): Received | null =>
  state.incoming === null ? null : { image: state.incoming.image, length: Image.arrived(state) }

/** A request for the slots from `first` on, by a node that has `received` part of a snapshot. */
type Request = Pick<CatchUp, "first" | "received">

/** The parts that answer a request, up to a multiple of `maxParts`. There the node asks for more. */
export function* serveParts(
  state: LogState,
  { first, received }: Request,
  { from }: Situation,
  { maxParts }: ReplicaOptions,
): Action<{ readonly image: Image.Image; readonly index: number; readonly parts: ReadonlyArray<string> }> {
  const { snapshot: image } = state
  const index = nextPart(state, received)
  yield* emit(Served({ node: from.node, first, received: { image, length: index }, isLast: false }))
  return { image, index, parts: Image.partsOf(state, index, index - index % maxParts + maxParts) }
}

/** Sends a follower the next parts of the snapshot. */
export function* sendParts<State extends LogState, Leading extends State & Leads>(
  state: Leading,
  request: Request,
  situation: Situation,
  rules: Rules<State>,
): Action<Leading> {
  const ballot = rules.ballotOf(state, situation)
  const { image, index, parts } = yield* serveParts(state, request, situation, rules)
  for (const [offset, part] of parts.entries()) yield* reply(Part({ ballot, image, index: index + offset, part }))
  return noteSent(state, { end: image.end, parts: index + parts.length }, situation, rules)
}

/** Notes that a follower has been sent `count` slots from `first` on. */
export function* sentSlots<Leading extends Leads>(
  state: Leading,
  { count, first }: { readonly first: Slot.Slot; readonly count: number },
  situation: Situation,
  options: ReplicaOptions,
): Action<Leading> {
  const end = Slot.advance(first, count)
  yield* emit(Served({ node: situation.from.node, first, received: null, isLast: end >= state.chosen }))
  return noteSent(state, { end, parts: null }, situation, options)
}

/** Takes a part of the leader's snapshot if it is the next one. Then it asks for more, or installs the complete snapshot. */
export function* takePart<State extends LogState>(
  state: State,
  { ballot, image, index, part }: Part,
  situation: Situation,
  rules: Rules<State>,
): Action<State> {
  if (rules.compare(ballot, state) < 0) return state
  const follower = makeReady(yield* follow(state, ballot, situation, rules), ballot, image)
  const { incoming } = follower
  if (incoming === null || !Image.equals(incoming.image, image) || Image.arrived(follower) !== index) return follower
  const checksum = Image.extend(incoming.checksum, part)
  const longer: State = { ...follower, incoming: { image, ballot, checksum }, parts: Log.append(follower.parts, part) }
  if (index + 1 === image.length) {
    return yield* checksum === image.checksum ? install(longer, image) : refuse(longer, image)
  }
  if ((index + 1) % rules.maxParts === 0) yield* reply(CatchUp({ first: longer.chosen, received: received(longer) }))
  return longer
}

/**
 * The follower, ready for parts of this snapshot if it is a later one than the incoming one, or comes from a later leader.
 * Parts of an earlier snapshot that arrive late change nothing. An incoming snapshot goes once the follower has learned all
 * that it covers.
 */
const makeReady = <State extends LogState>(state: State, ballot: Ballot.Ballot, image: Image.Image): State => {
  const { chosen, incoming } = state
  if (image.end <= chosen) return incoming !== null && incoming.image.end <= chosen ? withoutIncoming(state) : state
  const isNext = incoming === null || image.end > incoming.image.end ||
    !Image.equals(image, incoming.image) && Ballot.isGreaterThan(ballot, incoming.ballot)
  return isNext ? { ...withoutIncoming(state), incoming: { image, ballot, checksum: Image.none.checksum } } : state
}

const withoutIncoming = <State extends LogState>(state: State): State => ({
  ...state,
  incoming: null,
  parts: Log.truncateFrom(state.parts, Image.endOf(state)),
})

/**
 * The part of the log that stays above a snapshot. In an ordered log entries are worth something only behind the same last entry that
 * the snapshot covers. Elsewhere each slot stands for itself.
 */
const above = ({ log }: LogState, { end, round }: Image.Image): LogState["log"] =>
  round === undefined || Log.get(log, end - 1)?.ballot.round === round ? Log.dropBefore(log, end) : Log.empty(end)

/** Replaces all slots below the end of the snapshot, whatever the replica held there: some of it may never have been chosen. */
function* install<State extends LogState>(state: State, snapshot: Image.Image): Action<State> {
  invariant(snapshot.end > state.chosen, () => `a snapshot that ends at ${snapshot.end} would undo decided slots`)
  const installed = yield* tellOfSnapshot<State>({
    ...state,
    snapshot,
    incoming: null,
    parts: Log.dropBefore(state.parts, Image.endOf(state)),
    log: above(state, snapshot),
    chosen: snapshot.end,
  })
  yield* reply(CatchUp({ first: snapshot.end, received: null }))
  return installed
}

/** Drops a snapshot with a wrong checksum. The next heartbeat shows that slots are missing, and the transfer begins again. */
function* refuse<State extends LogState>(state: State, { end }: Image.Image): Action<State> {
  yield* emit(SnapshotRefused({ end }))
  return withoutIncoming(state)
}
