/**
 * The table of contents of an archive, which is a directory of `synod backup --follow`. The archive has:
 *
 * - bases, which are ordinary backups;
 * - segments, which hold the log (`Segment.ts`);
 * - this manifest. It is replaced after each of their syncs. So a reader needs no lock, and a file that is missing or cut
 *   is noticed. `unlisted.ts` finds what is newer.
 *
 * All times are readings of wall clocks.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { Effect, Option, Schema } from "effect"
import { problemOf } from "../../internal/files.ts"
import { Identity } from "../../model/Identity.ts"

const { Natural } = Schema

/** A backup of the slots below `end`. No write in it is later than `timeMs`. */
export const Base = Schema.Struct({
  end: Natural,
  timeMs: Natural,
  bytes: Natural,
  /** Where the archive's log ended when the base was complete. */
  listedAt: Natural,
})
export type Base = typeof Base.Type

/** A file whose first `bytes` hold the slots [first, end). None of them was acknowledged before `afterMs`. */
export const Segment = Schema.Struct({ first: Natural, end: Natural, afterMs: Natural, bytes: Natural })
export type Segment = typeof Segment.Type

export type File = Base | Segment

/** A log without a gap, and its bases. The slots below `end` hold all that was acknowledged before `untilMs`. */
export const Stretch = Schema.Struct({
  bases: Schema.Array(Base),
  segments: Schema.Array(Segment),
  end: Natural,
  untilMs: Natural,
  /** The checksum of the last slot. */
  last: Schema.NullOr(Schema.Int),
})
export type Stretch = typeof Stretch.Type

export const Manifest = Schema.Struct({
  id: Schema.String,
  cluster: Identity,
  keepMs: Schema.Finite,
  /** The stretches that have ended in a gap, from the oldest on. */
  past: Schema.Array(Stretch),
  current: Stretch,
})
export type Manifest = typeof Manifest.Type

/** A stretch whose log begins at this slot. */
export const emptyAt = (end: number): Stretch => ({ bases: [], segments: [], end, untilMs: 0, last: null })

export const stretchesOf = ({ current, past }: Manifest): ReadonlyArray<Stretch> => [...past, current]

export const iso = (timeMs: number): string => new Date(timeMs).toISOString()

// ---------------------------------------------------------------------------------------------------------------------
// Files.

export const fileName = "archive.json"

const padded = (slot: number): string => String(slot).padStart(12, "0")

/** The name of the segment that begins at this slot. */
export const logAt = (first: number): string => `log-${padded(first)}`

export const nameOf = (file: File): string =>
  "first" in file ? logAt(file.first) : `base-${padded(file.end)}-${iso(file.timeMs).replace(/[-:.]/g, "")}`

/** What the name of a segment or a base says; `undefined` for any other name. */
export const parseName = (name: string): Pick<Segment, "first"> | Pick<Base, "end" | "timeMs"> | undefined => {
  const [, first, end, time] = /^(?:log-(\d{12,})|base-(\d{12,})-(\d{8}T\d{9}Z))$/.exec(name) ?? []
  if (time === undefined) return first === undefined ? undefined : { first: Number(first) }
  const timeMs = Date.parse(time.replace(/(....)(..)(..T..)(..)(..)/, "$1-$2-$3:$4:$5."))
  return Number.isNaN(timeMs) ? undefined : { end: Number(end), timeMs }
}

/** Whether a base or a segment could have this name. */
export const isData = (name: string): boolean => parseName(name) !== undefined

/** Whether only an archive has a file of this name. */
export const isOwn = (name: string): boolean => name === fileName || isData(name)

/** The names of all bases and segments. */
export const namesIn = (manifest: Manifest): ReadonlySet<string> =>
  new Set(stretchesOf(manifest).flatMap(({ bases, segments }) => [...bases, ...segments].map(nameOf)))

export const isArchive = (directory: string): Effect.Effect<boolean, string> =>
  Effect.try({ try: () => readdirSync(directory).some(isOwn), catch: problemOf })

