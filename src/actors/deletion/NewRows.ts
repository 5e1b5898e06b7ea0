/**
 * One table of a deleted actor, while that still has old rows. It shows only the rows that were written since.
 *
 * @module
 */
import { Iterable, Result } from "effect"
import * as Table from "../../model/Table.ts"
import { type AnyRange, type Key, positionOf } from "../../model/table/Key.ts"
import { open } from "../../model/table/opening.ts"
import { type Placed, TableValue, type Unread } from "../../model/table/value.ts"
import type { Readable, SharedTable } from "../tables.ts"
import { type Deletion, type Deletions, markOf, marksOf, rowOf } from "./Deletions.ts"

export class NewRows implements Readable {
  /** The name of the table in marks. */
  readonly name: string
  private readonly table: SharedTable
  private readonly deletion: Deletion
  private readonly marks: TableValue

  constructor(name: string, table: SharedTable, deletion: Deletion, deletions: Deletions) {
    this.name = name
    this.table = table
    this.deletion = deletion
    this.marks = open(deletions)
  }

  has(key: Key): boolean {
    return this.marks.has(this.markOf(key))
  }

  get(key: Key): unknown {
    return this.has(key) ? open(this.table).get(key) : undefined
  }

  getBy(index: string, equals: Key): unknown {
    return this.first({ index, equals })
  }

  first(range: AnyRange): unknown {
    return Iterator.from(this.within(range)).next().value?.[1]
  }

  count(range: AnyRange): number {
    return range.index === undefined ? this.marks.count(this.marksIn(range)) : Iterable.size(this.within(range))
  }

  within(range: AnyRange): Iterable<Placed> {
    return Iterable.map(this.unread(range), ([position, read]) => [position, read()])
  }

  /** Marks lie in the order of their rows' keys. An index needs a pass over its range or over the new rows, whichever is shorter. */
  unread(range: AnyRange): Iterable<Unread> {
    const table = open(this.table)
    if (range.index === undefined) {
      const keys = Iterable.map(this.marks.keysWithin(this.marksIn(range)), (mark) => rowOf(mark).key)
      return Iterable.map(keys, (key) => [[key, key], () => table.get(key)])
    }
    if (table.count(range) > this.count({})) {
      return TableValue.of(table.definition, Iterable.map(this.within({}), ([, row]) => row), "refused").unread(range)
    }
    return Iterable.filter(table.unread(range), ([[, key]]) => this.has(key))
  }

  /** Changes the row with a key. Old rows give way if they have that key, or one of its keys in a unique index. */
  changed(key: Key, change: (table: SharedTable) => SharedTable): SharedTable {
    let table = this.has(key) ? this.table : Table.remove(this.table, key)
    while (true) {
      const result = Result.try(() => change(table))
      if (Result.isSuccess(result)) return result.success === table ? this.table : result.success
      const old = this.oldHolderIn(table, result.failure)
      if (old === undefined) throw result.failure
      table = Table.remove(table, old)
    }
  }

  private oldHolderIn(table: SharedTable, error: unknown): Key | undefined {
    if (!(error instanceof Table.DuplicateKey) || error.index === null) return undefined
    return Iterator.from(open(table).keysWithin({ index: error.index, equals: error.key })).find((key) =>
      !this.has(key)
    )
  }

  private markOf(key: Key): Key {
    return markOf(this.deletion, this.name, key)
  }

  private marksIn({ after, equals, gt, gte, lt, lte, prefix, reverse }: AnyRange): AnyRange {
    const at = (key: Key | undefined) => key === undefined ? undefined : this.markOf(key)
    const last = at(after && positionOf(after, undefined)[1])
    return {
      prefix: at(prefix) ?? [...marksOf(this.deletion), this.name],
      equals: at(equals),
      gt: at(gt),
      gte: at(gte),
      lt: at(lt),
      lte: at(lte),
      reverse,
      after: last === undefined ? undefined : [last, last],
    }
  }
}
