/**
 * `synod backup verify`: reads a backup of any kind to its end, and says what can be restored from it.
 *
 * @module
 */
import { join } from "node:path"
import { Array, Effect, Result } from "effect"
import { counted, sizeOf } from "../../internal/counted.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { rest } from "../../internal/time/rest.ts"
import type { Decided } from "../../protocols/log/Engine.ts"
import { inSlices } from "../../replicated/replica/core.ts"
import { check } from "../../serve/backup/Reader.ts"
import { reportOf } from "../backup.ts"
import { failure } from "../failure.ts"
import { counting } from "../files/extract.ts"
import { print } from "../output.ts"
import * as BackupSet from "./BackupSet.ts"
import * as Manifest from "./Manifest.ts"
import { decidedOf, kindOf, open, ownProgram, readFile, readMember, temporaryStores } from "./open.ts"
import { readBase, rewind } from "./rewind.ts"
import * as Segment from "./Segment.ts"
import { contentsOf, whyUnused } from "./unlisted.ts"

const tablesOf = Effect.fnUntraced(
  function* (decided: Decided) {
    return yield* inSlices(counting(yield* ownProgram, decided, yield* temporaryStores()), rest)
  },
  Effect.scoped,
  Effect.mapError(messageOf),
)

/** A backup is intact even if this program cannot count its rows: one of an older Synod needs the code of its services. */
const printWithTables = Effect.fnUntraced(function* <R>(
  facts: object,
  lines: ReadonlyArray<string>,
  count: Effect.Effect<Effect.Success<ReturnType<typeof tablesOf>>, string, R>,
) {
  const { more, ...found } = yield* Effect.match(count, {
    onSuccess: ({ partition, tables }) => ({
      tables,
      partition: partition?.number,
      more: [
        ...partition
          ? [`  only    partition ${partition.number}: buckets ${partition.from} to ${partition.to - 1}`]
          : [],
        ...tables.map(({ name, rows }) => `  table   ${name}: ${counted(rows, "row")}`),
      ],
    }),
    onFailure: (why) => ({ tables: null, notCounted: why, more: [`  Its rows were not counted, because ${why}`] }),
  })
  yield* print({ ...facts, ...found }, [...lines, ...more])
})

type Fault = Pick<Segment.Hole, "file" | "problem">

/** Joins the spans that overlap. They come in order. */
const joined = (spans: ReadonlyArray<Manifest.Span>): ReadonlyArray<Manifest.Span> =>
  spans.reduce((all: ReadonlyArray<Manifest.Span>, span) => {
    const last = all.at(-1)
    if (last === undefined || span.fromSlot > last.untilSlot) return [...all, span]
    return all.with(-1, { ...last, untilMs: span.untilMs, untilSlot: span.untilSlot })
  }, [])

/** Reads all files of a stretch. Each intact base covers the log up to the next hole. */
const checkStretch = Effect.fnUntraced(
  function* (directory: string, { cluster, id }: Manifest.Manifest, stretch: Manifest.Stretch) {
    const holes: Array<Segment.Hole> = []
    for (const segment of stretch.segments) {
      for (const piece of Segment.read(directory, id, segment)) if (piece instanceof Segment.Hole) holes.push(piece)
      // A signal is heard only between segments.
      yield* rest
    }
    const faults = holes.map(({ file, problem }): Fault => ({ file, problem }))
    const spans: Array<Manifest.Span> = []
    for (const [index, base] of stretch.bases.entries()) {
      const found = yield* Effect.result(readBase({ cluster, directory }, base, check))
      const hole = holes.find(({ end }) => end > base.end)
      const hasLog = base.end <= stretch.end && base.timeMs <= stretch.untilMs
      if (Result.isFailure(found)) faults.push({ file: Manifest.nameOf(base), problem: found.failure })
      else if (index === 0 || hasLog) {
        spans.push(Manifest.spanOf(base, hole === undefined ? stretch : { end: hole.first, untilMs: hole.afterMs }))
      }
    }
    return { faults, spans: joined(spans) }
  },
)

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

