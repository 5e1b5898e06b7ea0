/**
 * The due rows of an agenda that have died or met a lock. Their service tries all of them again after a while, or when the first
 * has its locks. A row that waits for another transaction must not wait for that.
 *
 * @module
 */
import type { DueRow } from "../../machine/due/DueRows.ts"
import type { Blocker } from "../../machine/transactions/Scheduler.ts"

export class SkippedRows<A extends { readonly row: DueRow }> {
  /** By the name of their blocker. Those that have died have none. */
  private readonly groups = new Map<
    string | undefined,
    { readonly blocker: Blocker | undefined; readonly rows: Array<A> }
  >()

  get isEmpty(): boolean {
    return this.groups.size === 0
  }

  add(one: A, blocker: Blocker | undefined): void {
    const group = this.groups.get(blocker?.rank.name)
    if (group === undefined) this.groups.set(blocker?.rank.name, { blocker, rows: [one] })
    else group.rows.push(one)
  }

  /** Removes the rows whose blocker passes `mayRun`, and returns them. A row that passes `stays` is left. By default it takes all. */
  take(
    mayRun: (blocker: Blocker | undefined) => boolean = () => true,
    stays: (one: A) => boolean = () => false,
  ): ReadonlyArray<A> {
    const free = this.groups.values().filter(({ blocker }) => mayRun(blocker)).toArray()
    for (const { blocker } of free) this.groups.delete(blocker?.rank.name)
    const taken: Array<A> = []
    for (const { blocker, rows } of free) {
      for (const one of rows) {
        if (stays(one)) this.add(one, blocker)
        else taken.push(one)
      }
    }
    for (const { row } of taken) row.isSkipped = false
    return taken
  }
}
