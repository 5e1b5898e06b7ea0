/**
 * Reads an archive's manifest, and adds what was written after it. A manifest lags after a crash, or if it is an older copy.
 *
 * A file's name gives its slot. A line of log counts only with its checksum, and a base is checked whenever it is read.
 *
 * @module
 */
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { problemOf } from "../../internal/files.ts"
import { violated } from "../../internal/invariant.ts"
import { checksumOf } from "../../serve/backup/pages.ts"
import { sizeOf } from "../../storage/sqlite/files.ts"
import * as Manifest from "./Manifest.ts"
import type { File } from "./Manifest.ts"
import * as Segment from "./Segment.ts"

/** All that an archive holds. */
export interface Contents {
  readonly manifest: Manifest.Manifest
  /** The files that the stored manifest lacks, and this one lists. */
  readonly added: ReadonlyArray<string>
  /** The files with later log that cannot be used: it is damaged, or lies beyond a gap without a base. */
  readonly unused: ReadonlyArray<string>
}

/** What a user is told about such a file. */
export const whyUnused: string =
  `it has later log than ${Manifest.fileName} lists, which is damaged or lies beyond a gap, and cannot be restored`

const slotOf = (file: File): number => "first" in file ? file.first : file.end

/** The files that may continue a stretch, in the order of their slots. */
const filesAfter = (directory: string, names: ReadonlyArray<string>, stretch: Manifest.Stretch): Array<File> => {
  const { bases, end, segments, untilMs } = stretch
  const newest = bases.at(-1)
  const files = names.toSorted().flatMap((name): ReadonlyArray<File> => {
    const file = Manifest.parseName(name)
    if (file === undefined) return []
    if ("first" in file) return file.first < end ? [] : [{ ...file, end: file.first, afterMs: untilMs, bytes: 0 }]
    const isNewer = newest === undefined ? file.end >= (segments[0]?.first ?? end) : name > Manifest.nameOf(newest)
    const bytes = isNewer ? sizeOf(join(directory, name)) : undefined
    // A follower that is just adding this base gives it the same `listedAt`.
    return bytes === undefined ? [] : [{ ...file, bytes, listedAt: end }]
  })
  return [...segments.slice(-1), ...files.sort((a, b) => slotOf(a) - slotOf(b))]
}

const withPieces = (stretch: Manifest.Stretch, segment: Manifest.Segment, last: Segment.Piece): Manifest.Stretch => ({
  ...stretch,
  segments: [...stretch.segments.filter(({ first }) => first < segment.first), segment],
  end: segment.end,
  untilMs: Math.max(stretch.untilMs, last.afterMs),
  last: checksumOf(last.slots.at(-1) ?? violated("a piece has slots")),
})

const completed = (directory: string, names: ReadonlyArray<string>, stored: Manifest.Manifest): Contents => {
  const [ended, damaged, read]: [Array<Manifest.Stretch>, Array<string>, Array<string>] = [[], [], []]
  let { current } = stored
  const reaching = (slot: number) => {
    if (slot <= current.end) return current
    ended.push(current)
    return Manifest.emptyAt(slot)
  }
  for (const file of filesAfter(directory, names, current)) {
    if ("first" in file) {
      const { isRestDamaged, last, segment } = Segment.extended(directory, stored.id, file)
      if (isRestDamaged) damaged.push(Manifest.nameOf(file))
      if (last !== undefined) read.push(Manifest.nameOf(file))
      if (last !== undefined && file.end >= current.end) current = withPieces(reaching(file.first), segment, last)
    } else {
      const stretch = reaching(file.end)
      current = { ...stretch, bases: [...stretch.bases, file] }
    }
  }
  const all = [...ended, current]
  const based = all.filter(({ bases }) => bases.length > 0)
  const manifest = {
    ...stored,
    past: [...stored.past, ...based.slice(0, -1)],
    current: based.at(-1) ?? ended[0] ?? current,
  }
  const listed = Manifest.namesIn(manifest)
  const unused = new Set([...damaged, ...read.filter((name) => !listed.has(name))])
  return { manifest, added: [...listed.difference(Manifest.namesIn(stored))], unused: [...unused] }
}

/** Changes nothing. Fails with the problem. */
export const contentsOf: (directory: string) => Effect.Effect<Contents, string> = Effect.fnUntraced(
  function* (directory) {
    // In this order, a follower that is running has listed all of these files, but for the one that it is adding.
    const names = yield* Effect.try({ try: () => readdirSync(directory), catch: problemOf })
    const stored = yield* Manifest.read(directory)
    return yield* Effect.try({ try: () => completed(directory, names, stored), catch: problemOf })
  },
)
