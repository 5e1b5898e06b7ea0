/**
 * How a collection tells the digest of a state which of its rows have changed.
 *
 * @module
 */
import type { Schema, SchemaAST } from "effect"

/**
 * Calls `visit` for each key whose row differs between two versions of a collection. A version or a row may be missing.
 */
export type ChangedRows = (
  now: unknown,
  before: unknown,
  visit: (key: string, now: unknown, before: unknown) => void,
) => void

/** The rows of a declared type. */
class Rows {
  readonly row: SchemaAST.AST
  readonly changed: ChangedRows

  constructor(row: SchemaAST.AST, changed: ChangedRows) {
    this.row = row
    this.changed = changed
  }
}

const rowsMark = "~synod/model/rows"

/** The annotation for a declared type that is an immutable collection of such rows. */
export const rows = ({ ast }: Schema.Constraint, changed: ChangedRows): { readonly [rowsMark]: unknown } => ({
  [rowsMark]: new Rows(ast, changed),
})

/** What that annotation says, if the type has it. */
export const rowsOf = ({ annotations }: SchemaAST.AST): Rows | undefined => {
  const found = annotations?.[rowsMark]
  return found instanceof Rows ? found : undefined
}
