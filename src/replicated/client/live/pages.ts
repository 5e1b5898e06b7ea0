/**
 * A long list as several live queries. Each page but the last keeps the cursor at which it ends, and the next begins there. So
 * pages grow and shrink, and never overlap or leave a gap.
 *
 * @module
 */
import { Array as Arr, Effect, Option, Predicate, Semaphore, Stream } from "effect"
import { checkOptions } from "../../../internal/options.ts"
import { type Cursor, maxPageLimit, type Page, type Paging } from "../../../model/table/paging.ts"
import type { Exit } from "../../wire/messages.ts"
import type { ReplicatedClient } from "../ReplicatedClient.ts"
import { decodeAll, liveQueries, prepare, type Prepared, sourceOf } from "./sources.ts"
import type { Follow } from "./View.ts"

/** The rows that are loaded, as of one moment. */
export interface Pages<out Row> {
  readonly rows: ReadonlyArray<Row>
  readonly hasMore: boolean
  /** Asks for the rows after these, which come with a later element. Running it again changes nothing. */
  readonly loadMore: Effect.Effect<void>
}

/** The options of `Live.pages`. */
export interface PagesOptions {
  /** How many rows to load at a time, up to 1,000. */
  readonly size: number
}

/** If splits add more pages than this, the last ones are dropped. A flood of rows must not fill the client's memory. */
const maxSplits = 64

/** The query of one page. */
interface Asked extends Prepared {
  readonly until: Cursor | undefined
}

type Answered = readonly [Asked, Page<unknown>]

/** The queries whose pages have had rows. */
const wasFilled = new WeakSet<object>()

/**
 * Where a page and its halves should end. One that has lost its rows joins the next. One that never had any stays: if its handler
 * filters rows, it would be joined and split off again for ever.
 */
const endsOf = ([{ procedure, until }, { next, rows, split }]: Answered): ReadonlyArray<Cursor> => {
  if (rows.length > 0) wasFilled.add(procedure)
  if (until === undefined || (rows.length === 0 && Option.isNone(next) && wasFilled.has(procedure))) return []
  const middle = split ?? Option.getOrUndefined(next)
  return middle === undefined ? [until] : [middle, until]
}

const isPage = (answer: unknown): answer is Page<unknown> =>
  Predicate.hasProperty(answer, "next") && Option.isOption(answer.next)

const noPage = "the procedure behind Live.pages does not answer with a page; give it the success Table.Page(Row)"
const ignoresUntil = 'the handler behind Live.pages ignores its cursors; pass "after" and "until" on to Table.page'

/** The pages of one stream. */
class Pager {
  follow: Follow = () => {}
  asked: ReadonlyArray<Asked> = []
  private loads = 0
  /** The queries by their cursors. */
  private known = new Map<string, Asked>()
  private readonly lock = Semaphore.makeUnsafe(1)
  private readonly ask: (paging: Omit<Paging, "limit">) => Effect.Effect<Prepared, unknown>

  constructor(ask: Pager["ask"]) {
    this.ask = ask
  }

  /** Asks for pages that end at these cursors, and one more. Does nothing if the pages are no longer those of `seen`. */
  cutAt(ends: ReadonlyArray<Cursor>, seen: Pager["asked"]): Effect.Effect<void, unknown> {
    return this.lock.withPermit(Effect.suspend(() => seen === this.asked ? this.askFor(ends, this.loads) : Effect.void))
  }

  /** The count of loads changes together with the queries, so that no answer pairs the old cursor with the new count. */
  private askFor(ends: ReadonlyArray<Cursor>, loads: number): Effect.Effect<void, unknown> {
    const entryOf = (until: Cursor | undefined, at: number) => {
      const paging = { ...ends[at - 1] && { after: ends[at - 1] }, ...until && { until } }
      const name = JSON.stringify(paging)
      const known = this.known.get(name)
      return Effect.map(known ? Effect.succeed(known) : this.ask(paging), (one) => [name, { ...one, until }] as const)
    }
    return Effect.map(Effect.forEach([...ends.slice(0, loads + maxSplits), undefined], entryOf), (entries) => {
      this.loads = loads
      this.known = new Map(entries)
      this.asked = [...this.known.values()]
      this.follow(this.asked.map(({ procedure }) => procedure))
    })
  }

  /** The rows of these answers, unless a page has outgrown its answer. Splits the large ones. */
  take(exits: ReadonlyArray<Exit>): Effect.Effect<ReadonlyArray<Pages<unknown>>, unknown> {
    const { asked, loads } = this
    if (exits.length !== asked.length) return Effect.succeed([])
    return Effect.gen({ self: this }, function* () {
      const pages = yield* decodeAll(asked, exits)
      if (!pages.every(isPage)) return yield* Effect.die(new Error(noPage))
      const [ends, closed] = [Arr.zip(asked, pages).flatMap(endsOf), pages.slice(0, -1)]
      const next = pages.at(-1)?.next.pipe(Option.getOrUndefined)
      if (Arr.dedupe([...ends, next]).length <= ends.length) return yield* Effect.die(new Error(ignoresUntil))
      const hasGap = closed.some(({ next }) => Option.isSome(next))
      if (hasGap || closed.some(({ split }) => split !== undefined)) yield* this.cutAt(ends, asked)
      const loadMore = next === undefined ? Effect.void : this.loadAfter(next, loads)
      return hasGap ? [] : [{ rows: pages.flatMap(({ rows }) => rows), hasMore: next !== undefined, loadMore }]
    })
  }

  /** Does nothing if another load has come first. */
  private loadAfter(cursor: Cursor, loads: number): Effect.Effect<void> {
    return this.lock.withPermit(Effect.suspend(() => {
      const ends = this.asked.flatMap(({ until }) => until ? [until] : [])
      return loads === this.loads ? Effect.orDie(this.askFor([...ends, cursor], loads + 1)) : Effect.void
    }))
  }
}

/**
 * Follows the first pages of a list, which has neither gaps nor repeats while rows come and go. The procedure takes
 * `Table.Paging`, passes it on to `Table.page`, and answers with a `Table.Page`.
 */
export const pages = <Row, E, R>(
  query: (paging: Paging) => Stream.Stream<Page<Row>, E, R>,
  options: PagesOptions,
): Stream.Stream<Pages<Row>, E, R | ReplicatedClient> => {
  checkOptions("Live.pages", options, { size: "number" })
  if (typeof query !== "function") {
    throw new TypeError("the query of Live.pages is no function; pass Service.live.Procedure without calling it")
  }
  const limit = options?.size
  if (!Number.isInteger(limit) || limit < 1 || limit > maxPageLimit) {
    throw new RangeError(`the size of live pages is ${limit}; use a whole number from 1 to ${maxPageLimit}`)
  }
  const all = Effect.gen(function* () {
    const context = yield* Effect.context<R>()
    const pager = new Pager((cursors) =>
      Effect.provideContext(prepare(sourceOf("the query of Live.pages", query({ ...cursors, limit }))), context)
    )
    yield* pager.cutAt([], pager.asked)
    const begin = (follow: Follow) => (pager.follow = follow)(pager.asked.map(({ procedure }) => procedure))
    return (yield* liveQueries).all(begin).pipe(Stream.mapEffect((exits) => pager.take(exits)), Stream.flattenIterable)
  })
  // The query decodes its own rows and errors.
  return Stream.unwrap(all) as Stream.Stream<Pages<Row>, E, R | ReplicatedClient>
}
