/**
 * Stores of rows on any engine: when they compact, how their checkpoints travel, and when those are deleted.
 *
 * @module
 */
import { Effect, Result, Schema } from "effect"
import { crc32 } from "../../internal/hashes.ts"
import { invariant } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import { rest } from "../../internal/time/rest.ts"
import {
  type Attachment,
  type Interval,
  type Page,
  type Pair,
  type RowStore,
  type RowStores,
  under,
} from "../../model/RowStore.ts"
import type { Source } from "../../model/Text.ts"
import { Copies } from "./Copies.ts"
import { type Database, type Engine, isOfDisk, type Reader } from "./Engine.ts"
import { after, intervalOf, lengthOf, savedIn, spaceOf, type Stretch, Stretches } from "./Stretches.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Remembers where texts were removed. A removal writes only a few bytes, so by itself a database may never get round to freeing their space.

/** The bounds and the length of what was removed from a space. */
const Removed = Schema.Struct({ first: Schema.String, last: Schema.String, length: Schema.Number })

const garbageKey = "~garbage"
const decodeGarbage = Schema.decodeUnknownSync(
  Schema.fromJsonString(Schema.Array(Schema.Tuple([Schema.String, Removed]))),
)

/** The garbage of an open database. */
class Garbage {
  private readonly spaces: Map<string, typeof Removed.Type>
  private readonly db: Database

  constructor(db: Database) {
    const saved = db.get(garbageKey)
    this.spaces = new Map(saved === undefined ? [] : decodeGarbage(saved))
    this.db = db
  }

  note(removed: string, itsLength: number): void {
    const space = spaceOf(removed)
    const { first, last, length } = this.spaces.get(space) ?? { first: removed, last: removed, length: 0 }
    this.spaces.set(space, {
      first: first < removed ? first : removed,
      last: last > removed ? last : removed,
      length: length + itsLength,
    })
  }

  /** Forgets an interval that is at least a fifth garbage, and returns it. */
  take(stretches: Stretches): Interval | undefined {
    for (const [space, removed] of this.spaces) {
      if (removed.length < knobs.minGarbageLength) continue
      const within = stretches.within(intervalOf(removed))
      const kept = within.reduce((sum, { length }) => sum + length, 0)
      if (4 * removed.length < kept) continue
      let copied = 0
      const last = within.slice(0, -1).find(({ length }) => (copied += length) >= knobs.maxCopiedLength)?.last
      if (last === undefined) this.spaces.delete(space)
      else {
        const length = Math.ceil(removed.length * (1 - copied / kept))
        this.spaces.set(space, { ...removed, first: after(last), length })
      }
      return intervalOf({ first: removed.first, last: last ?? removed.last })
    }
    return undefined
  }

