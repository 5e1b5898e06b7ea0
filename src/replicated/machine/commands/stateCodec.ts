/**
 * Writes and reads a state in the JSON of its Schema, so that no large table takes one long step.
 *
 * @module
 */
import { Cause, Exit, identity, Iterable, type Schema, SchemaAST, SchemaGetter, SchemaTransformation } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import { NotStorable } from "../../../model/storable/freeze.ts"
import * as Storable from "../../../model/storable/Storable.ts"
import { type Definition, definitionOf } from "../../../model/table/Definition.ts"
import { textOf } from "../../../model/table/Key.ts"
import { isFromRows } from "../../../model/table/schema.ts"
import { TableValue } from "../../../model/table/value.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { isMutable } from "../codec/Codecs.ts"
import { type Difference, ofRow } from "../stored/differences.ts"
import * as Exact from "../service/Exact.ts"
import { schemaOf } from "../service/schemaParts.ts"
import { itemsOf, LazyJson, listed, piecesOf } from "../snapshot/json.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"
import { hasAmbiguous, isAmbiguous, namingCodec } from "./ambiguous.ts"
import { differenceOf, noteRows } from "./Digest.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Gives the tables within a Schema another encoding, and its ambiguous unions too.

type AST = SchemaAST.AST

/**
 * Returns a function that encodes a table, or decodes one: the new Schema is used in one direction only. `rows` is the
 * Schema of the table's usual form, an array of rows.
 */
type Replace = (definition: Definition, rows: AST) => (value: unknown) => unknown

const isPassedThrough = ({ transformation }: SchemaAST.Link): boolean =>
  transformation._tag === "Transformation" && transformation.encode === SchemaGetter.passthrough()

/** A Schema for any value. An optional key stays optional. */
const anyFor = ({ context }: AST): AST => new SchemaAST.Any(undefined, undefined, undefined, context)

/** The new encoding of a table; `undefined` if a user's transformation looks at its rows. A default does not. */
const ofTable = ([first, ...later]: SchemaAST.Encoding, definition: Definition, replace: Replace) => {
  // A table that also decodes an older form has its own form first.
  const [rows] = SchemaAST.isUnion(first.to) ? first.to.types : [first.to]
  if (rows === undefined || !isFromRows(first.transformation) || !later.every(isPassedThrough)) return
  const convert = replace(definition, rows)
  return [
    new SchemaAST.Link(anyFor(first.to), SchemaTransformation.transform({ decode: convert, encode: convert })),
    ...later.map(({ to, transformation }) => new SchemaAST.Link(anyFor(to), transformation)),
  ] as const
}

/** A union whose values come back as they were. */
const unambiguous = (ast: AST): AST =>
  rebuilt(SchemaAST.toType(ast), identity, [
    new SchemaAST.Link(anyFor(ast), SchemaTransformation.transform(namingCodec(ast))),
  ])

/** A copy of a node with other inner nodes, or with another encoding. */
const rebuilt = (ast: AST, inner: (ast: AST) => AST, encoding: SchemaAST.Encoding | undefined): AST => {
  const common = [ast.annotations, ast.checks, encoding, ast.context] as const
  switch (ast._tag) {
    case "Declaration": {
      const { encodingChecks, encodingRun, run, typeParameters } = ast
      return new SchemaAST.Declaration(typeParameters.map(inner), run, ...common, encodingChecks, encodingRun)
    }
    case "Arrays": {
      const { elements, encodingChecks, isMutable, rest } = ast
      return new SchemaAST.Arrays(isMutable, elements.map(inner), rest.map(inner), ...common, encodingChecks)
    }
    case "Objects":
      return new SchemaAST.Objects(
        ast.propertySignatures.map(({ name, type }) => new SchemaAST.PropertySignature(name, inner(type))),
        ast.indexSignatures.map(({ parameter, type }) => new SchemaAST.IndexSignature(parameter, inner(type))),
        ...common,
        ast.encodingChecks,
      )
    case "Union":
      return new SchemaAST.Union(ast.types.map(inner), ast.options, ...common, ast.encodingChecks)
    case "Suspend":
      return new SchemaAST.Suspend(() => inner(ast.thunk()), ...common)
    default:
      return ast
  }
}

/**
 * Makes a function that replaces the encodings of tables. It leaves alone the tables within a value that is transformed
 * as a whole after they are encoded, because that transformation expects their rows.
 */
const replaceTables = (replace: Replace | undefined): (ast: AST) => AST => {
  const known = new Map<AST, AST>()
  const make = (ast: AST): AST => {
    const { encoding } = ast
    if (encoding === undefined) return isAmbiguous(ast) ? unambiguous(ast) : rebuilt(ast, replaced, undefined)
    const definition = definitionOf(ast)
    if (definition !== undefined) {
      return replace === undefined ? ast : rebuilt(ast, identity, ofTable(encoding, definition, replace) ?? encoding)
    }
    const [first, ...later] = encoding
    const follow = (link: SchemaAST.Link) =>
      link === encoding.at(-1) ? new SchemaAST.Link(replaced(link.to), link.transformation) : link
    return rebuilt(ast, identity, [follow(first), ...later.map(follow)])
  }
  const replaced = (ast: AST): AST => {
    const result = known.get(ast) ?? make(ast)
    known.set(ast, result)
    return result
  }
  return replaced
}

