/**
 * The latest changes that have led to a version of a table. Where they reach back to an earlier version, nobody needs to
 * compare the trees, which costs about as much as making the changes did.
 *
 * @module
 */
import { compare, type Key } from "./Key.ts"
import type { Visit } from "./tree.ts"

/** A chain breaks after so many edits without a mark. */
const maxLinked = 4096

/** How many edits all versions of a table have made since one was marked. */
export interface Unmarked {
  count: number
}

/** The change of one row. If it were a literal, V8 might see many survive a batch, and make all later ones in its old space. */
export class Edit<Row> {
  readonly key: Key
  readonly row: Row | undefined
  readonly before: Row | undefined
  /** Stand for the versions before and after it, without keeping those alive. */
  readonly from: object | undefined
  readonly to: object = {}
  /** It keeps old rows alive, so only a table that is asked to has it. */
  previous: Edit<Row> | undefined

  constructor(
    last: Edit<Row> | undefined,
    unmarked: Unmarked | undefined,
    key: Key,
    row: Row | undefined,
    before: Row | undefined,
  ) {
    this.key = key
    this.row = row
    this.before = before
    this.from = last?.to
    this.previous = unmarked !== undefined && ++unmarked.count % maxLinked > 0 ? last : undefined
  }
}

/** Visits the rows that have changed since an earlier edit, in order. Visits none and returns false if the chain is too short. */
export const visitSince = <Row>(latest: Edit<Row>, { to }: Edit<Row>, visit: Visit<Key, Row>): boolean => {
  if (latest.to === to) return true
  if (latest.from === to) {
    visit(latest.key, latest.row, latest.before)
    return true
  }
  const edits = [latest]
  for (let edit = latest; edit.from !== to; edits.push(edit = edit.previous)) {
    if (edit.previous === undefined) return false
  }
  // The sort is stable, so the last edit of each row stays ahead of its others.
  edits.sort((a, b) => compare(a.key, b.key))
  let last: Edit<Row> | undefined
  edits.forEach((edit, at) => {
    const { row } = last ??= edit
    const next = edits[at + 1]
    if (next !== undefined && compare(next.key, edit.key) === 0) return
    last = undefined
    if (row !== edit.before) visit(edit.key, row, edit.before)
  })
  return true
}