const [format, version] = ["synod archive", 1] as const

const checksumOf = (json: unknown): string => createHash("sha256").update(JSON.stringify(json)).digest("hex")

export const encode = (manifest: Manifest): string =>
  `${JSON.stringify({ format, version, manifest, sha256: checksumOf(manifest) })}\n`

const decodeFile = Schema.decodeOption(Schema.fromJsonString(
  Schema.Struct({ format: Schema.Literal(format), version: Natural, manifest: Schema.Unknown, sha256: Schema.String }),
))

/** Reads the manifest of an archive. Fails with the problem. */
export const read: (directory: string) => Effect.Effect<Manifest, string> = Effect.fnUntraced(function* (directory) {
  const path = join(directory, fileName)
  const lost = (how: string) => `${fileName} is ${how}; put a copy back, or use one of the files base-… as a backup`
  if (!existsSync(path)) return yield* Effect.fail(lost("missing"))
  const text = yield* Effect.try({ try: () => readFileSync(path, "utf8"), catch: problemOf })
  const file = Option.getOrUndefined(decodeFile(text))
  if (file !== undefined && file.version > version) {
    const cure = `use a newer version of synod. If none has written it, ${lost("damaged")}`
    return yield* Effect.fail(`${fileName} has format ${file.version}; ${cure}`)
  }
  if (file?.version !== version || file.sha256 !== checksumOf(file.manifest)) return yield* Effect.fail(lost("damaged"))
  return yield* Effect.mapError(Schema.decodeUnknownEffect(Manifest)(file.manifest), () => lost("damaged"))
})

// ---------------------------------------------------------------------------------------------------------------------
// What an archive covers, and what it may forget.

/** Times and slots, with both ends. */
export interface Span {
  readonly fromMs: number
  readonly untilMs: number
  readonly fromSlot: number
  readonly untilSlot: number
}

/** What a base covers, with a log that goes so far. */
export const spanOf = (base: Base, { end, untilMs }: Pick<Stretch, "end" | "untilMs">): Span => ({
  fromMs: base.timeMs,
  untilMs: Math.max(base.timeMs, untilMs),
  fromSlot: base.end,
  untilSlot: Math.max(base.end, end),
})

/** The stretches that have a base, each with all that it covers. */
export const coveredBy = (manifest: Manifest): ReadonlyArray<Stretch & { readonly span: Span }> =>
  stretchesOf(manifest).flatMap((one) => one.bases.slice(0, 1).map((base) => ({ ...one, span: spanOf(base, one) })))

export const describe = ({ fromMs, fromSlot, untilMs, untilSlot }: Span): string =>
  `${iso(fromMs)} to ${iso(untilMs)} (slots ${fromSlot} to ${untilSlot})`

const trimmed = (stretch: Stretch, horizonMs: number, isWhole: (base: Base) => boolean): Stretch => {
  const { bases, end, segments } = stretch
  const oldest = bases.findLast((base) => base.timeMs <= horizonMs && base.end <= end && isWhole(base))
  return oldest === undefined ? stretch : {
    ...stretch,
    bases: bases.slice(bases.indexOf(oldest)),
    segments: segments.filter(({ end }) => end > oldest.end),
  }
}

/** Without the files that no moment of the last `keepMs` needs. Both clocks must agree that a moment is older. */
export const pruned = (manifest: Manifest, nowMs: number, isWhole: (base: Base) => boolean): Manifest => {
  const { current, keepMs, past } = manifest
  if (!current.bases.some(isWhole)) return manifest
  const horizonMs = Math.min(nowMs, current.untilMs) - keepMs
  const isNeeded = (stretch: Stretch) => stretch.bases.some((base) => spanOf(base, stretch).untilMs >= horizonMs)
  return {
    ...manifest,
    past: past.filter(isNeeded).map((stretch) => trimmed(stretch, horizonMs, isWhole)),
    current: trimmed(current, horizonMs, isWhole),
  }
}
