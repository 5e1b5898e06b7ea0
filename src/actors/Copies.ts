/**
 * Gives a run its own copies of the parts that it could change in place.
 *
 * Usually those are the parts that cannot be frozen, such as byte arrays. A handler that has tried to change a frozen part runs
 * again, and then gets copies of whole rows. Either way, only what it reads is copied, so other actors add no work and no lock.
 *
 * What it changes in a copy is written when it succeeds, and checked like any other write. A run that fails has changed nothing,
 * and no change reaches another actor through the initial state that they share.
 *
 * @module
 */
import { Cause, Exit, Result, Schema, SchemaAST } from "effect"
import { identity, memoize } from "effect/Function"
import { once } from "../internal/memoize.ts"
import * as Storable from "../model/storable/Storable.ts"
import { isMutable } from "../replicated/machine/codec/Codecs.ts"
import * as SchemaCodec from "../runtime/SchemaCodec.ts"
import type { SharedRow, Wrapping } from "./tables.ts"

/** The copy of a value, and whether it has changed since. */
interface Copy<A> {
  readonly value: A
  readonly isChanged: () => boolean
}

/** A field of a row, and how to copy it. */
interface Field {
  readonly name: string
  readonly copy: (value: unknown) => Copy<unknown>
}

/** A `Buffer` is none. */
const isPlainBytes = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array && value.constructor === Uint8Array

/** It spares the most common case the way through base64. */
const copyBytes = (bytes: Uint8Array): Copy<Uint8Array> => {
  const [before, value] = [new Uint8Array(bytes), new Uint8Array(bytes)]
  return { value, isChanged: () => value.some((byte, at) => byte !== before[at]) }
}

const fieldOf = ({ name, type }: SchemaAST.PropertySignature, form: "frozen" | "thawed"): Field => {
  const schema = Schema.make<Schema.Codec<unknown, unknown>>(type)
  const codec = SchemaCodec.make(schema)
  const finish = once(() =>
    form === "frozen" ? Storable.make(schema, { bareRecords: true, isDecoded: true }) : identity<unknown>
  )
  const textOf = (value: unknown) => Result.getOrUndefined(Result.try(() => JSON.stringify(codec.encode(value))))
  const copy = (original: unknown): Copy<unknown> => {
    if (isPlainBytes(original)) return copyBytes(original)
    const text = textOf(original)
    // Only this run can have written such a value, and it may still repair it.
    if (text === undefined) return { value: original, isChanged: () => false }
    const decoded = codec.decode(JSON.parse(text))
    if (Exit.isFailure(decoded)) throw Cause.squash(decoded.cause)
    const value = finish()(decoded.value)
    return { value, isChanged: () => textOf(value) !== text }
  }
  return { name: String(name), copy }
}

const propertiesOf = ({ schema: { ast } }: Wrapping): ReadonlyArray<SchemaAST.PropertySignature> =>
  SchemaAST.isObjects(ast) ? ast.propertySignatures.filter(({ name }) => name !== "actor") : []

const mutableFieldsOf = memoize((wrapping: Wrapping): ReadonlyArray<Field> =>
  propertiesOf(wrapping).filter(({ type }) => isMutable(type)).map((property) => fieldOf(property, "frozen"))
)

const allFieldsOf = memoize((wrapping: Wrapping): ReadonlyArray<Field> =>
  propertiesOf(wrapping).map((property) => fieldOf(property, "thawed"))
)

/** Whether the rows of this form have a part that cannot be frozen. */
export const hasMutableParts = (wrapping: Wrapping): boolean => mutableFieldsOf(wrapping).length > 0

const haveSameFields = (a: SharedRow, b: SharedRow): boolean =>
  Object.keys({ ...a, ...b }).every((name) => Object.is(a[name], b[name]))

type Write = (value: unknown) => void

/** The copies of one run. Each has a name for its row. */
export class Copies {
  private readonly all = new Map<string, Copy<unknown> & { readonly write: Write }>()
  private readonly isThawing: boolean

  constructor(parts: "mutable" | "all") {
    this.isThawing = parts === "all"
  }

  /** The copy of a row, unwrapped. */
  of(name: string, original: SharedRow, wrapping: Wrapping, write: Write): unknown {
    const known = this.all.get(name)
    if (known !== undefined) return known.value
    const fields = this.isThawing ? allFieldsOf(wrapping) : mutableFieldsOf(wrapping)
    const parts = fields.filter(({ name }) => original[name] !== undefined)
      .map(({ copy, name }) => ({ name, ...copy(original[name]) }))
    const row = { ...original, ...Object.fromEntries(parts.map(({ name, value }) => [name, value])) }
    const value = this.isThawing ? wrapping.unwrapThawed(row) : wrapping.unwrap(row)
    const isChanged = () =>
      !haveSameFields(wrapping.wrap(row.actor, value), row) || parts.some((part) => part.isChanged())
    this.all.set(name, { value, isChanged, write })
    return value
  }

  /** Call it when the run has replaced or removed a row. */
  forget(name: string): void {
    this.all.delete(name)
  }

  /** Writes the copies that have changed. */
  writeChanged(): void {
    for (const { isChanged, value, write } of [...this.all.values()]) if (isChanged()) write(value)
  }
}
