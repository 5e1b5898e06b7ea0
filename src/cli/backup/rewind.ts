/**
 * Reads an archive as the backup of one moment: a base, and the log from there to that moment.
 *
 * The log may be cut at any slot, since the cluster could have crashed there. The result does not change when the archive
 * grows, so the nodes of a new cluster can be restored one after the other while the follower runs.
 *
 * @module
 */
import { closeSync, existsSync, openSync, readSync } from "node:fs"
import { join } from "node:path"
import { Effect, Exit, identity, Option, Result, Stream } from "effect"
import { problemOf } from "../../internal/files.ts"
import { messageOf } from "../../internal/messageOf.ts"
import * as Identity from "../../model/Identity.ts"
import type { Head } from "../../replicated/machine/Batch.ts"
import * as Chain from "../../replicated/machine/log/Chain.ts"
import { toBatch } from "../../replicated/machine/commands/packing.ts"
import { type Commands, type Header, latestMsOf } from "../../serve/backup/format.ts"
import { InvalidBackup, read } from "../../serve/backup/Reader.ts"
import { printError } from "../output.ts"
import * as Manifest from "./Manifest.ts"
import * as Segment from "./Segment.ts"
import { contentsOf, whyUnused } from "./unlisted.ts"
import type { Until } from "./Until.ts"

/** A stretch of an archive, and what it covers. */
interface Covered extends Manifest.Stretch {
  readonly directory: string
  readonly id: string
  readonly cluster: Identity.Identity
  readonly span: Manifest.Span
}

function* piecesFrom({ directory, id, segments }: Covered, slot: number): Generator<Segment.Piece | Segment.Hole> {
  for (const segment of segments.filter(({ end }) => end > slot)) {
    for (const piece of Segment.read(directory, id, segment)) {
      if ((piece instanceof Segment.Hole ? piece.end : piece.first + piece.slots.length) > slot) yield piece
    }
  }
}

const unreadable = ({ file, problem }: Pick<Segment.Hole, "file" | "problem">): string =>
  `${file}: ${problem}; synod backup verify shows which moments are left`

// ---------------------------------------------------------------------------------------------------------------------
// From a time to a slot.

/**
 * Makes a function that takes commands in order, and returns the head of each batch that ends. It also reads write sets
 * that replicas skip: whatever follows one in the log was acknowledged after it was made.
 */
const makeHeadReader = (): (command: unknown) => Head | undefined => {
  let chain = Chain.empty
  return (command) => {
    const part = Chain.toPart(command)
    if (part === undefined) return Option.getOrUndefined(Exit.getSuccess(toBatch(command)))
    const link = Chain.link({ ...chain, last: part.after }, part)
    // A stray write set may lie between the parts of another.
    if (part.count > 1) chain = link.chain
    return link._tag === "Complete" ? Chain.toWriteSet(part, link.text).head : undefined
  }
}

/** The first slot that is known not to have been acknowledged before this time. Throws if that cannot be told. */
const slotAt = (covered: Covered, timeMs: number): number => {
  const start = Math.max(...covered.bases.filter((base) => base.timeMs <= timeMs).map(({ end }) => end))
  const headOf = makeHeadReader()
  const isLate = (command: unknown) => {
    const head = headOf(command)
    return head !== undefined && head.nowMs + (head.dateOffsetMs ?? 0) >= timeMs
  }
  for (const piece of piecesFrom(covered, start)) {
    if (piece.afterMs >= timeMs) return Math.max(start, piece.first)
    if (piece instanceof Segment.Hole) throw new Error(unreadable(piece))
    const index = piece.sentMs < timeMs ? -1 : piece.slots.findIndex((commands) => commands.some(isLate))
    if (index >= 0) return Math.max(start, piece.first + index)
  }
  return Math.max(start, covered.end)
}

// ---------------------------------------------------------------------------------------------------------------------
// From a slot to a backup.

const slotsIn = Effect.fnUntraced(function* (covered: Covered, first: number, end: number) {
  const slots: Array<Commands> = []
  for (const piece of first < end ? piecesFrom(covered, first) : []) {
    if (piece instanceof Segment.Hole) return yield* Effect.fail(unreadable(piece))
    for (const commands of piece.slots.slice(Math.max(0, first - piece.first), end - piece.first)) slots.push(commands)
    if (first + slots.length === end) break
  }
  return first + slots.length === end ? slots : yield* Effect.fail(`its log has not reached slot ${end}`)
})

/** Reads without waiting for the event loop, as the rest of an archive does. */
const bytesOf: (path: string) => Stream.Stream<Uint8Array, unknown> = Effect.fnUntraced(function* (path) {
  const open = Effect.try({ try: () => openSync(path, "r"), catch: identity })
  const file = yield* Effect.acquireRelease(open, (file) => Effect.sync(() => closeSync(file)))
  const next = Effect.try({ try: () => nextOf(file), catch: identity })
  return Stream.takeWhile(Stream.fromEffectRepeat(next), ({ length }) => length > 0)
}, (effect) => Stream.unwrap(effect))

