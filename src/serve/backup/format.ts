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
import { Predicate, Schema } from "effect"
import { Identity } from "../../model/Identity.ts"
import { CheckedJson } from "../../model/Json.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Slot } from "../../model/Slot.ts"
import type { Decided } from "../../protocols/log/Engine.ts"

/** Where a node serves its backups. */
export const path = "/v1/backup"

/** Where a node takes a snapshot. */
export const snapshotPath = "/v1/snapshot"

/** The latest version of the format. A change that older versions cannot restore needs a new one. */
export const version = 2

/** Whether a slot holds a batch of many leaders. */
export const isOfManyLeaders = (commands: ReadonlyArray<unknown>): boolean =>
  commands.some(Predicate.hasProperty("seenMs"))

/** Only such batches need format 2. Older versions overlook their `seenMs`, and would ignore some of them. */
const versionFor = (slots: Decided["slots"]): number => slots.some(isOfManyLeaders) ? 2 : 1

/** The beginning of every backup. Its version follows. */
export const magic = '{"format":"synod backup","version":'

/** Where and when a backup was made. */
const Origin = Schema.Struct({
  cluster: Identity,
  node: NodeId,
  protocol: Schema.String,
  /** The version of the node's program. */
  program: Schema.String,
  /** By the node's clock, in ISO 8601. */
  time: Schema.String,
  /** How long after `time` the node had taken hold of the contents. Older versions leave it out. */
  captureMs: Schema.optionalKey(Schema.Natural),
})
export type Origin = typeof Origin.Type

/** The first line of a backup. */
export const Header = Schema.Struct({
  ...Origin.fields,
  /** The snapshot covers all slots below this one; 0 without a snapshot. */
  snapshotEnd: Slot,
  snapshotParts: Schema.Natural,
  /** The backup covers all slots below this one. */
  end: Slot,
})
export type Header = typeof Header.Type

/** How long a node may take to confirm that it is current, and to catch up. */
export const maxCaptureMs = 4000

/** No write in the backup is later than this time. */
export const latestMsOf = ({ captureMs = maxCaptureMs, time }: Origin): number => Date.parse(time) + captureMs

/** The commands of a slot. */
export const Commands = Schema.Array(CheckedJson)
export type Commands = typeof Commands.Type

/** What a backup is made of. */
export interface Captured extends Decided {
  /** The parts of the snapshot's checkpoint. */
  readonly attached?: { readonly parts: number; readonly read: (index: number) => string }
}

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
  yield { format: "synod backup", version: versionFor(slots), ...header }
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
