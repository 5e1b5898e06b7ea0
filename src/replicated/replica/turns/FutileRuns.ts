/**
 * Remembers the due rows whose long runs have died or met a lock, and so must run again. The next leader would
 * otherwise repeat such a run at once, before the calls that have waited for it, and lose the lead over it too.
 *
 * @module
 */

/** As long as a service waits before it tries its skipped rows again. */
const pauseMs = 10_000

export class FutileRuns {
  /** When each has ended, by the name of its row. Each has taken a while, so there are few. */
  private readonly runs = new Map<string, number>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  /** Those that should not run again yet. */
  get paused(): Set<string> {
    return new Set(this.runs.entries().filter(([, endMs]) => this.nowMs() < endMs + pauseMs).map(([name]) => name))
  }

  note(name: string): void {
    const { paused } = this
    for (const other of this.runs.keys()) if (!paused.has(other)) this.runs.delete(other)
    this.runs.set(name, this.nowMs())
  }
}
