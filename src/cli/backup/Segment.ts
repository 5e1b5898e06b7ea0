/**
 * A file with a part of an archive's log. Each line is a SHA-256, a space, and the JSON of a piece. The checksum also
 * covers the archive's id, so a file of another archive does not pass.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { Data, Option, Result, Schema } from "effect"
import { problemOf } from "../../internal/files.ts"
import { Commands } from "../../serve/backup/format.ts"
import { nameOf, type Segment } from "./Manifest.ts"

/** Slots that a node sent together. None was acknowledged before `afterMs`, and all were decided before `sentMs`. */
export const Piece = Schema.Struct({
  first: Schema.Natural,
  afterMs: Schema.Natural,
  sentMs: Schema.Natural,
  slots: Schema.Array(Commands),
})
export type Piece = typeof Piece.Type

/** The slots [first, end) cannot be read. None of them was acknowledged before `afterMs`. */
export class Hole extends Data.Class<{
  readonly file: string
  readonly problem: string
  readonly first: number
  readonly end: number
  readonly afterMs: number
}> {}

const prefixOf = (id: string, json: string | Uint8Array): string =>
  `${createHash("sha256").update(id).update(json).digest("hex")} `

const prefixBytes = 65

/** The line of a piece in the archive with this id. */
export const encode = (id: string, piece: Piece): Uint8Array => {
  const json = `${JSON.stringify(piece)}\n`
  return Buffer.from(prefixOf(id, json) + json)
}

const decodePiece = Schema.decodeOption(Schema.fromJsonString(Piece))

/** The intact pieces, each with the offset of its end. */
function* intactIn(id: string, bytes: Buffer): Generator<readonly [Piece, number]> {
  for (let from = 0, to; (to = bytes.indexOf("\n", from) + 1) > 0; from = to) {
    const json = bytes.subarray(from + prefixBytes, to)
    if (bytes.toString("latin1", from, from + prefixBytes) !== prefixOf(id, json)) continue
    for (const piece of Option.toArray(decodePiece(json.toString()))) yield [piece, to]
  }
}

/** A segment with the further pieces that its file has. Damage among those shows as a hole when it is read. */
interface Extended {
  readonly segment: Segment
  /** The last of them, if there are any. */
  readonly last: Piece | undefined
  /** Whether a whole line follows it. A crash leaves only half a line. */
  readonly isRestDamaged: boolean
}

/** Reads what lies beyond the listed bytes of a segment. Throws the system's error. */
export const extended = (directory: string, id: string, listed: Segment): Extended => {
  const path = join(directory, nameOf(listed))
  const bytes = existsSync(path) ? readFileSync(path) : Buffer.alloc(0)
  let [segment, last]: [Segment, Piece?] = [listed]
  for (const [piece, to] of intactIn(id, bytes.subarray(listed.bytes))) {
    if (piece.first < segment.end) continue
    segment = { ...segment, end: piece.first + piece.slots.length, bytes: listed.bytes + to }
    last = piece
  }
  return { segment, last, isRestDamaged: bytes.includes("\n", segment.bytes) }
}

/** All slots of a segment in order, as pieces or as holes. */
export function* read(directory: string, id: string, segment: Segment): Generator<Piece | Hole> {
  const file = nameOf(segment)
  const path = join(directory, file)
  let { afterMs, first } = segment
  const holeUpTo = (end: number, fault: string) =>
    new Hole({ file, first, end, afterMs, problem: `${fault}, so slots ${first} to ${end - 1} cannot be read` })
  const bytes = Result.try(() => readFileSync(path).subarray(0, segment.bytes))
  if (Result.isFailure(bytes)) {
    return yield holeUpTo(segment.end, existsSync(path) ? problemOf(bytes.failure) : "it is missing")
  }
  for (const [piece] of intactIn(id, bytes.success)) {
    if (piece.first < first || piece.first >= segment.end) continue
    if (piece.first > first) yield holeUpTo(piece.first, "it is damaged")
    yield piece
    first = piece.first + piece.slots.length
    afterMs = piece.afterMs
  }
  if (first >= segment.end) return
  yield holeUpTo(segment.end, bytes.success.length < segment.bytes ? "it is cut short" : "it is damaged")
}
