/**
 * The transfer of a snapshot to a node that lacks slots which its source has dropped, a few parts at a time, and the rule
 * by which a leader resends lost data.
 *
 * The receiver stores the parts behind those of its own snapshot, and says in each request how many it has. Followers
 * get them from their leader (catchUp.ts). Learners fetch them from any node that is ahead (reconfiguration/copying.ts).
 *
 * The sender offers the files of its checkpoint. A receiver that can use them asks for those in place of the checkpoint's parts.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import * as Address from "../../model/Address.ts"
import type { Ballot } from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import type { CheckpointFiles, ChunkReceipt, Offer } from "../../model/RowStore.ts"
import * as Slot from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import { emit } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import { maxPartLength } from "../limits.ts"
import type { Action, Reporting } from "./Action.ts"
import { Served, SnapshotRefused } from "./events.ts"
import * as Image from "./Image.ts"
import type { CatchUp, Confirmed, Received } from "./messages.ts"
import { chooses, type Counting } from "./quorums.ts"
import type { ReplicaOptions, WithFiles } from "./settings.ts"
import { reportSnapshot } from "./snapshots.ts"
import { include, type Lead, type Leads, type Stored, type Transfer } from "./state.ts"

/** Parts of a snapshot, from `index` on. Beyond the image's length, they are one chunk of files, and `index` is that length plus its position. */
export interface Parts {
  readonly image: Image.Image
  readonly index: number
  readonly parts: ReadonlyArray<string>
  /** The files that may replace the parts of the checkpoint. Absent once the receiver has asked for those parts. */
  readonly offer?: Offer
}

/** The longest time that one message of a transfer may take, in shortest election timeouts. */
export const maxWait = 32

/** The incoming snapshot, if all of it has arrived and it covers slots that the node lacks. */
export const complete = (state: Stored): Image.Image | null => {
  const { chosen, incoming } = state
  return incoming !== null && received(state) === null && incoming.image.end > chosen ? incoming.image : null
}

/** How much of an unfinished snapshot the node has, so that any source with the same one can continue. */
export const received = (state: Stored): Received | null => {
  if (state.incoming === null) return null
  const { files, image } = state.incoming
  const length = Image.arrived(state)
  if (files !== undefined) return files.next === null ? null : { image, length, position: files.next }
  return length < image.length ? { image, length } : null
}

/** How much of the incoming snapshot has arrived, from 0 to 1. */
export const shareArrived = (state: Stored, { files, image }: Image.Incoming): number =>
  files === undefined ? Image.arrived(state) / image.length : Math.min((files.next ?? Infinity) / files.offer.bytes, 1)

/** The state after a start. The disk may have dropped the files that had arrived. */
export const restarted = <State extends Stored>(state: State): State =>
  state.incoming?.files === undefined
    ? state
    : { ...state, incoming: { ...state.incoming, files: { ...state.incoming.files, next: 0 } } }

/** The first part of this node's snapshot that a receiver lacks. */
const nextPart = ({ snapshot }: Stored, received: Received | null, hasFiles = true): number => {
  if (received === null || !Image.equals(received.image, Image.sent(snapshot))) return 0
  const { image, length, position } = received
  return position === undefined || !hasFiles || snapshot.attachment === undefined ? length : image.length + position
}

/** The parts that answer a request, up to a multiple of `maxParts`. There the receiver asks for more. */
export function* serve(
  state: Stored,
  { first, received }: Pick<CatchUp, "first" | "received">,
  { from }: StepContext,
  { attachedFiles, maxMessageLength, maxParts, readAttached }: ReplicaOptions & WithFiles,
): Reporting<Parts> {
  const image = Image.sent(state.snapshot)
  const { attachment, length: own } = state.snapshot
  const index = nextPart(state, received, attachedFiles !== undefined)
  yield* emit(Served({ node: from.node, first, received: { image, length: index }, isLast: false }))
  const offer = attachment && (index < own || index >= image.length) ? attachedFiles?.offer(attachment.name) : undefined
  if (attachedFiles !== undefined && offer !== undefined && index >= image.length) {
    const maxLength = Math.min(Math.max(maxMessageLength, maxPartLength), knobs.maxChunkLength)
    return { image, index, parts: [attachedFiles.chunk(offer, index - image.length, maxLength)], offer }
  }
  const end = Math.min(index - index % maxParts + maxParts, image.length)
  const parts = index < own ? [...Image.partsOf(state, index, end)] : []
  for (let next = Math.max(index, own); attachment !== undefined && next < end; next++) {
    invariant(
      readAttached !== undefined,
      "a snapshot has a checkpoint, but the rules lack the option readAttached; pass on all options",
    )
    parts.push(readAttached(attachment.name, next - own))
  }
  return { image, index, parts, ...offer && { offer } }
}

