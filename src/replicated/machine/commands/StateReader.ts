/**
 * Decodes a state in steps, by building its large tables first.
 *
 * @module
 */
import { Cause, Exit, Schema, type SchemaAST } from "effect"
import * as Storable from "../../../model/storable/Storable.ts"
import { NotStorable } from "../../../model/storable/NotStorable.ts"
import { noteKept } from "../../../model/storable/tables.ts"
import type { Definition } from "../../../model/table/Definition.ts"
import { textOf } from "../../../model/table/Key.ts"
import { TableValue } from "../../../model/table/value.ts"
import { type Difference, noteRows, ofRow } from "../digest/differences.ts"
import { differenceOf } from "./Digest.ts"
import * as Exact from "../Exact.ts"
import { replaceTables } from "./replaceTables.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"

/** How many rows one value may decode at once, and how many a step adds to a large table. */
const rowsAtOnce = 1024
const rowsPerStep = 256

type Decode = (json: unknown) => Exit.Exit<unknown, Schema.SchemaError>

/** The functions that build the tables of one Schema. */
interface Kind {
  readonly definition: Definition
  readonly decodeRows: Decode
  /** Checks and freezes a row. */
  readonly keep: (row: unknown) => unknown
  readonly difference: Difference
}

/** One run of a decoder. */
interface Pass {
  /** How many more rows it may decode. */
  left: number
  /** The tables that it has left empty, by their JSON; `undefined` if it must leave none. */
  readonly wanted: Map<ReadonlyArray<unknown>, Kind> | undefined
  readonly built: ReadonlyMap<unknown, TableValue>
}

const rowsIn = (exit: ReturnType<Decode>): ReadonlyArray<unknown> => {
  if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
  if (!Array.isArray(exit.value)) throw new Error("the rows of a table were not decoded as an array")
  return exit.value
}

/** Whether these rows pass the check of a new state. If not, that check finds the fault again, and reports it. */
const areKept = (rows: ReadonlyArray<unknown>, { keep }: Kind): boolean => {
  try {
    for (const row of rows) keep(row)
    return true
  } catch (error) {
    if (error instanceof NotStorable) return false
    throw error
  }
}

const digestOf = (rows: ReadonlyArray<unknown>, { definition: { keyOf }, difference }: Kind): number =>
  rows.reduce((sum: number, row) => sum + ofRow(textOf(keyOf(row)), difference(row, undefined)) | 0, 0)

/** Decodes the states of one Schema. */
export class StateReader {
  private pass: Pass | undefined
  private readonly isChecked: boolean
  private readonly whole: Decode
  private readonly ast: SchemaAST.AST
  private decodeState: Decode | undefined
  private readonly replaced = replaceTables((definition, rows) => {
    let kind: Kind | undefined
    return (json) => this.tableOf(json, kind ??= this.kindOf(definition, rows))
  })

  /** `whole` decodes a state in one step. */
  constructor(schema: Schema.Constraint, whole: Decode) {
    this.isChecked = !Storable.isUnchecked(schema)
    this.whole = whole
    this.ast = schema.ast
  }

  /**
   * Gives the same result as `whole`, which also takes over wherever a table is not an array of valid rows. The rows of
   * large tables are checked and have their digests taken on the way, so neither is a long step later.
   */
  *decode(json: unknown): Work<ReturnType<Decode>> {
    const decodeState = this.decodeState ??= this.decoderOf(this.ast)
    let decoded: ReturnType<Decode>
    try {
      decoded = yield* this.inSteps(decodeState, json)
    } catch {
      // The whole decoder reads an older form, or reports the fault with its full path.
      return this.whole(json)
    }
    return Exit.isSuccess(decoded) ? decoded : this.whole(json)
  }

  private decoderOf(ast: SchemaAST.AST): Decode {
    return Exact.make(Schema.make<Schema.Codec<unknown, unknown>>(this.replaced(ast)), { disableChecks: true }).decode
  }

  private kindOf(definition: Definition, rows: SchemaAST.AST): Kind {
    const row = Schema.make<Schema.Codec<unknown, unknown>>(definition.row)
    return {
      definition,
      decodeRows: this.decoderOf(rows),
      keep: this.isChecked ? Storable.make(row, { bareRecords: true }) : (kept) => kept,
      difference: differenceOf(row),
    }
  }

  /** The first pass only finds the large tables, if there are any. The second gets them ready-made. */
  private *inSteps(decode: Decode, json: unknown): Work<ReturnType<Decode>> {
    const [wanted, built] = [new Map<ReadonlyArray<unknown>, Kind>(), new Map<unknown, TableValue>()]
    const first = this.run({ left: rowsAtOnce, wanted, built }, decode, json)
    if (wanted.size === 0) return first
    for (const [rows, kind] of wanted) built.set(rows, yield* this.build(rows, kind))
    return this.run({ left: 0, wanted: undefined, built }, decode, json)
  }

  private run(pass: Pass, decode: Decode, json: unknown): ReturnType<Decode> {
    this.pass = pass
    try {
      return decode(json)
    } finally {
      this.pass = undefined
    }
  }

  private tableOf(json: unknown, kind: Kind): TableValue {
    const { pass } = this
    if (pass === undefined || !Array.isArray(json)) throw new Error("a table is not an array of rows")
    const built = pass.built.get(json)
    if (built?.definition === kind.definition) return built
    if (pass.wanted !== undefined && json.length > pass.left) {
      pass.wanted.set(json, kind)
      return TableValue.of(kind.definition, [], "refused")
    }
    pass.left -= json.length
    return TableValue.of(kind.definition, rowsIn(kind.decodeRows(json)), "refused")
  }

  private *build(json: ReadonlyArray<unknown>, kind: Kind): Work<TableValue> {
    const { decodeRows, definition } = kind
    let table = TableValue.of(definition, [], "refused")
    let [isKept, digest] = [true, 0]
    for (let from = 0; from < json.length; from += rowsPerStep) {
      const rows = rowsIn(yield* this.inSteps(decodeRows, json.slice(from, from + rowsPerStep)))
      table = table.withNew(rows)
      isKept &&= areKept(rows, kind)
      if (isKept) digest = digest + digestOf(rows, kind) | 0
      yield rows.length * costOfRow
    }
    if (!isKept) return table
    if (this.isChecked) noteKept(table)
    noteRows(table, digest)
    return table
  }
}
