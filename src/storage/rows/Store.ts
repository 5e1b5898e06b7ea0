/**
 * An open store of rows, on any engine.
 *
 * @module
 */
import { Effect, Result } from "effect"
import { rest } from "../../internal/time/rest.ts"
import { type Attachment, type Interval, type Page, type RowStore, under } from "../../model/RowStore.ts"
import type { Database } from "./Engine.ts"
import { Garbage } from "./Garbage.ts"
import { Importer, partsIn } from "./parts.ts"
import { lengthOf, type Stretch, Stretches } from "./Stretches.ts"

/** The most that remembered pages may take, roughly, in UTF-16 units. */
const maxRemembered = 2 ** 17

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
  private remembered = 0
  private ahead: { readonly texts: Map<string, string | undefined>; readonly asked: Array<string> } | undefined
  /** Its owner, and the work in the background. The last one closes the database. */
  private users = 1
  private isClosed = false
  private isFrozen = false

  constructor(db: Database, stretches: Array<Stretch>) {
    this.db = db
    this.stretches = new Stretches(db, stretches)
    this.garbage = new Garbage(db)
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
    const found = Result.getOrUndefined(Result.try(() => this.guarded(() => this.db.getMany(keys))))
    this.ahead = found && { texts: new Map(keys.map((key, at) => [key, found[at]])), asked: [] }
  }

  endPrefetch(): ReadonlyArray<string> {
    const { ahead } = this
    this.ahead = undefined
    return ahead === undefined ? [] : ahead.asked
  }

  set(key: string, text: string | undefined, oldLength: number): void {
    this.guarded(() => {
      if (this.isFrozen) throw new Error("the store of rows was changed during a checkpoint")
      if (this.remembered > 0) this.forgetPages()
      this.ahead = undefined
      this.db.set(key, text)
      this.stretches.note(key, text === undefined ? 0 : text.length, oldLength)
      if (text === undefined) this.garbage.note(key, lengthOf(key, oldLength))
    })
  }

  scan(interval: Interval, limit: number, reverse: boolean): Page {
    const request = `${interval.from}\t${interval.to}\t${reverse ? -limit : limit}`
    return this.guarded(() =>
      this.pages.get(request) ?? this.remember(request, this.stretches.scan(interval, limit, reverse))
    )
  }

  count(interval: Interval): number {
    return this.guarded(() => this.stretches.count(interval))
  }

  landmarks(space: string, most: number): ReadonlyArray<string> {
    const all = this.stretches.within(under(space))
    return all.filter((_, at) => at % Math.ceil(all.length / most) === 0).map(({ first }) => first)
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

  private remember(request: string, page: Page): Page {
    if (this.remembered > maxRemembered) this.forgetPages()
    this.remembered += page.pairs.reduce(
      (sum, [key, text]) => sum + 64 + key.length + text.length,
      256 + request.length,
    )
    this.pages.set(request, page)
    return page
  }

  private forgetPages(): void {
    this.pages = new Map()
    this.remembered = 0
  }

  private using<A>(work: Effect.Effect<A, Error>): Effect.Effect<A, Error> {
    return Effect.acquireUseRelease(
      Effect.sync(() => this.guarded(() => this.users++)),
      () => Effect.mapError(work, (error) => this.failure ??= error),
      () => Effect.sync(() => this.leave()),
    )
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
      // A handler may overflow the stack while it reads a row.
      if (cause instanceof Error && !(cause instanceof RangeError)) this.failure = cause
      throw cause
    }
  }
}
