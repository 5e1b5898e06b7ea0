/**
 * Snapshots on their way to followers. A follower that misses slots which its leader has dropped gets the leader's snapshot,
 * a few parts at a time.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import { emit, reply } from "../../role/Command.ts"
import { invariant } from "../../role/invariant.ts"
import type { Situation } from "../../role/Step.ts"
import type { Action, Rules } from "./Action.ts"
import { tellOfSnapshot } from "./compacting.ts"
import { SnapshotRefused } from "./events.ts"
import { follow } from "./following.ts"
import * as Image from "./Image.ts"
import { CatchUp, Part, type Received } from "./messages.ts"
import { nextPart, noteSent } from "./resending.ts"
import type { Leads, LogState } from "./state.ts"

/** Says how much of a snapshot a follower has received, so that any leader can continue the transfer. */
export const received = (state: LogState): Received | null =>
  state.incoming === null ? null : { image: state.incoming.image, length: Image.arrived(state) }

/** Sends the next parts of the snapshot, up to a multiple of `maxParts`. There the follower asks for more. */
export function* sendParts<State extends LogState, Leading extends State & Leads>(
  state: Leading,
  received: Received | null,
  situation: Situation,
  rules: Rules<State>,
): Action<Leading> {
  const { snapshot: image } = state
  const ballot = rules.ballotOf(state, situation)
  const from = nextPart(state, received)
  const to = from - from % rules.maxParts + rules.maxParts
  for (const [offset, part] of Image.partsOf(state, from, to).entries()) {
    yield* reply(Part({ ballot, image, index: from + offset, part }))
  }
  return noteSent(state, { end: image.end, parts: to }, situation, rules)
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