const tablesAtEnd = Effect.fnUntraced(function* (directory: string, span: Manifest.Span | undefined) {
  if (span === undefined) return yield* Effect.fail("it covers no moment")
  const { decided } = yield* rewind(directory, { slot: span.untilSlot })
  return yield* tablesOf(decided)
})

const ofArchive = Effect.fnUntraced(function* (directory: string) {
  const { manifest, unused } = yield* contentsOf(directory)
  const [{ cluster, current, id }, stretches] = [manifest, Manifest.stretchesOf(manifest)]
  const checked = yield* Effect.forEach(stretches, (stretch) => checkStretch(directory, manifest, stretch))
  // A follower may have removed old files meanwhile.
  const listed = Manifest.namesIn((yield* contentsOf(directory)).manifest)
  const faults = checked.flatMap(({ faults }) => faults).filter(({ file }) => listed.has(file))
    .concat(unused.map((file) => ({ file, problem: whyUnused })))
  const spans = checked.flatMap(({ spans }) => spans)
  const gaps = Array.zipWith(spans, spans.slice(1), gapBetween)
  const [bases, segments] = [stretches.flatMap(({ bases }) => bases), stretches.flatMap(({ segments }) => segments)]
  const bytes = [...bases, ...segments].reduce((sum, file) => sum + file.bytes, 0)
  const slots = segments.reduce((sum, { end, first }) => sum + end - first, 0)
  const names = { directory, archive: id, cluster: cluster.name, clusterId: cluster.id }
  const sizes = { bases: bases.length, slots, bytes }
  yield* printWithTables({ ...names, ...sizes, covers: spans.map(toJson), gaps: gaps.map(toJson), faults }, [
    `${directory} is archive ${id} of cluster ${cluster.name}:`,
    `  holds   ${counted(bases.length, "base")} and ${counted(slots, "slot")} of log, in ${sizeOf(bytes)}`,
    ...spans.map((span) => `  covers  ${Manifest.describe(span)}`),
    ...gaps.map((gap) => `  GAP     ${Manifest.describe(gap)}`),
    ...faults.map(({ file, problem }) => `  FAULT   ${file}: ${problem}`),
  ], tablesAtEnd(directory, spans.at(-1)))
  const problems = [
    ...faults.length > 0 ? [`it has ${counted(faults.length, "damaged or missing piece")}`] : [],
    ...gaps.length > 0 ? [`it has ${counted(gaps.length, "gap")}`] : [],
    ...current.bases.length === 0 ? ["its latest log has no base yet"] : [],
  ]
  if (problems.length > 0) return yield* Effect.fail(`${problems.join(", and ")}; only what it covers can be restored`)
})

const ofFile = Effect.fnUntraced(function* (file: string, read: ReturnType<typeof readFile> = readFile(file)) {
  const found = yield* read
  const { facts, line } = reportOf(file, found, file === "-" ? "The input" : file)
  yield* printWithTables(facts, [line], tablesOf(found.decided))
})

const ofSet = Effect.fnUntraced(function* (directory: string) {
  for (const member of yield* BackupSet.membersOf(directory)) {
    yield* ofFile(join(directory, BackupSet.nameOf(member)), readMember(directory, member))
  }
})

const ofDisk = Effect.fnUntraced(function* (directory: string) {
  const backup = yield* open(directory)
  const [{ cluster, node, protocol }, decided] = [backup, yield* decidedOf(backup)]
  const { slots, snapshot: { end, parts } } = decided
  for (const index of parts.keys()) yield* Effect.try({ try: () => parts[index], catch: messageOf })
  const logEnd = end + slots.length
  yield* printWithTables(
    { directory, cluster, node, protocol, snapshotEnd: end, logEnd },
    [`${directory} is the disk of node ${node} of cluster ${cluster}, with ${counted(logEnd, "slot")}`],
    tablesOf(decided),
  )
}, Effect.scoped)

/** Prints what a backup holds. Fails unless all of it is intact, without a gap. */
export const verify = Effect.fnUntraced(
  function* (path: string) {
    yield* ({ archive: ofArchive, disk: ofDisk, file: ofFile, set: ofSet })[yield* kindOf(path)](path)
  },
  (effect, path) => Effect.mapError(effect, (problem) => failure(`"${path}" has not passed the check: ${problem}`)),
)
