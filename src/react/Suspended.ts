/**
 * Keeps the queries of suspended components running. React mounts nothing of a boundary before all its queries have answers, and
 * does not say when it gives a render up. So a query goes on while another is awaited that was read at about the same time.
 *
 * @module
 */

interface Hold {
  /** When a render has last read the query. */
  readMs: number
  /** It counts as awaited until React has had the time to render its answer. */
  isAwaited: boolean
  readonly release: () => void
}

/** How long a render may take, and how long React may take to begin one. */
const renderMs = 1000

export class Suspended<Query> {
  private readonly holds = new Map<Query, Hold>()

  /** Keeps a query until `release` is called. Returns the function to call when it has its answer. */
  hold(query: Query, release: () => void): () => void {
    const hold: Hold = { readMs: Date.now(), isAwaited: true, release }
    this.holds.get(query)?.release()
    this.holds.set(query, hold)
    const endWait = () => {
      hold.isAwaited = false
      this.releaseUnneeded()
    }
    return () => void setTimeout(endWait, renderMs)
  }

  noteRead(query: Query): void {
    const hold = this.holds.get(query)
    if (hold !== undefined) hold.readMs = Date.now()
  }

  private releaseUnneeded(): void {
    const awaited = this.holds.values().filter(({ isAwaited }) => isAwaited).toArray()
    for (const [query, { readMs, release }] of this.holds) {
      if (awaited.some((other) => Math.abs(other.readMs - readMs) < renderMs)) continue
      this.holds.delete(query)
      release()
    }
  }
}
