/**
 * Finds the index keys and the weight of a stored row, even if this program cannot read all of it.
 *
 * A function needs only the fields that it reads, and the text of most functions shows which those are. If a key cannot be found
 * out, the row is *unplaced* in that index. It could then belong to any range, so reads by that index fail, and name the row.
 *
 * @module
 */
import { Record, Result, SchemaAST } from "effect"
import { once } from "../../../internal/memoize.ts"
import { fieldsOfClass } from "../../../model/storable/declarations.ts"
import { type Definition, unplacedIn, weightFunction, weights } from "../../../model/table/Definition.ts"
import { isSame, type Key, spanOf } from "../../../model/table/Key.ts"
import { type Header, noKeys, type Row, type Rows } from "../../../model/table/Rows.ts"
import { fieldOf, isFields } from "../stored/Stored.ts"
import { type Context, Whole } from "./Codec.ts"

/** The names of some fields of a row; `undefined` stands for all that it may have. */
export type FieldNames = ReadonlyArray<string> | undefined

/** The fields of a struct or a class, unless a transformation mixes them. */
export const fieldsOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.PropertySignature> | undefined => {
  const struct = (ast.encoding?.length === 1 ? fieldsOfClass(ast) : undefined) ?? ast
  const isPlain = SchemaAST.isObjects(struct) && struct.encoding === undefined && struct.indexSignatures.length === 0
  return isPlain ? struct.propertySignatures : undefined
}

/** The fields that an arrow function reads, if it destructures its row, or uses it only as in `row.name`. */
export const fieldsReadBy = (text: string): FieldNames => {
  const [, pattern] = /^\(\s*(?:\{([\w\s,:]*)\}\s*)?\)\s*=>/.exec(text)?.map((part = "") => part) ?? []
  if (pattern !== undefined) return Array.from(pattern.matchAll(/(?<=^\s*|,\s*)\w+/g), String)
  const [, row, body] = /^\(?\s*(\w+)\s*\)?\s*=>(.*)$/s.exec(text) ?? []
  if (body === undefined) return undefined
  const names = Array.from(
    body.matchAll(new RegExp(`\\b${row}\\b(?:\\??\\.([\\p{IDC}$]+))?`, "gu")),
    ([, name]) => name,
  )
  return names.every((name) => name !== undefined) ? names : undefined
}

const overlap = (a: FieldNames, b: FieldNames): boolean =>
  a?.length !== 0 && (a === undefined || b === undefined || a.some((name) => b.includes(name)))

/** An index, or the weights, in words. */
export const indexInWords = (name: string): string => name === weights ? "the weight" : `the index "${name}"`

/** What `Definition.rowOf` runs, in words. */
export const allFunctions = "the function of an index or of the weight"

/** Runs some of the program's code for one row. Throws if that takes too long. */
export type RunStep = <A>(code: string, run: () => A) => A

/** The function of an index, or of the weights. */
interface Placer {
  readonly name: string
  readonly keyOf: (row: unknown) => Key | undefined
  readonly reads: FieldNames
  /** The codec of just those fields. */
  readonly part: Whole | undefined
  /** The index of its unplaced rows. */
  readonly unplaced: string
}

const placersOf = ({ indexes, row, weightCode, weightOf }: Definition): ReadonlyArray<Placer> =>
  [...indexes, { name: weights, keyOf: weightOf, code: weightCode }].map(({ code, keyOf, name }) => {
    const names = code.reads ?? fieldsReadBy(code.text)
    // Any other property, such as a getter, may read all fields.
    const fields = names?.map((wanted) => fieldsOf(row)?.find((field) => field.name === wanted))
    const part = fields?.every((field) => field !== undefined)
      ? new Whole(new SchemaAST.Objects([...new Set(fields)], []), false)
      : undefined
    return { name, keyOf, reads: part && names, part, unplaced: unplacedIn(name) }
  })

/** Where a row is in the indexes, and what it weighs. */
export type Position = Pick<Row, "keys" | "weight">

const keyIn = ({ keys, weight }: Position, name: string): Key | undefined =>
  name === weights ? weight : fieldOf(keys, name)

/** The functions of one table. Among the names of indexes, `weights` stands for the weights. */
export class Placement {
  private readonly definition: Definition
  private readonly placers: () => ReadonlyArray<Placer>

  constructor(definition: Definition) {
    this.definition = definition
    this.placers = once(() => placersOf(definition))
  }

  /** The stored indexes that stay right if a migration changes these fields. */
  unaffectedBy(changed: FieldNames, header: Header): ReadonlyArray<string> {
    return this.placers().filter(({ name, reads }) => this.isBuilt(name, header) && !overlap(reads, changed))
      .map(({ name }) => name)
  }

  /** The indexes in which any row is unplaced. */
  withUnplaced({ contents }: Rows): ReadonlyArray<string> {
    const hasAny = (index: string) => contents.first(spanOf({ index })) !== undefined
    return this.placers().filter(({ unplaced }) => hasAny(unplaced)).map(({ name }) => name)
  }

  /** The indexes in which two positions differ. */
  differences(a: Position, b: Position): ReadonlyArray<string> {
    return this.placers().filter(({ name, unplaced }) =>
      !isSame(keyIn(a, name), keyIn(b, name)) || unplaced in a.keys !== unplaced in b.keys
    ).map(({ name }) => name)
  }

  /** The position of a stored row. `value` is `undefined` if this program cannot read the row. */
  of(row: Row, value: unknown, header: Header, context: Context, runStep: RunStep): Position {
    const usual = value === undefined
      ? undefined
      : Result.try(() => runStep(allFunctions, () => this.definition.rowOf(value, header)))
    if (usual !== undefined && Result.isSuccess(usual)) return usual.success
    const keys: Record<string, Key> = {}
    let weight = 0
    for (const placer of this.placers()) {
      const key = this.find(placer, row, value, header, context, runStep)
      if (key === "unknown") keys[placer.unplaced] = true
      else if (placer.name === weights) weight = Number(key.found)
      else if (key.found !== undefined) keys[placer.name] = key.found
    }
    return { keys: Record.isEmptyRecord(keys) ? noKeys : keys, weight }
  }

  private find(
    { keyOf, name, part, reads, unplaced }: Placer,
    row: Row,
    value: unknown,
    header: Header,
    context: Context,
    runStep: RunStep,
  ): { readonly found: Key | undefined } | "unknown" {
    const { stored, version } = row
    const isAffected = header.migrations.slice(version).some((step) => overlap(reads, context.changedBy?.(step)))
    if (value === undefined && isAffected) return "unknown"
    const readable = () =>
      part?.load(isFields(stored) ? Record.filter(stored, (_, one) => overlap([one], reads)) : {}, undefined, context)
    const computed = value === undefined && part === undefined
      ? undefined
      : Result.try(() => runStep(indexInWords(name), () => keyOf(value ?? readable())))
    if (computed !== undefined && Result.isSuccess(computed)) return { found: computed.success }
    // The row keeps what the same function has given it. But older versions of Synod dropped keys that they could not find.
    const found = keyIn(row, name)
    const isKept = !isAffected && this.isBuilt(name, header) && !(unplaced in row.keys)
    return isKept && (found !== undefined || computed === undefined) ? { found } : "unknown"
  }

  private isBuilt(name: string, header: Header): boolean {
    const { definition } = this
    return definition.agreesWith(header, name) &&
      (name !== weights || header.built[weightFunction] === definition.header.built[weightFunction])
  }
}
