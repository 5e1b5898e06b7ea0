/**
 * The rows that one step of a list, a purge or a deletion may go through. Each row costs time by its size, so a step ends by that too.
 *
 * @module
 */
import { Iterable } from "effect"
import type { Call } from "../../replicated/ReplicatedService.ts"
import { maxPortionLength } from "../limits.ts"

export class Portion {
  private rows: number
  private length: number

  /** Where every replica runs old calls again, those must keep their outcome. So there only the number of rows counts. */
  constructor(rows: number, { refuse }: Pick<Call, "refuse">) {
    this.rows = rows
    this.length = refuse === undefined ? Infinity : maxPortionLength
  }

  /** Whether the step must end. If not, it has taken all the rows that it was offered. */
  get isFull(): boolean {
    return this.rows <= 0 || this.length <= 0
  }

  /** Takes rows up to the one that fills it, however large that is. It reads none after that. */
  take<Row>(rows: Iterable<Row>, lengthOf: (row: Row) => number): ReadonlyArray<Row> {
    const taken: Array<Row> = []
    if (this.isFull) return taken
    for (const row of rows) {
      taken.push(row)
      this.rows--
      this.length -= lengthOf(row)
      if (this.isFull) break
    }
    return taken
  }

  /** Takes rows, and says whether another one follows. */
  page<Row>(
    rows: Iterable<Row>,
    lengthOf: (row: Row) => number,
  ): readonly [rows: ReadonlyArray<Row>, hasMore: boolean] {
    const taken: Array<Row> = []
    for (const row of rows) {
      if (this.isFull) return [taken, true]
      taken.push(...this.take(Iterable.of(row), lengthOf))
    }
    return [taken, false]
  }

  /** The `limit` with which `Table.page` ends a page of these rows in time. */
  limitFor<Row>(rows: Iterable<Row>, lengthOf: (row: Row) => number): number {
    return Math.max(1, this.take(rows, lengthOf).length)
  }
}
