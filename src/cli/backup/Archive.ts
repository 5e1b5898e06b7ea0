/**
 * Writes an archive. Each change syncs its data first and then replaces the manifest, in one synchronous step.
 *
 * @module
 */
import { existsSync, fsyncSync, readdirSync, renameSync, statSync } from "node:fs"
import { join } from "node:path"
import { Clock, Effect, type Scope } from "effect"
import * as Durable from "../../internal/durable.ts"
import { NotWritten, writing } from "../../internal/files.ts"
import type { Identity } from "../../model/Identity.ts"
import { checksumOf } from "../../serve/backup/pages.ts"
import { check } from "../../serve/backup/Reader.ts"
import { tryLock } from "../../storage/sqlite/Directory.ts"
import { filesOf, remove, sizeOf, withFile, writeWhole } from "../../storage/sqlite/files.ts"
import * as Manifest from "./Manifest.ts"
import { readBase } from "./rewind.ts"
import * as Segment from "./Segment.ts"
import { type Contents, contentsOf } from "./unlisted.ts"

const dayMs = 86_400_000

/** A segment is read as a whole. */
const segmentBytes = 64 * 2 ** 20

/** A new base is due when the log after the last one is as large as that, within these bounds. A restore holds that log in memory. */
export const minLogBytes: number = 64 * 2 ** 20
export const maxLogBytes: number = 256 * 2 ** 20

/** A disk can damage a file without a trace in its size or its time. */
const readBackEveryMs = 3_600_000

const isUnfinished = (name: string): boolean => /^synod-\w+\.partial$/.test(name)

const mayBeInEmpty = (name: string): boolean => isUnfinished(name) || /^(\.|(lock|lock\.db|lost\+found)$)/.test(name)

/** Makes the directory, and keeps other followers out of it until the scope closes. */
const lock = Effect.fnUntraced(function* (directory: string) {
  const refuse = (problem: string, cure: string) => new NotWritten({ file: directory, problem, cure })
  const names = yield* writing(directory, () => {
    Durable.makeDirectory(directory)
    return readdirSync(directory)
  })
  if (!names.some(Manifest.isOwn) && !names.every(mayBeInEmpty)) {
    return yield* refuse("it holds other files", "choose an empty directory")
  }
  const held = yield* Effect.acquireRelease(
    writing(directory, () => tryLock(filesOf(directory))),
    (held) => Effect.sync(() => "heldBy" in held || held.close()),
  )
  if (!("heldBy" in held)) return
  const problem = `process ${held.heldBy} already follows into it`
  return yield* refuse(problem, "end that process, or choose another directory")
})

/**
 * Removes what a crash has left. It spares and returns the unlisted files that are not too old: if the manifest is an older
 * copy, nothing else may hold their moments.
 */
const tidy = (directory: string, manifest: Manifest.Manifest): ReadonlyArray<string> => {
  const listed = Manifest.namesIn(manifest)
  const [oldest] = Manifest.stretchesOf(manifest).flatMap(({ bases }) => bases)
  const isRecent = (name: string) =>
    oldest === undefined || name >= (name.startsWith("base-") ? Manifest.nameOf(oldest) : Manifest.logAt(oldest.end))
  const isLeftOver = (name: string) => isUnfinished(name) || (Manifest.isData(name) && !listed.has(name))
  const leftOver = readdirSync(directory).filter(isLeftOver)
  const spared = leftOver.filter((name) => Manifest.isData(name) && isRecent(name))
  for (const name of leftOver) if (!spared.includes(name)) remove(join(directory, name))
  return spared
}

/** An archive that this process writes. */
export class Archive {
  readonly directory: string
  /** The names of the files that it holds, and that its manifest lacks. */
  readonly unlisted: ReadonlyArray<string>
  /** The names of the files that it has found and listed when it was opened. */
  readonly added: ReadonlyArray<string>
  #manifest: Manifest.Manifest
  /** The names of the files that could not be read back. */
  readonly #damaged = new Set<string>()
  /** When each of the others was last read back, and its time of change as we know it. */
  readonly #intact = new Map<string, { readonly readMs: number; changedMs: number | undefined }>()
  /** The first slot of the segment that this process has begun last. It changes no other. */
  #ownSegment: number | undefined

  private constructor(
    directory: string,
    { added, manifest }: Omit<Contents, "unused">,
    unlisted: ReadonlyArray<string>,
  ) {
    this.added = added
    this.directory = directory
    this.unlisted = unlisted
    this.#manifest = manifest
  }

