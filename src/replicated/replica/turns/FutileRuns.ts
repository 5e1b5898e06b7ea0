/**
 * Remembers the due rows whose long runs have died or met a lock, and so must run again. The next leader would
 * otherwise repeat such a run at once, before the calls that have waited for it, and lose the lead over it too.
 *
 * @module
 */

/** As long as a service waits before it tries its skipped rows again. */
const pauseMs = 10_000

/** The calls that have waited for a run have been answered by then. */
const settleMs = 1000

export class FutileRuns {
  /** By the names of their rows. Each has taken a while, so there are few. */
  private readonly runs = new Map<string, { readonly endMs: number; readonly isFirst: boolean }>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  /** Those that should not run again yet. */
  get paused(): Set<string> {
    return new Set(this.runs.entries().filter(([, { endMs }]) => this.nowMs() < endMs + pauseMs).map(([name]) => name))
  }

  note(name: string): void {
    const isFirst = !this.runs.has(name)
    const { paused } = this
    for (const other of this.runs.keys()) if (!paused.has(other)) this.runs.delete(other)
    this.runs.set(name, { endMs: this.nowMs(), isFirst })
  }

  /** Whether a row whose locks are free again must let others go first. It does so only once, or transactions could starve it. */
  givesWay(name: string): boolean {
    const run = this.runs.get(name)
    return run !== undefined && run.isFirst && this.nowMs() < run.endMs + settleMs
  }
}
