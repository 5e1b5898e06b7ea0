/**
 * Byte arrays and instances of a user's classes cannot be frozen. So a run gets its own copy of each such part that it reads.
 *
 * What it changes in a copy is written when it succeeds, and checked like any other write. A run that fails has changed nothing,
 * and no change reaches another actor through the initial state that they share.
 *
 * @module
 */
import { Result, Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import * as Storable from "../model/storable/Storable.ts"
import { definitionOf } from "../model/table/Definition.ts"
import { isMutable } from "../replicated/machine/codec/Codecs.ts"
import { reachableFrom } from "../replicated/machine/schemaParts.ts"
import * as SchemaCodec from "../runtime/SchemaCodec.ts"
import type { StoredRow, Wrapping } from "./tables.ts"

/** A field of a row that may be changed in place. */
interface Field {
  readonly name: string
  readonly copy: (value: unknown) => unknown
  readonly areEqual: (copy: unknown, original: unknown) => boolean
}

const isBytes = (value: unknown): value is Uint8Array => value instanceof Uint8Array

const fieldOf = ({ name, type }: SchemaAST.PropertySignature): Field => {
  const schema = Schema.make<Schema.Codec<unknown, unknown>>(type)
  const codec = SchemaCodec.make(schema)
  const validateAndFreeze = Storable.make(schema, { bareRecords: true })
  const textOf = (value: unknown) => Result.getOrUndefined(Result.try(() => JSON.stringify(codec.encode(value))))
  return {
    name: String(name),
    copy: (value) =>
      isBytes(value) ? Uint8Array.prototype.slice.call(value) : validateAndFreeze(SchemaCodec.copy(codec, value)),
    areEqual: (copy, original) =>
      isBytes(copy) && isBytes(original)
        ? copy.every((byte, at) => byte === original[at])
        : textOf(copy) === textOf(original),
  }
}

/** A table within a row may be large, so it is never copied. */
const hasTable = (type: SchemaAST.AST): boolean => reachableFrom(type).some((part) => definitionOf(part) !== undefined)

const fieldsOf = memoize(({ schema: { ast } }: Wrapping): ReadonlyArray<Field> =>
  (SchemaAST.isObjects(ast) ? ast.propertySignatures : [])
    .filter(({ type }) => isMutable(type) && !hasTable(type))
    .map(fieldOf)
)

/** Whether the rows of this form have any part that a run must copy. */
export const areNeededFor = (wrapping: Wrapping): boolean => fieldsOf(wrapping).length > 0

interface Copy {
  readonly row: StoredRow
  readonly isChanged: () => boolean
  readonly write: (row: StoredRow) => void
}

/** The copies of one run. Each has a name for its row. */
export class Copies {
  private readonly all = new Map<string, Copy>()

  /** The copy of a row. One that is not frozen belongs to this run already. */
  of(name: string, original: StoredRow, wrapping: Wrapping, write: Copy["write"]): StoredRow {
    const known = this.all.get(name)
    if (known !== undefined) return known.row
    if (!Object.isFrozen(original)) return original
    const fields = fieldsOf(wrapping).filter(({ name }) => original[name] !== undefined)
    const parts = Object.fromEntries(fields.map(({ copy, name }) => [name, copy(original[name])]))
    const row = { ...original, ...parts }
    const isChanged = () => fields.some(({ areEqual, name }) => !areEqual(row[name], original[name]))
    this.all.set(name, { row, isChanged, write })
    return row
  }

  /** Call it when the run has replaced or removed a row. */
  forget(name: string): void {
    this.all.delete(name)
  }

  /** Writes the copies that have changed. */
  writeChanged(): void {
    for (const { isChanged, row, write } of [...this.all.values()]) if (isChanged()) write(row)
  }
}