/** Whether this is the snapshot that is arriving. */
export const expects = ({ incoming }: Stored, image: Image.Image): boolean =>
  incoming !== null && Image.equals(incoming.image, image)

/** Begins to receive a snapshot, in place of the incoming one. */
export const begin = <State extends Stored>(state: State, image: Image.Image, ballot: Ballot): State => ({
  ...state,
  incoming: { image, ballot, checksum: Image.none.checksum, arrived: 0 },
})

/**
 * Stores parts if they are the next ones of the incoming snapshot, and otherwise returns the same state. A snapshot with a wrong
 * checksum is dropped, and the next request begins again. Without `files`, it declines every offer.
 */
export function* take<State extends Stored>(
  state: State,
  { image, index, offer, parts }: Parts,
  ballot: Ballot,
  files?: CheckpointFiles,
): Reporting<State> {
  if (state.incoming === null || !expects(state, image)) return state
  const { files: before, ...incoming } = state.incoming
  if (before !== undefined && offer !== undefined && files !== undefined) {
    // This also drops the parts that left before this node had asked for the files.
    if (index - image.length !== before.next) return state
    const after = yield* progress(offer, image, files.receive(offer, image.end, before.next, parts.join("")))
    if (after?.next === before.next) return state
    return { ...state, incoming: { ...incoming, ballot, ...after && { files: after } } }
  }
  if (index !== Image.arrived(state) || before?.next === null) return state
  const { checked = image.length } = image
  const own = parts.slice(0, Math.max(0, checked - index))
  const checksum = own.reduce(Image.extend, incoming.checksum)
  if (index + own.length >= checked && checksum !== image.checksum) {
    yield* emit(SnapshotRefused({ end: image.end }))
    return { ...state, incoming: null }
  }
  const isChoice = own.length > 0 && index + own.length === checked && checked < image.length
  const chosen = isChoice && offer && files && (yield* progress(offer, image, files.receive(offer, image.end, 0, "")))
  const taken = chosen ? own : parts
  return {
    ...state,
    incoming: { image, ballot, checksum, arrived: index + taken.length, ...chosen && { files: chosen } },
    parts: Image.stage(state, index, taken.map(Text.of)),
  }
}

/** How far the files are, by the disk's receipt. If it cannot use them, the transfer goes on with the parts of the checkpoint. */
function* progress(offer: Offer, { end }: Image.Image, receipt: ChunkReceipt): Reporting<Image.Incoming["files"]> {
  if (!(receipt instanceof Error)) return { offer, next: receipt }
  yield* emit(SnapshotRefused({ end, ofFiles: receipt.message }))
}

/**
 * The part of the log that stays above a snapshot. In an ordered log entries are worth something only behind the same last entry that
 * the snapshot covers. Elsewhere each slot stands for itself.
 */
const above = ({ log }: Stored, { end, round }: Image.Image): Stored["log"] =>
  round === undefined || Log.get(log, end - 1)?.ballot.round === round ? Log.dropBefore(log, end) : Log.empty(end)

