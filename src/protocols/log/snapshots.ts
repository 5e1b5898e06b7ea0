/**
 * Snapshots in place of the first slots of the log.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import * as Log from "../../model/Log.ts"
import type { Attachment } from "../../model/RowStore.ts"
import * as Slot from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import { emit } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import type { Reporting } from "./Action.ts"
import * as Checksum from "./Checksum.ts"
import { entryAt } from "./Entry.ts"
import { Decided, Snapshotted } from "./events.ts"
import * as Image from "./Image.ts"
import { Compact } from "./messages.ts"
import type { ReplicaOptions } from "./settings.ts"
import type { Stored } from "./state.ts"

/** Reports the snapshot, and where the log begins. */
export function* reportSnapshot<State extends Stored>(state: State): Reporting<State> {
  const first = Slot.Slot.make(Log.firstIndex(state.log))
  const { attachment, end } = state.snapshot
  yield* emit(Snapshotted({ first, end, parts: Image.partsOf(state), ...attachment && { attachment } }))
  return state
}

/** Reports the snapshot and then every slot that is known to be decided, as a replica does when it starts. */
export function* reportLog<State extends Stored>(state: State): Reporting<State> {
  yield* reportSnapshot(state)
  // After a crash `chosen` may be older than the snapshot.
  const chosen = state.chosen < state.snapshot.end ? state.snapshot.end : state.chosen
  let slot = Slot.Slot.make(Log.firstIndex(state.log))
  invariant(
    slot <= chosen && chosen <= Log.endIndex(state.log),
    () => `the slots below ${chosen} are decided, but the log begins at ${slot} and ends at ${Log.endIndex(state.log)}`,
  )
  for (const { commands } of Log.slice(state.log, slot, chosen)) {
    yield* emit(Decided({ slot, commands }))
    slot = Slot.advance(slot)
  }
  return chosen === state.chosen ? state : { ...state, chosen }
}

/** A checkpoint takes long to send. So each of its parts lets the log keep a little more, up to this many parts. */
const [lengthPerAttached, slotsPerAttached, maxAttached] = [16_384, 16, 1024]

/**
 * The slot at which the log begins after the snapshot: `keep` slots before `end`, or fewer if those are longer together than
 * one message and than the snapshot that could be sent instead.
 */
const firstKept = (
  log: Stored["log"],
  { attachment, end, parts }: Compact,
  { keep, maxMessageLength }: ReplicaOptions,
): number => {
  const attached = attachment === undefined ? 0 : Math.min(attachment.parts, maxAttached)
  const maxLength = Math.max(
    maxMessageLength,
    attached * lengthPerAttached,
    parts.reduce((sum, { length }) => sum + 1 + length, 0),
  )
  const lowest = Math.max(Log.firstIndex(log), end - keep - (attached > 8 ? attached * slotsPerAttached : 0))
  let length = 0
  for (let slot: number = end; slot > lowest; slot--) {
    length += JsonLength.ofAll(entryAt(log, slot - 1).commands)
    if (length > maxLength) return slot
    if (length > knobs.measuredLength) return Math.max(lowest, end - Math.floor((end - slot + 1) * maxLength / length))
  }
  return lowest
}

/** Whether parts of a snapshot that the replica needs are arriving. */
const isReceiving = ({ chosen, incoming }: Stored): boolean => incoming !== null && incoming.image.end > chosen

/** Keeps a snapshot that the service of this node has made, and drops the slots below it except for the last few. */
export function* compact<State extends Stored>(
  state: State,
  message: Compact,
  { from, self }: StepContext,
  rules: ReplicaOptions & { readonly isOrdered?: boolean },
): Reporting<State> {
  const { attachment, checksum, dropsAll = false, end, parts, upTo } = message
  // After a crash the replica may know fewer decided slots than its service, which will ask again.
  if (from.node !== self.node || end > state.chosen || end <= state.snapshot.end) return state
  // A long snapshot and the incoming one would push each other out, again and again.
  if (parts.length >= knobs.partsPerSync && isReceiving(state)) return state
  const both = Image.stage(state, 0, parts.slice(0, upTo))
  if (upTo !== undefined) return { ...state, incoming: null, parts: both }
  const image = checksum === undefined ? Image.of(end, Text.lazily(parts)) : { end, length: parts.length, checksum }
  const last = entryAt(state.log, end - 1)
  return yield* reportSnapshot<State>({
    ...state,
    snapshot: { ...image, ...attachment && { attachment }, ...rules.isOrdered ? { round: last.ballot.round } : {} },
    incoming: null,
    parts: Image.ofNext({ ...state, parts: both }, parts.length),
    log: Log.dropBefore(state.log, dropsAll ? end : firstKept(state.log, message, rules)),
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// Snapshots on their way from the service of a node to its replica, a few parts at a time.

const isInMemory = (part: Text.Text): boolean => typeof part !== "string" && !part.isOnDisk

/** A snapshot whose parts go to the disk as they are added. */
export class Draft {
  readonly end: Slot.Slot
  private readonly send: (message: Compact) => void
  /** An empty part keeps the place of the first one, which comes last. */
  private readonly texts: Array<Text.Text> = [""]
  private attachment: Attachment | undefined
  private ofRest = Checksum.none

  constructor(end: Slot.Slot, send: (message: Compact) => void) {
    this.end = end
    this.send = send
  }

  /** The parts so far. */
  get parts(): ReadonlyArray<Text.Text> {
    return [...this.texts]
  }

  /** Adds a part after the first. Returns whether the replica was given parts to write. */
  add(part: string): boolean {
    this.ofRest = Checksum.join(this.ofRest, Checksum.of(part))
    const upTo = this.texts.push(Text.of(part))
    if (upTo % knobs.partsPerSync !== 0) return false
    this.send(Compact({ end: this.end, parts: this.parts, upTo }))
    return true
  }

  /** Sets the first part. */
  begin(part: string, attachment?: Attachment): void {
    this.attachment = attachment
    this.texts[0] = Text.of(part)
  }

  /** The messages that repeat parts which have not reached the disk. The replica may have crashed, or needed their place. */
  *repeats(): Generator<Compact> {
    const { end, parts } = this
    for (let upTo = knobs.partsPerSync; upTo < parts.length; upTo += knobs.partsPerSync) {
      if (parts.slice(upTo - knobs.partsPerSync, upTo).some(isInMemory)) yield Compact({ end, parts, upTo })
    }
  }

  /** The message with which the snapshot takes the old one's place. */
  get whole(): Compact {
    const { end, parts } = this
    const [first = ""] = parts
    const checksum = Checksum.join(Checksum.of(Text.read(first)), this.ofRest).crc
    return Compact({ end, parts, checksum, ...this.attachment && { attachment: this.attachment } })
  }
}
