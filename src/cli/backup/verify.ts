/**
 * `synod backup verify`: reads a backup of any kind to its end, and says what can be restored from it.
 *
 * @module
 */
import { Array, Data, Effect, Result } from "effect"
import { counted } from "../../internal/counted.ts"
import { problemOf } from "../../internal/files.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { rest } from "../../internal/time/rest.ts"
import { check } from "../../serve/backup/Reader.ts"
import { report, sizeOf } from "../backup.ts"
import { print } from "../output.ts"
import { bytesOf } from "../pipes.ts"
import * as Manifest from "./Manifest.ts"
import { decidedOf, kindOf, open } from "./open.ts"
import { readBase } from "./rewind.ts"
import * as Segment from "./Segment.ts"

/** A backup is unusable, or a part of it is. */
class NotIntact extends Data.TaggedError("NotIntact")<{ readonly path: string; readonly problem: string }> {
  override get message(): string {
    return `"${this.path}" has not passed the check: ${this.problem}`
  }
}

type Fault = Pick<Segment.Hole, "file" | "problem">

/** Joins the spans that overlap. They come in order. */
const joined = (spans: ReadonlyArray<Manifest.Span>): ReadonlyArray<Manifest.Span> =>
  spans.reduce((all: ReadonlyArray<Manifest.Span>, span) => {
    const last = all.at(-1)
    if (last === undefined || span.fromSlot > last.untilSlot) return [...all, span]
    return all.with(-1, { ...last, untilMs: span.untilMs, untilSlot: span.untilSlot })
  }, [])

/** Reads all files of a stretch. Each intact base covers the log up to the next hole. */
const checkStretch = Effect.fnUntraced(function* (directory: string, id: string, stretch: Manifest.Stretch) {
  const holes: Array<Segment.Hole> = []
  for (const segment of stretch.segments) {
    for (const piece of Segment.read(directory, id, segment)) if (piece instanceof Segment.Hole) holes.push(piece)
    // A signal is heard only between segments.
    yield* rest
  }
  const faults = holes.map(({ file, problem }): Fault => ({ file, problem }))
  const spans: Array<Manifest.Span> = []
  for (const [index, base] of stretch.bases.entries()) {
    const found = yield* Effect.result(readBase(directory, base, check))
    const hole = holes.find(({ end }) => end > base.end)
    const hasLog = base.end <= stretch.end && base.timeMs <= stretch.untilMs
    if (Result.isFailure(found)) faults.push({ file: Manifest.nameOf(base), problem: found.failure })
    else if (index === 0 || hasLog) {
      spans.push(Manifest.spanOf(base, hole === undefined ? stretch : { end: hole.first, untilMs: hole.afterMs }))
    }
  }
  return { faults, spans: joined(spans) }
})

const gapBetween = (before: Manifest.Span, after: Manifest.Span): Manifest.Span => ({
  fromMs: before.untilMs,
  untilMs: after.fromMs,
  fromSlot: before.untilSlot,
  untilSlot: after.fromSlot,
})

const toJson = ({ fromMs, untilMs, ...slots }: Manifest.Span) => ({
  from: Manifest.iso(fromMs),
  until: Manifest.iso(untilMs),
  ...slots,
})

const ofArchive = Effect.fnUntraced(function* (directory: string) {
  const manifest = yield* Manifest.read(directory)
  const [{ cluster, current, id }, stretches] = [manifest, Manifest.stretchesOf(manifest)]
  const checked = yield* Effect.forEach(stretches, (stretch) => checkStretch(directory, id, stretch))
  // A follower may have removed old files meanwhile.
  const listed = Manifest.namesIn(yield* Manifest.read(directory))
  const faults = checked.flatMap(({ faults }) => faults).filter(({ file }) => listed.has(file))
  const spans = checked.flatMap(({ spans }) => spans)
  const gaps = Array.zipWith(spans, spans.slice(1), gapBetween)
  const [bases, segments] = [stretches.flatMap(({ bases }) => bases), stretches.flatMap(({ segments }) => segments)]
  const bytes = [...bases, ...segments].reduce((sum, file) => sum + file.bytes, 0)
  const slots = segments.reduce((sum, { end, first }) => sum + end - first, 0)
  const holds = {
    directory,
    archive: id,
    cluster: cluster.name,
    clusterId: cluster.id,
    bases: bases.length,
    slots,
    bytes,
  }
  yield* print({ ...holds, covers: spans.map(toJson), gaps: gaps.map(toJson), faults }, ({ part }) =>
    [
      `${directory} is archive ${id} of cluster ${cluster.name}:`,
      `  holds   ${counted(bases.length, "base")} and ${counted(slots, "slot")} of log, in ${sizeOf(bytes)}`,
      ...spans.map((span) => `  covers  ${Manifest.describe(span)}`),
      ...gaps.map((gap) => `  GAP     ${Manifest.describe(gap)}`),
      ...faults.map(({ file, problem }) => `  FAULT   ${file}: ${problem}`),
    ].map(part).join("\n"))
  const problems = [
    ...faults.length > 0 ? [`it has ${counted(faults.length, "damaged or missing piece")}`] : [],
    ...gaps.length > 0 ? [`it has ${counted(gaps.length, "gap")}`] : [],
    ...current.bases.length === 0 ? ["its latest log has no base yet"] : [],
  ]
  if (problems.length > 0) return yield* Effect.fail(`${problems.join(", and ")}; only what it covers can be restored`)
})

const ofFile = (file: string) =>
  check(bytesOf(file)).pipe(
    Effect.mapError((error) => error._tag === "InvalidBackup" ? error.message : problemOf(error)),
    Effect.flatMap((summary) => report(file, summary, file === "-" ? "The input" : file)),
  )

const ofDisk = Effect.fnUntraced(function* (directory: string) {
  const backup = yield* open(directory)
  const [{ cluster, node, protocol }, { slots, snapshot: { end, parts } }] = [backup, yield* decidedOf(backup)]
  for (const index of parts.keys()) yield* Effect.try({ try: () => parts[index], catch: messageOf })
  const logEnd = end + slots.length
  yield* print(
    { directory, cluster, node, protocol, snapshotEnd: end, logEnd },
    ({ part }) =>
      part(`${directory} is the disk of node ${node} of cluster ${cluster}, with ${counted(logEnd, "slot")}`),
  )
}, Effect.scoped)

/** Prints what a backup holds. Fails unless all of it is intact, without a gap. */
export const verify = Effect.fnUntraced(
  function* (path: string) {
    yield* ({ archive: ofArchive, disk: ofDisk, file: ofFile })[yield* kindOf(path)](path)
  },
  (effect, path) => Effect.mapError(effect, (problem) => new NotIntact({ path, problem })),
)
