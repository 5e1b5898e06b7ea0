/**
 * A long list as several live queries. Each page but the last keeps the cursor at which it ends, and the next begins there. So
 * pages grow and shrink, and never overlap or leave a gap.
 *
 * @module
 */
import { SynodError } from "./errors.ts"
import { type Invocation, nameOf, type Result } from "./Invocation.ts"
import { maxSplits } from "./limits.ts"
import type { Query } from "./LiveQueries.ts"
import type { LivePages, Rows } from "./types.ts"
import { snapshotOf, View, type ViewParts } from "./views.ts"

/** The JSON of a cursor. */
type Cursor = string

/** The JSON of a `Table.Page`. */
interface Page {
  readonly rows: ReadonlyArray<unknown>
  readonly next: unknown
  readonly split?: unknown
}

/** The query of one page. */
interface Slice {
  readonly after: Cursor | undefined
  readonly until: Cursor | undefined
  readonly query: Query
  hadRows: boolean
}

/** The invocation that asks for the rows between two cursors. */
export type Between = (cursors: { readonly after?: unknown; readonly until?: unknown }) => Invocation

const isPage = (value: unknown): value is Page =>
  typeof value === "object" && value !== null && "next" in value && "rows" in value && Array.isArray(value.rows)

const cursorOf = (json: unknown): Cursor | undefined =>
  json === null || json === undefined ? undefined : JSON.stringify(json)

/**
 * Where a page and its halves should end. One that has lost its rows joins the next. One that never had any stays: if its handler
 * filters rows, it would be joined and split off again for ever.
 */
const endsOf = ({ hadRows, until }: Slice, { next, rows, split }: Page): ReadonlyArray<Cursor> => {
  if (until === undefined || (rows.length === 0 && next === null && hadRows)) return []
  const middle = cursorOf(split ?? next)
  return middle === undefined ? [until] : [middle, until]
}

export class PagesView extends View<Rows<unknown>> implements LivePages<unknown> {
  private slices: ReadonlyArray<Slice> = []
  private loads = 0
  private isLoadingMore = false
  /** Whether it was asked for more before its first answer, while a page may show the rows from its server. */
  private wantsMore = false
  /** Where the pages on display end, if there are more rows. */
  private ends: ReadonlyArray<Cursor> | undefined
  private readonly between: Between

  constructor(key: string, between: Between, parts: ViewParts) {
    super(key, parts)
    this.between = between
  }

  readonly loadMore = (): void => {
    const { ends, value } = this
    this.wantsMore = value.status === "loading"
    if (value.status !== "success" || ends === undefined || this.isLoadingMore) return
    this.extend(value.data, ends)
    this.notify()
  }

  update(): boolean {
    const answered: Array<readonly [Slice, Page]> = []
    for (const slice of this.slices) {
      const { isBehind, result } = slice.query
      if (result === undefined || isBehind) continue
      if (result instanceof SynodError || result._tag !== "Success") return this.fail(result)
      if (!isPage(result.value)) return this.die("does not answer with a page: give it the success Table.Page(Row)")
      slice.hadRows ||= result.value.rows.length > 0
      answered.push([slice, result.value])
    }
    return answered.length > 0 && answered.length === this.slices.length && this.take(answered)
  }

  protected begin(): void {
    this.slices = []
    this.loads = 0
    this.isLoadingMore = false
    this.cutAt([])
  }

  /** Shows the rows of these pages, unless one has outgrown its answer. Splits the large ones. */
  private take(answered: ReadonlyArray<readonly [Slice, Page]>): boolean {
    const pages = answered.map(([, page]) => page)
    const closed = pages.slice(0, -1)
    const ends = answered.flatMap(([slice, page]) => endsOf(slice, page))
    const next = cursorOf(pages.at(-1)?.next)
    if (new Set([...ends, next]).size <= ends.length) {
      return this.die('ignores its cursors: pass "after" and "until" on to Table.page')
    }
    const hasGap = closed.some((page) => page.next !== null)
    if (hasGap || closed.some(({ split }) => split !== undefined)) this.cutAt(ends)
    if (hasGap) return false
    this.ends = next === undefined ? undefined : [...ends, next]
    this.isLoadingMore = false
    const rows = pages.flatMap((page) => page.rows)
    const data = { rows, hasMore: next !== undefined, isLoadingMore: false }
    this.value = { status: "success", data }
    if (this.wantsMore && this.ends !== undefined) this.extend(data, this.ends)
    this.wantsMore = false
    return true
  }

  private extend(shown: Rows<unknown>, ends: ReadonlyArray<Cursor>): void {
    this.loads++
    this.isLoadingMore = true
    this.value = { status: "success", data: { ...shown, isLoadingMore: true } }
    this.cutAt(ends)
  }

  /** Asks for pages that end at these cursors, and for one more. */
  private cutAt(ends: ReadonlyArray<Cursor>): void {
    const { queries, slices } = this
    this.slices = [...ends.slice(0, this.loads + maxSplits), undefined].map((until, at) => {
      const after = ends[at - 1]
      const known = slices.find((slice) => slice.after === after && slice.until === until)
      if (known !== undefined) return known
      const invocation = this.between({
        ...after && { after: JSON.parse(after) },
        ...until && { until: JSON.parse(until) },
      })
      return { after, until, query: this.with.liveQueries.add(invocation, this, queries), hadRows: false }
    })
    this.follow(this.slices.map(({ query }) => query))
  }

  private fail(result: Result): true {
    const snapshot = snapshotOf(this.between({}), result)
    if (snapshot.status === "failure") this.value = snapshot
    return true
  }

  private die(fault: string): true {
    return this.fail(new SynodError("Defect", `${nameOf(this.between({}))} ${fault}`))
  }
}