/** A Schema whose ambiguous unions give their values back as they were, except within tables. */
export const withNamedTypes = (ast: AST): AST => hasAmbiguous(ast) ? replaceTables(undefined)(ast) : ast

// ---------------------------------------------------------------------------------------------------------------------
// Decodes a state in steps, by building its large tables first.

/** Decodes JSON in one step. */
export type Decode = (json: unknown) => Exit.Exit<unknown, Schema.SchemaError>

/** The functions that build the tables of one Schema. */
interface Kind {
  readonly definition: Definition
  readonly decodeRows: Decode
  /** Checks and freezes a row. */
  readonly validateAndFreeze: (row: unknown) => unknown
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
  invariant(Array.isArray(exit.value), "the rows of a table were not decoded as an array")
  return exit.value
}

/** Whether these rows pass the check of a new state. If not, that check finds the fault again, and reports it. */
const areValid = (rows: ReadonlyArray<unknown>, { validateAndFreeze }: Kind): boolean => {
  try {
    for (const row of rows) validateAndFreeze(row)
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
    return Exact.make(schemaOf(this.replaced(ast)), { disableChecks: true }).decode
  }

  private kindOf(definition: Definition, rows: SchemaAST.AST): Kind {
    const row = schemaOf(definition.row)
    return {
      definition,
      decodeRows: this.decoderOf(rows),
      validateAndFreeze: this.isChecked ? Storable.make(row, { bareRecords: true }) : identity,
      difference: differenceOf(row),
    }
  }

  /** The first pass only finds the large tables, if there are any. The second gets them ready-made. */
  private *inSteps(decode: Decode, json: unknown): Work<ReturnType<Decode>> {
    const [wanted, built] = [new Map<ReadonlyArray<unknown>, Kind>(), new Map<unknown, TableValue>()]
    const first = this.decodeIn({ left: knobs.rowsAtOnce, wanted, built }, decode, json)
    if (wanted.size === 0) return first
    for (const [rows, kind] of wanted) built.set(rows, yield* this.build(rows, kind))
    return this.decodeIn({ left: 0, wanted: undefined, built }, decode, json)
  }

  private decodeIn(pass: Pass, decode: Decode, json: unknown): ReturnType<Decode> {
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
    let [isFrozen, digest] = [true, 0]
    for (let from = 0; from < json.length; from += knobs.rowsPerStep) {
      const rows = rowsIn(yield* this.inSteps(decodeRows, json.slice(from, from + knobs.rowsPerStep)))
      table = table.withNew(rows)
      isFrozen &&= areValid(rows, kind)
      if (isFrozen) digest = digest + digestOf(rows, kind) | 0
      yield rows.length * costOfRow
    }
    if (!isFrozen) return table
    if (this.isChecked) Storable.noteValidated(table)
    noteRows(table, digest)
    return table
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Encodes a state at once, except for the rows of its large tables. Those never change, so they can wait until their
// text is written.

type Encode = (value: unknown) => unknown

/** Encodes the states of one Schema. */
export class StateWriter {
  /** How many more rows the present value may encode, and whether it has left any for later. */
  private left = 0
  private isLazy = false
  private readonly ast: SchemaAST.AST
  private encodeState: Encode | undefined
  private readonly replaced = replaceTables(({ row }, rows) => {
    let encode: Encode | undefined
    const canWait = !isMutable(row)
    return (table) => this.ofTable(table, encode ??= this.encoderOf(rows), canWait)
  })

  constructor({ ast }: Schema.Constraint) {
    this.ast = ast
  }

  /** The JSON of a state, which may be lazy. Throws if the state does not match its Schema, now or while it is written. */
  encode(state: unknown): unknown {
    const { isLazy, json } = this.encoded(this.encodeState ??= this.encoderOf(this.ast), state)
    return isLazy ? new LazyJson(() => piecesOf(json, Infinity)) : json
  }

  private encoderOf(ast: SchemaAST.AST): Encode {
    return SchemaCodec.make(schemaOf(this.replaced(ast)), { disableChecks: true })
      .encode
  }

  private encoded(encode: Encode, value: unknown): { readonly json: unknown; readonly isLazy: boolean } {
    this.left = knobs.rowsAtOnce
    this.isLazy = false
    const json = encode(value)
    return { json, isLazy: this.isLazy }
  }

  private ofTable(table: unknown, encodeRows: Encode, canWait: boolean): unknown {
    invariant(table instanceof TableValue, "the Schema of a table has let another value through")
    if (canWait && table.size > this.left) {
      this.isLazy = true
      return new LazyJson(() => listed("[", this.chunksOf(table, encodeRows), "]"))
    }
    this.left -= table.size
    return encodeRows(Array.from(table))
  }

  private chunksOf(table: TableValue, encodeRows: Encode): Iterable<Iterable<string>> {
    return Iterable.flatMap(Iterable.chunksOf(table, knobs.itemsAtOnce), (rows): Iterable<Iterable<string>> => {
      const { isLazy, json } = this.encoded(encodeRows, rows)
      invariant(Array.isArray(json), "the rows of a table were not encoded as an array")
      return isLazy ? json.map((row) => piecesOf(row, Infinity)) : [[itemsOf(json)]]
    })
  }
}