  /** Opens an archive, or begins one of this cluster. Without `keepMs`, it keeps as much as before, or else a week. */
  static readonly open: (
    directory: string,
    cluster: Identity,
    keepMs?: number,
  ) => Effect.Effect<Archive, NotWritten, Scope.Scope> = Effect.fnUntraced(function* (directory, cluster, keepMs) {
    yield* lock(directory)
    const id = crypto.randomUUID().slice(0, 8)
    const empty: Manifest.Manifest = { id, cluster, keepMs: 7 * dayMs, past: [], current: Manifest.emptyAt(0) }
    const nothing: Contents = { manifest: empty, added: [], unused: [] }
    const { added, manifest } = yield* Manifest.isArchive(directory).pipe(
      Effect.flatMap((exists) => exists ? contentsOf(directory) : Effect.succeed(nothing)),
      Effect.mapError((problem) =>
        new NotWritten({ file: directory, problem, cure: "to go on, choose a new directory" })
      ),
    )
    // Slots that were not listed may not have been synced.
    const newest = [...added, ...manifest.current.segments.map(Manifest.nameOf)].map((name) => join(directory, name))
    yield* writing(directory, () => newest.filter((path) => existsSync(path)).forEach(Durable.sync))
    const unlisted = yield* writing(directory, () => tidy(directory, manifest))
    return new Archive(directory, { added, manifest: { ...manifest, keepMs: keepMs ?? manifest.keepMs } }, unlisted)
  })

  get manifest(): Manifest.Manifest {
    return this.#manifest
  }

  /** Where the next base goes before `addBase`. */
  get incoming(): string {
    return join(this.directory, "synod-base.partial")
  }

  /** A file that the latest moment needs, and that is missing or damaged. It reads back those that it does not trust. */
  readonly lost: Effect.Effect<string | undefined, NotWritten> = Effect.gen({ self: this }, function* () {
    const nowMs = yield* Clock.currentTimeMillis
    for (const file of [...this.manifest.current.bases.slice(-1), ...this.sinceBase]) {
      const isWhole = yield* writing(this.directory, () => this.isWhole(file))
      const isTrusted = yield* writing(this.directory, () => this.isTrusted(file, nowMs))
      if (!isWhole || (!isTrusted && (yield* this.readBack(file)) !== undefined)) return Manifest.nameOf(file)
    }
  })

  get isBaseDue(): boolean {
    const { current: { bases, end, untilMs }, keepMs } = this.manifest
    const base = bases.at(-1)
    if (base === undefined) return true
    const logBytes = this.sinceBase.filter(({ first }) => first >= base.end).reduce((sum, { bytes }) => sum + bytes, 0)
    const isOld = end > base.end && untilMs - base.timeMs >= Math.min(dayMs, keepMs)
    return isOld || logBytes >= Math.min(Math.max(base.bytes, minLogBytes), maxLogBytes)
  }

  /** Begins a new stretch at this slot. One without a base is of no use, and is dropped. */
  beginAt(slot: number): Effect.Effect<void, NotWritten> {
    return this.change(({ current, past }) => ({
      past: current.bases.length === 0 ? past : [...past, current],
      current: Manifest.emptyAt(slot),
    }))
  }

  /** Adds the next slots. With them, the archive has all that was acknowledged before `untilMs`. */
  append(
    { cluster, sentMs, slots }: Pick<Segment.Piece, "sentMs" | "slots"> & { readonly cluster: Identity },
    untilMs: number,
  ): Effect.Effect<void, NotWritten> {
    return this.change(({ current }) => {
      const last = slots.at(-1)
      const written = last && {
        segments: this.write({ first: current.end, afterMs: current.untilMs, sentMs, slots }),
        end: current.end + slots.length,
        last: checksumOf(last),
      }
      return { cluster, current: { ...current, ...written, untilMs: Math.max(current.untilMs, untilMs) } }
    })
  }

  /** Lists the backup at `incoming`. It must have begun after the current stretch. */
  addBase(copied: Omit<Manifest.Base, "listedAt">): Effect.Effect<void, NotWritten> {
    return this.change(({ current }) => {
      const base = { ...copied, listedAt: current.end }
      renameSync(this.incoming, this.pathOf(base))
      return { current: { ...current, bases: [...current.bases, base] } }
    })
  }