const nextOf = (file: number): Uint8Array => {
  const chunk = new Uint8Array(2 ** 16)
  return chunk.subarray(0, readSync(file, chunk))
}

/** Reads a base with `reader`, and checks that it is the one that the manifest means. Fails with the problem. */
export const readBase = Effect.fnUntraced(function* <A extends { readonly header: Header }, E, R>(
  { cluster, directory }: Pick<Covered, "cluster" | "directory">,
  base: Manifest.Base,
  reader: (bytes: ReturnType<typeof bytesOf>) => Effect.Effect<A, E, R>,
) {
  const path = join(directory, Manifest.nameOf(base))
  if (!existsSync(path)) return yield* Effect.fail("it is missing")
  const found = yield* Effect.mapError(
    reader(bytesOf(path)),
    (error) => error instanceof InvalidBackup ? error.problem : problemOf(error),
  )
  const isSame = found.header.end === base.end && latestMsOf(found.header) <= base.timeMs &&
    Identity.mayBeSame(cluster, found.header.cluster)
  return isSame ? found : yield* Effect.fail("another backup has taken its place")
})

/** The bases from which the log leads to a slot, best first. One that came after that slot must not change the choice. */
const basesFor = ({ bases }: Covered, slot: number): ReadonlyArray<Manifest.Base> => {
  const usable = bases.filter(({ end }) => end <= slot)
  return [
    ...usable.filter(({ listedAt }) => listedAt < slot).reverse(),
    ...usable.filter(({ listedAt }) => listedAt >= slot),
  ]
}

const fromBase = Effect.fnUntraced(function* (covered: Covered, base: Manifest.Base, end: number) {
  const later = yield* slotsIn(covered, base.end, end)
  const { decided: { slots, snapshot }, ...more } = yield* Effect.mapError(
    readBase(covered, base, read),
    (problem) => unreadable({ file: Manifest.nameOf(base), problem }),
  )
  return { ...more, decided: { snapshot, slots: [...slots, ...later] } }
})

const upTo = Effect.fnUntraced(function* (covered: Covered, end: number) {
  const problems = new Set<string>()
  for (const base of basesFor(covered, end)) {
    const backup = yield* Effect.result(fromBase(covered, base, end))
    if (Result.isSuccess(backup)) {
      for (const problem of problems) yield* printError(`Using another base, because of ${problem}`)
      return backup.success
    }
    problems.add(backup.failure)
  }
  return yield* Effect.fail([...problems].join(". "))
})

/** Negative if the moment is before the span, positive if after it, and 0 within it. */
const compare = (until: Until, { fromMs, fromSlot, untilMs, untilSlot }: Manifest.Span): number => {
  const [at, from, to] = "slot" in until ? [until.slot, fromSlot, untilSlot] : [until.timeMs, fromMs, untilMs]
  return at < from ? -1 : at > to ? 1 : 0
}

const notCovered = (until: Until, spans: ReadonlyArray<Manifest.Span>): string => {
  const sides = new Set(spans.map((span) => compare(until, span)))
  const where = sides.size > 1 ? "in a gap" : sides.has(-1) ? "before its first base" : "after the last moment it knows"
  const moment = "slot" in until ? `slot ${until.slot}` : Manifest.iso(until.timeMs)
  return `${moment} is ${where}; choose a moment from ${spans.map(Manifest.describe).join(", or from ")}`
}

/** The backup of a moment, or else of the latest one. A slot has no time. Fails with the problem. */
export const rewind = Effect.fnUntraced(function* (directory: string, until: Until | undefined) {
  const { manifest, unused } = yield* contentsOf(directory)
  const { cluster, id } = manifest
  const all = Manifest.coveredBy(manifest).map((stretch): Covered => ({ ...stretch, directory, id, cluster }))
  const latest = all.at(-1)
  if (latest === undefined) return yield* Effect.fail("it has no base yet; let synod backup --follow copy one")
  if (until === undefined) {
    const { untilMs, untilSlot } = latest.span
    yield* printError(`Reading the latest moment. To get the same one again, pass --until-slot ${untilSlot}`)
    const ahead = latest.bases.findLast(({ end }) => end > untilSlot)
    if (ahead !== undefined) {
      const path = join(directory, Manifest.nameOf(ahead))
      yield* printError(`Warning: the last base holds later writes than the log. To get those, pass --from ${path}`)
    }
    for (const file of unused) yield* printError(`Warning: ${file}: ${whyUnused}`)
    if (manifest.current.bases.length === 0) {
      yield* printError("Warning: a gap follows that moment, and the writes after it have no base yet")
    }
    return { ...yield* upTo(latest, untilSlot), time: Manifest.iso(untilMs) }
  }
  const covered = all.find(({ span }) => compare(until, span) === 0)
  if (covered === undefined) return yield* Effect.fail(notCovered(until, all.map(({ span }) => span)))
  if ("slot" in until) return { ...yield* upTo(covered, until.slot), time: undefined }
  const slot = yield* Effect.try({ try: () => slotAt(covered, until.timeMs), catch: messageOf })
  return { ...yield* upTo(covered, slot), time: Manifest.iso(until.timeMs) }
})