/** Replaces all slots below the end of the complete snapshot, whatever the node held there: some of it may never have been chosen. */
export function* install<State extends Stored>(state: State, image: Image.Image): Reporting<State> {
  const { checked = image.length, ...own } = image
  const name = state.incoming?.files?.offer.name
  // With the files, the node has the snapshot as its sender has it.
  const snapshot: Image.Image = name === undefined
    ? image
    : { ...own, length: checked, attachment: { name, parts: image.length - checked } }
  invariant(snapshot.end > state.chosen, () => `a snapshot that ends at ${snapshot.end} would undo decided slots`)
  return yield* reportSnapshot<State>({
    ...state,
    snapshot,
    incoming: null,
    parts: Image.ofNext(state, snapshot.length),
    log: above(state, snapshot),
    chosen: snapshot.end,
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// When a leader sends entries or parts of a snapshot again: only once it knows that they were lost.
//
// Time cannot tell lost data from data on a slow link, but order can. The leader numbers its heartbeats, and followers
// return the number. If a follower answers a heartbeat that left after the data, and still lacks the data, it was lost. On a
// link that reorders messages this may be wrong, which costs one more copy per heartbeat at most.

/** The field `beat` of a message. It is absent until the leader has sent its first numbered heartbeat. */
export const numbered = (beat: number = 0): { readonly beat?: number } => beat === 0 ? {} : { beat }

export const nextBeat = ({ beats }: Lead, { nonces }: ReplicaOptions): number => Math.min(beats + 1, nonces - 1)

/** Whether the follower asks for something that the leader has sent, and that may still arrive. */
export const isOnItsWay = (
  state: Leads,
  { beat = state.mode.beats, first, received }: Omit<CatchUp, "_tag">,
  { from }: StepContext,
): boolean => {
  const sent = state.mode.transfers.find(({ node }) => node === from.node)
  if (sent === undefined || beat >= sent.beat || first >= sent.end) return false
  return sent.parts === null || sent.end === state.snapshot.end && nextPart(state, received) < sent.parts
}

/** Notes what the leader has just sent in reply to a follower. */
export const noteSent = <Leading extends Leads>(
  state: Leading,
  sent: Pick<Transfer, "end" | "parts">,
  { from: { node } }: StepContext,
  options: ReplicaOptions,
): Leading => {
  const { mode } = state
  const beat = nextBeat(mode, options)
  // A small world has no numbers for heartbeats, so it tries every repetition.
  if (beat === mode.beats) return state
  const transfers = [...mode.transfers.filter((other) => other.node !== node), { node, beat, ...sent }]
  return { ...state, mode: { ...mode, transfers } }
}

/** Notes a member that has answered the heartbeat of the probe, or a later one. */
export const noteAnswer = <Leading extends Leads>(
  state: Leading,
  { beat = state.mode.beats }: Confirmed,
  { from, members }: StepContext,
): Leading => {
  const { probe } = state.mode
  if (probe === null || beat < probe.beat) return state
  return { ...state, mode: { ...state.mode, probe: { ...probe, by: include(members, probe.by, from.node) } } }
}

/**
 * Call this just before a heartbeat. If a quorum has answered the probe and slots below `overdue` are still in flight, they
 * were lost: `resend` runs for each member that has answered. Then the coming heartbeat is the next probe.
 */
export function* resendLost<Leading extends Leads & { readonly mode: { readonly overdue: Slot.Slot } }, Own>(
  state: Leading,
  context: StepContext,
  options: ReplicaOptions & Counting,
  resend: (to: Address.Address) => Action<void, Own>,
): Action<Leading, Own> {
  const { self } = context
  const { chosen, log, mode } = state
  const { overdue, probe, transfers } = mode
  if (probe !== null && chosen < overdue) {
    if (!chooses(probe.by, context, options)) return state
    for (const member of probe.by) {
      // A member that still catches up would drop these slots.
      const isCatchingUp = transfers.some(({ beat, node }) => node === member && beat > probe.beat)
      if (member !== self.node && !isCatchingUp) yield* resend(Address.make(member, self.role, self.instance))
    }
  }
  const end = Slot.Slot.make(Log.endIndex(log))
  const next = chosen < end ? { beat: nextBeat(mode, options), by: [self.node] } : null
  return { ...state, mode: { ...mode, overdue: end, probe: next } }
}