  /**
   * Removes the files that are too old. It first reads the bases that are left in their place. If one is damaged, it removes
   * nothing, and returns the problem.
   */
  readonly prune: Effect.Effect<string | undefined, NotWritten> = Effect.gen({ self: this }, function* () {
    const { directory, manifest } = this
    const nowMs = Math.min(yield* Clock.currentTimeMillis, manifest.current.untilMs)
    const heirs = yield* writing(directory, () => {
      const next = Manifest.pruned(manifest, nowMs, (base) => this.isWhole(base))
      if (Manifest.namesIn(next).size === Manifest.namesIn(manifest).size) return []
      return Manifest.stretchesOf(next).flatMap(({ bases }) => bases.filter((base) => this.isWhole(base)).slice(0, 1))
    })
    for (const base of heirs) {
      const problem = yield* this.readBack(base)
      if (problem !== undefined) return `${Manifest.nameOf(base)}: ${problem}`
    }
    if (heirs.length > 0) yield* this.change((latest) => Manifest.pruned(latest, nowMs, (base) => heirs.includes(base)))
  })

  private get sinceBase(): ReadonlyArray<Manifest.Segment> {
    const { bases, segments } = this.manifest.current
    return bases.slice(-1).flatMap((base) => segments.filter(({ end }) => end > base.end))
  }

  private pathOf(file: Manifest.File): string {
    return join(this.directory, Manifest.nameOf(file))
  }

  private changedMsOf(file: Manifest.File): number | undefined {
    return statSync(this.pathOf(file), { throwIfNoEntry: false })?.mtimeMs
  }

  /** Reads a file to its end, and returns its problem, if any. */
  private readBack(file: Manifest.File): Effect.Effect<string | undefined, NotWritten> {
    return Effect.gen({ self: this }, function* () {
      const { directory, manifest: { cluster, id } } = this
      const readMs = yield* Clock.currentTimeMillis
      const changedMs = yield* writing(directory, () => this.changedMsOf(file))
      const problem = "first" in file
        ? Segment.read(directory, id, file).find((piece) => piece instanceof Segment.Hole)?.problem
        : yield* Effect.catch(Effect.as(readBase({ cluster, directory }, file, check), undefined), Effect.succeed)
      if (problem === undefined) this.#intact.set(Manifest.nameOf(file), { readMs, changedMs })
      else this.#damaged.add(Manifest.nameOf(file))
      return problem
    })
  }

  /** Whether a file was read back lately, and nobody else has changed it since. */
  private isTrusted(file: Manifest.File, nowMs: number): boolean {
    const known = this.#intact.get(Manifest.nameOf(file))
    return known !== undefined && known.changedMs === this.changedMsOf(file) &&
      Math.abs(nowMs - known.readMs) < readBackEveryMs
  }

  private isWhole(file: Manifest.File): boolean {
    const bytes = sizeOf(this.pathOf(file))
    return bytes !== undefined && bytes >= file.bytes && !this.#damaged.has(Manifest.nameOf(file))
  }

  /** Returns the segments with this piece. A new one begins after each base, so that the old ones can be removed. */
  private write(piece: Segment.Piece): ReadonlyArray<Manifest.Segment> {
    const { current: { bases, segments }, id } = this.manifest
    const [{ afterMs, first, slots }, last] = [piece, segments.at(-1)]
    const goesOn = last !== undefined && last.first === this.#ownSegment && last.bytes < segmentBytes &&
      this.isWhole(last) &&
      !bases.some(({ end }) => last.first < end && end <= first)
    const segment = goesOn ? last : { first, end: first, afterMs, bytes: 0 }
    const line = Segment.encode(id, piece)
    const [path, known] = [this.pathOf(segment), this.#intact.get(Manifest.nameOf(segment))]
    const isUntouched = known !== undefined && known.changedMs === this.changedMsOf(segment)
    // Nothing else may hold what an unlisted file of this name does.
    if (!goesOn && existsSync(path)) renameSync(path, `${path}.unlisted-${crypto.randomUUID().slice(0, 8)}`)
    withFile(path, goesOn ? "r+" : "wx", (file) => {
      writeWhole(file, line, segment.bytes)
      fsyncSync(file)
    })
    if (isUntouched) known.changedMs = this.changedMsOf(segment)
    this.#ownSegment = segment.first
    const longer = { ...segment, end: first + slots.length, bytes: segment.bytes + line.length }
    return goesOn ? segments.with(-1, longer) : [...segments, longer]
  }

  private change(make: (old: Manifest.Manifest) => Partial<Manifest.Manifest>): Effect.Effect<void, NotWritten> {
    return writing(this.directory, (directory) => {
      const next = { ...this.manifest, ...make(this.manifest) }
      const names = Manifest.namesIn(this.manifest)
      const temporary = join(directory, "synod-manifest.partial")
      // This also syncs the names of new files.
      Durable.write(temporary, Manifest.encode(next))
      renameSync(temporary, join(directory, Manifest.fileName))
      Durable.sync(directory)
      this.#manifest = next
      for (const name of names.difference(Manifest.namesIn(next))) {
        remove(join(directory, name))
        this.#intact.delete(name)
      }
    })
  }
}
