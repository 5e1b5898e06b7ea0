/**
 * The file of a backup, and how to write it. It is UTF-8 text with one JSON value per line:
 *
 * 1. the header, which says how many lines of each kind follow;
 * 2. the parts of the snapshot, each a string;
 * 3. the slots after the snapshot, each an array of commands;
 * 4. the SHA-256 of all bytes before that last line.
 *
 * It holds only what was decided, and neither ballots nor members. So any protocol can continue from it, on any nodes.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { Effect, Option, Schema, Stream } from "effect"
import { rest } from "../../internal/time/rest.ts"
import { Identity } from "../../model/Identity.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Attachment } from "../../model/RowStore.ts"
import { Slot } from "../../model/Slot.ts"
import type { Decided } from "../../protocols/log/Engine.ts"
import type { NodeFailed, NotConfirmed, ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Takes hold of everything that a running log has decided.

/** How many slots to collect between two rests. */
const slotsAtOnce = 8192

const noSnapshot: Decided["snapshot"] = { end: Slot.make(0), parts: [] }

/** Keeps a checkpoint for as long as a backup may need it, and returns a way to read its parts. */
export type Hold = (attachment: Attachment) => (index: number) => string

/** What a backup is made of. */
interface Captured extends Decided {
  /** The parts of the snapshot's checkpoint. */
  readonly attached?: { readonly parts: number; readonly read: (index: number) => string }
}

const held = (log: ReplicatedLogService, hold: Hold | undefined): Effect.Effect<Omit<Captured, "slots">> =>
  Effect.map(log.snapshot, (latest) => {
    if (Option.isNone(latest)) return { snapshot: noSnapshot }
    const { attachment, ...snapshot } = latest.value
    if (attachment === undefined) return { snapshot }
    if (hold === undefined) throw new Error("a snapshot has a checkpoint, but its disk has no store of rows")
    return { snapshot, attached: { parts: attachment.parts, read: hold(attachment) } }
  })

/** The latest snapshot, and the slots from there up to `end`. It waits until the node has them. */
const upTo = (log: ReplicatedLogService, end: Slot, hold: Hold | undefined): Effect.Effect<Captured, NodeFailed> =>
  Effect.gen(function* () {
    const { snapshot, ...more } = yield* held(log, hold)
    const slots = yield* log.decidedSlots(snapshot.end).pipe(
      Stream.take(Math.max(0, end - snapshot.end)),
      Stream.map(({ commands }) => commands),
      Stream.grouped(slotsAtOnce),
      Stream.tap(({ length }) => length === slotsAtOnce ? rest : Effect.void),
      Stream.flattenIterable,
      Stream.runCollect,
    )
    return { snapshot, slots, ...more }
  }).pipe(
    // A later snapshot has replaced some of the slots meanwhile.
    Effect.catchTag("Compacted", () => upTo(log, end, hold)),
  )

/**
 * A snapshot and the slots after it, with every command that anybody knew to be decided before this call. Both never
 * change, so this copies only references, and the log may go on and compact while they are written out.
 */
export const capture = (log: ReplicatedLogService, hold?: Hold): Effect.Effect<Captured, NotConfirmed | NodeFailed> =>
  Effect.flatMap(log.readIndex, (end) => upTo(log, end, hold))

// ---------------------------------------------------------------------------------------------------------------------
// The file of a backup, and how to write it.

/** Where a node serves its backups. */
export const path = "/v1/backup"

/** Where a node takes a snapshot. */
export const snapshotPath = "/v1/snapshot"

/** The version of the format. A change that older versions cannot restore needs a new one. */
export const version = 1

/** The beginning of every backup. Its version follows. */
export const magic = '{"format":"synod backup","version":'

/** Where and when a backup was made. */
export interface Origin {
  readonly cluster: Identity
  readonly node: NodeId
  readonly protocol: string
  /** The version of the node's program. */
  readonly program: string
  /** By the node's clock, in ISO 8601. */
  readonly time: string
}

/** The first line of a backup. */
export interface Header extends Origin {
  /** The snapshot covers all slots below this one; 0 without a snapshot. */
  readonly snapshotEnd: Slot
  readonly snapshotParts: number
  /** The backup covers all slots below this one. */
  readonly end: Slot
}
export const Header: Schema.Codec<Header, unknown> = Schema.Struct({
  cluster: Identity,
  node: NodeId,
  protocol: Schema.String,
  program: Schema.String,
  time: Schema.String,
  snapshotEnd: Slot,
  snapshotParts: Schema.Natural,
  end: Slot,
})

/** The last line of a backup with this checksum. */
export const trailerOf = (sha256: string): string => `${JSON.stringify({ sha256 })}\n`

/** A chunk ends with the first line that makes it this long. */
const chunkLength = 262_144

function* valuesOf(origin: Origin, { attached, slots, snapshot: { end, parts } }: Captured): Iterable<unknown> {
  const header: Header = {
    ...origin,
    snapshotEnd: end,
    snapshotParts: parts.length + (attached === undefined ? 0 : attached.parts),
    end: Slot.make(end + slots.length),
  }
  yield { format: "synod backup", version, ...header }
  yield* parts
  for (let index = 0; attached !== undefined && index < attached.parts; index++) yield attached.read(index)
  yield* slots
}

/** The bytes of a backup. Each chunk is encoded only when it is asked for. */
export function* encode(origin: Origin, decided: Captured): Generator<Uint8Array> {
  const [hash, encoder] = [createHash("sha256"), new TextEncoder()]
  let text = ""
  for (const value of valuesOf(origin, decided)) {
    text += `${JSON.stringify(value)}\n`
    if (text.length < chunkLength) continue
    const bytes = encoder.encode(text)
    hash.update(bytes)
    text = ""
    yield bytes
  }
  yield encoder.encode(text + trailerOf(hash.update(text).digest("hex")))
}
