/**
 * Waits until the answers to live queries include a call. A query may have no answer for long, as when its partition is down.
 * It is then left behind, and no call waits for it until it is back.
 *
 * @module
 */

/** What the model needs of a client. */
export interface Source<Query> {
  /** Starts a timer, and returns a function that cancels it. */
  readonly after: (delayMs: number, then: () => void) => () => void
  /** Calls back once each of these queries has ended, or has handed over an answer with all that was acknowledged by now. */
  readonly whenCurrent: (queries: ReadonlySet<Query>, then: () => void) => () => void
}

/** How long one query or call may keep the others waiting. */
export const maxWaitMs = 2000

/** After this time, it is worth finding out which queries are late. */
const usualMs = 500

/** The queries of one client. */
export class CatchUp<Query> {
  private readonly behind = new Set<Query>()
  private readonly source: Source<Query>

  constructor(source: Source<Query>) {
    this.source = source
  }

  /** Waits for those of the queries that answer in time, and passes on the others. */
  wait(queries: ReadonlySet<Query>, then: (late: ReadonlySet<Query>) => void): void {
    const awaited = queries.difference(this.behind)
    const skipped = queries.difference(awaited)
    if (awaited.size === 0) return then(skipped)
    const cancelTimer = this.source.after(usualMs, () => {
      cancelWait()
      this.waitForEach(awaited, (late) => then(skipped.union(late)))
    })
    const cancelWait = this.source.whenCurrent(awaited, () => {
      cancelTimer()
      then(skipped)
    })
  }

  private waitForEach(queries: ReadonlySet<Query>, then: (late: ReadonlySet<Query>) => void): void {
    const late = new Set(queries)
    let isOver = false
    const cancelTimer = this.source.after(maxWaitMs - usualMs, () => {
      isOver = true
      for (const query of late) this.behind.add(query)
      then(new Set(late))
    })
    const arrive = (query: Query) => {
      late.delete(query)
      this.behind.delete(query)
      if (isOver || late.size > 0) return
      cancelTimer()
      then(late)
    }
    for (const query of queries) this.source.whenCurrent(new Set([query]), () => arrive(query))
  }
}