  save(): void {
    this.db.set(garbageKey, JSON.stringify([...this.spaces]))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A checkpoint as parts of a snapshot, in a form that does not depend on the database. Each pair is a line: its key, a tab, and its
// text. The lines of each stretch are cut into parts, and each part begins with the CRC-32 of its rest, in eight hexadecimal digits.

const checksumDigits = 8

const checksumOf = (text: string, index: number): string =>
  crc32(text, index).toString(16).padStart(checksumDigits, "0")

/** How many parts a stretch takes. */
const partsIn = ({ length }: Stretch): number => Math.ceil(length / knobs.checkpointPartLength)

/** Reads the parts of a checkpoint, in any order. */
class Exporter {
  readonly reader: Reader
  /** For each part, its stretch and the index of that stretch's first part. */
  private readonly sources: Array<{ readonly stretch: Stretch; readonly start: number }> = []
  private cached: { readonly stretch: Stretch; readonly text: string } | undefined

  constructor(reader: Reader) {
    this.reader = reader
    for (const stretch of savedIn(reader)) {
      const source = { stretch, start: this.sources.length }
      for (let left = partsIn(stretch); left > 0; left--) this.sources.push(source)
    }
  }

  part(index: number): string {
    const source = this.sources[index]
    if (source === undefined) throw new RangeError(`the checkpoint has no part ${index}`)
    const from = (index - source.start) * knobs.checkpointPartLength
    const text = this.textOf(source.stretch).slice(from, from + knobs.checkpointPartLength)
    return checksumOf(text, index) + text
  }

  private textOf(stretch: Stretch): string {
    if (this.cached?.stretch === stretch) return this.cached.text
    const text = this.reader.scan(intervalOf(stretch), Infinity, false).map(([key, own]) => `${key}\t${own}\n`).join("")
    if (text.length !== stretch.length) throw new Error("a checkpoint has other rows than it has counted")
    this.cached = { stretch, text }
    return text
  }
}

/** Turns parts back into pairs. */
class Importer {
  private index = 0
  private unfinished = ""

  /** The pairs that end in the next part. Throws if that is damaged, or out of its turn. */
  take(part: string): ReadonlyArray<Pair> {
    const text = part.slice(checksumDigits)
    if (!part.startsWith(checksumOf(text, this.index++))) throw new Error(`part ${this.index} of its rows is damaged`)
    const end = text.lastIndexOf("\n")
    const lines = end < 0 ? [] : (this.unfinished + text.slice(0, end)).split("\n")
    this.unfinished = end < 0 ? this.unfinished + text : text.slice(end + 1)
    return lines.map((line) => {
      const tab = line.indexOf("\t")
      // A key may become the bound of a stretch. As a slice, it would keep its whole part in memory.
      return [[line[0], line.slice(1, tab)].join(""), line.slice(tab + 1)]
    })
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The stores.

/** How many keys it notes during a prefetch. */
const maxAsked = 256

/** A database with its stretches. */
export class Store implements RowStore {
  failure: Error | undefined
  private readonly db: Database
  private readonly stretches: Stretches
  private readonly garbage: Garbage
  private readonly importer = new Importer()
  /** The pages since the last write. Every call may ask for the first row that is due, and a seek costs as much as a call. */
  private pages = new Map<string, Page>()
  private cachedLength = 0
  private ahead: { readonly texts: Map<string, string | undefined>; readonly asked: Array<string> } | undefined
  /** Its owner, and the work in the background. The last one closes the database. */
  private users = 1
  private isClosed = false
  private isFrozen = false

  constructor(db: Database, stretches: Array<Stretch>) {
    this.db = db
    this.stretches = new Stretches(db, stretches)
    this.garbage = new Garbage(db)
    db.reserve(stretches.reduce((longest, { length }) => Math.max(longest, length), 0))
  }

  get spaces(): ReadonlyArray<string> {
    return this.stretches.spaces
  }

  get(key: string): string | undefined {
    const { ahead } = this
    if (ahead !== undefined && ahead.asked.length < maxAsked) ahead.asked.push(key)
    return this.guarded(() => ahead?.texts.has(key) === true ? ahead.texts.get(key) : this.db.get(key))
  }

  prefetch(keys: ReadonlyArray<string>): void {
    this.ahead = undefined
    try {
      const found = this.guarded(() => this.db.getMany(keys))
      this.ahead = { texts: new Map(keys.map((key, at) => [key, found[at]])), asked: [] }
    } catch (thrown) {
      // Anything else is a stop by the time limit.
      if (!(thrown instanceof Error)) throw thrown
    }
  }

  endPrefetch(): ReadonlyArray<string> {
    const { ahead } = this
    this.ahead = undefined
    return ahead === undefined ? [] : ahead.asked
  }

  set(key: string, text: string | undefined, oldLength: number): void {
    this.guarded(() => {
      invariant(!this.isFrozen, "the store of rows was changed during a checkpoint")
      if (this.cachedLength > 0) this.forgetPages()
      this.ahead = undefined
      this.db.set(key, text)
      this.stretches.note(key, text === undefined ? 0 : text.length, oldLength)
      if (text === undefined) this.garbage.note(key, lengthOf(key, oldLength))
    })
  }

  scan(interval: Interval, limit: number, reverse: boolean): Page {
    const request = `${interval.from}\t${interval.to}\t${reverse ? -limit : limit}`
    return this.guarded(() =>
      this.pages.get(request) ?? this.cache(request, this.stretches.scan(interval, limit, reverse))
    )
  }

  count(interval: Interval): number {
    return this.guarded(() => this.stretches.count(interval))
  }

  landmarks(space: string, maxCount: number): ReadonlyArray<string> {
    const all = this.stretches.within(under(space))
    return all.filter((_, at) => at % Math.ceil(all.length / maxCount) === 0).map(({ first }) => first)
  }

  take(part: string): void {
    for (const [key, text] of this.importer.take(part)) this.set(key, text, 0)
  }

  checkpoint(name: string): Effect.Effect<Attachment, Error> {
    return this.using(Effect.gen({ self: this }, function* () {
      this.isFrozen = true
      // A scan may cut stretches meanwhile.
      const all = [...this.stretches.all]
      this.guarded(() => this.garbage.save())
      for (const saving = this.stretches.saving(all); this.guarded(() => saving.next()).done !== true;) yield* rest
      yield* this.db.checkpoint(name)
      this.isFrozen = false
      return { name, parts: all.reduce((sum, stretch) => sum + partsIn(stretch), 0) }
    }))
  }

  reclaim(): Effect.Effect<void, Error> | undefined {
    const interval = this.garbage.take(this.stretches)
    return interval && this.using(this.db.compact(interval))
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.leave()
  }

  private cache(request: string, page: Page): Page {
    if (this.cachedLength > knobs.maxCachedLength) this.forgetPages()
    this.cachedLength += page.pairs.reduce(
      (sum, [key, text]) => sum + 64 + key.length + text.length,
      256 + request.length,
    )
    this.pages.set(request, page)
    return page
  }

  private forgetPages(): void {
    this.pages = new Map()
    this.cachedLength = 0
  }

  /** Keeps the store open from now on, since a snapshot may replace it before a forked fiber begins the work. */
  private using<A>(work: Effect.Effect<A, Error>): Effect.Effect<A, Error> {
    const taken = Result.try(() => this.guarded(() => this.users++))
    if (Result.isFailure(taken)) return Effect.die(taken.failure)
    return Effect.ensuring(Effect.mapError(work, (error) => this.failure ??= error), Effect.sync(() => this.leave()))
  }

  private leave(): void {
    if (--this.users === 0) this.db.close()
  }

  private guarded<A>(run: () => A): A {
    if (this.failure !== undefined) throw this.failure
    if (this.users === 0) throw new Error("the store of rows is closed")
    try {
      return run()
    } catch (cause) {
      if (isOfDisk(cause)) this.failure = cause
      throw cause
    }
  }
}

/** The checkpoints of a disk, and who still needs them. */
export class Stores implements RowStores {
  readonly files: Copies
  private readonly engine: Engine
  private readonly exporters = new Map<string, Exporter>()
  private readonly holds = new Set<{ readonly checkpoint: string }>()

  constructor(engine: Engine) {
    this.engine = engine
    this.files = new Copies(engine)
  }

  preload(): void {
    this.engine.preload?.()
  }

  open(checkpoint?: string): RowStore {
    const db = this.engine.open(checkpoint)
    return new Store(db, checkpoint === undefined ? [] : savedIn(db))
  }

  part(checkpoint: string, index: number): string {
    const exporter = this.exporters.get(checkpoint) ?? new Exporter(this.engine.read(checkpoint))
    this.exporters.set(checkpoint, exporter)
    return exporter.part(index)
  }

  hold(checkpoint: string): () => void {
    const hold = { checkpoint }
    this.holds.add(hold)
    return () => void this.holds.delete(hold)
  }

  spill(text: string): Source {
    return this.engine.spill(text)
  }

  keepOnly(checkpoint: string | undefined, end = 0): Effect.Effect<void, Error> {
    const drop = (name: string) => {
      if (name === checkpoint || this.holds.values().some((hold) => hold.checkpoint === name)) return Effect.void
      this.exporters.get(name)?.reader.close()
      this.exporters.delete(name)
      return this.engine.delete(name)
    }
    return Effect.suspend(() => {
      this.files.overtake(checkpoint, end)
      const own = this.engine.checkpoints.filter((name) => name !== this.files.received)
      return Effect.forEach(own, drop, { discard: true })
    })
  }
}
