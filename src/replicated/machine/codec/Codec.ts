/**
 * Converts between the values that handlers see and their stored form. Both directions start from the previous version, so
 * their cost follows the change, and stored fields that the Schema does not name stay where they are.
 *
 * @module
 */
import { Cause, Exit, Schema, type SchemaAST, SchemaParser } from "effect"
import { once } from "../../../internal/memoize.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { isObject, isPlain, NotStorable } from "../../../model/storable/freeze.ts"
import * as Storable from "../../../model/storable/Storable.ts"
import type { Key } from "../../../model/table/Key.ts"
import type { Row, Rows, Stored, StoredFields } from "../../../model/table/Rows.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import * as Exact from "../service/Exact.ts"
import { schemaOf } from "../service/schemaParts.ts"
import type { BeginSlice } from "../run/slice.ts"
import { diff } from "../stored/Patch.ts"
import { align, isFields, isFlat, toJson } from "../stored/Stored.ts"
import type { StateLimits } from "./StateLimits.ts"

/** A value and its stored form. */
export interface Pair {
  readonly value: unknown
  readonly stored: Stored
}

/** Who converts, and for what. */
export interface Context {
  /** Passes a stored row through the migration of this name. */
  readonly migrate: (name: string, row: Stored) => Stored
  /** The later migrations of a table that a row needs if it skips one; `undefined` if none of them reverses that. */
  readonly remainderWithout?: (name: string, later: ReadonlyArray<string>) => ReadonlyArray<string> | undefined
  /** The fields of a row that a migration reads or writes; `undefined` if they could be any. */
  readonly changedBy?: (name: string) => ReadonlyArray<string> | undefined
  /** Hears that a handler needs an index which is being built. The handler may catch the error, so that would not do. */
  readonly onIncomplete: (why: string) => void
  /** Hears of a value whose tables are about to be read whole, and of each row that a migration reads. It may throw. */
  readonly onLoad?: ((part: Row | Stored) => void) | undefined
  /** Limits the time for samples, and for indexes that are built at once. */
  readonly beginSlice?: BeginSlice
  /** Stops the program's code if it takes too long for the stored data. */
  readonly limits?: StateLimits | undefined
  /** Whether even large tables get their indexes at once. */
  readonly buildsIndexes?: boolean
  /** Hears of each table within a collection or a row. */
  readonly onInnerTable?: ((codec: Codec, rows: Rows) => void) | undefined
  /** Whether the load decides if new migrations may begin. */
  readonly beginsSteps?: boolean
  /** Hears of each table of which a load has read a row. */
  readonly onReadable?: ((table: Codec) => void) | undefined
  /** Names the row whose inner tables are being loaded. */
  readonly outerRow?: () => string
  /** The rows with mutable parts that handlers have got in this batch. Only an evaluator has them. */
  readonly lent?: Map<Row, readonly [key: Key, value: unknown]>
  /** Whether to look for changes in place, within parts that are the same objects as before. */
  readonly rechecks?: boolean
  /** Whether the Schema is that of a migration. It must name all fields, and its rows are not cached. */
  readonly isMigration?: boolean
  /** Whether every replica stores its own value. Then the fields of a struct must come in the order of its Schema. */
  readonly isCanonical?: boolean
}

/** The codec of one part of a Schema. Both functions throw a `NotStorable`. */
export interface Codec {
  /** Whether a value has parts that cannot be frozen, such as byte arrays. */
  readonly isMutable: boolean
  readonly store: (value: unknown, last: Pair | undefined, context: Context) => Stored
  readonly load: (stored: Stored, last: Pair | undefined, context: Context) => unknown
  /** The fields of a stored object that the Schema does not name, if it is a struct. */
  readonly unknownIn?: (stored: StoredFields) => StoredFields | undefined
}

export const pairOf = (value: unknown, stored: Stored | undefined): Pair | undefined =>
  stored === undefined ? undefined : { value, stored }

/** Adds a key to the path of an error. */
const within = (error: unknown, key: unknown): unknown => error instanceof NotStorable ? error.within(key) : error

/** What is wrong with stored data, without the advice that is meant for a handler. */
export const faultOf = (error: unknown): string =>
  messageOf(error).replace(/; return another value, or change the Schema$/, "")

/** Whether a part that is the same object as before may have changed anyway. */
export const mustRecheck = (codec: Codec, { rechecks }: Context): boolean => rechecks === true && codec.isMutable

/** Stores the part of a value at a key, unless it is as it was. */
export const storeAt = (
  key: unknown,
  codec: Codec,
  value: unknown,
  last: Pair | undefined,
  context: Context,
): Stored => {
  if (last !== undefined && value === last.value && !mustRecheck(codec, context)) return last.stored
  try {
    const stored = codec.store(value, last, context)
    return last !== undefined && value === last.value && diff(stored, last.stored) === undefined ? last.stored : stored
  } catch (error) {
    throw within(error, key)
  }
}

/** The blank values for which `null` has turned out to stand. */
const blanks = new WeakMap<Codec, unknown>()

/** Loads the part of a value at a key, unless it is as it was. */
export const loadAt = (
  key: unknown,
  codec: Codec,
  stored: Stored,
  last: Pair | undefined,
  context: Context,
): unknown => {
  if (stored === last?.stored && !mustRecheck(codec, context)) return last.value
  if (stored === null && blanks.has(codec)) return blanks.get(codec)
  try {
    const value = codec.load(stored, last, context)
    if (stored === null && Storable.isBlank(value)) blanks.set(codec, value)
    return value
  } catch (error) {
    throw within(error, key)
  }
}

/** The error for a change that cannot keep unknown fields. */
export const wouldLoseFields = (): NotStorable =>
  new NotStorable(
    "has stored fields that this version's Schema does not name, and this change would lose them; " +
      "add them to the Schema, or drop them with a migration",
  )

/** The codec that converts a value as a whole. Every other codec falls back on it for data in another form. */
export class Whole implements Codec {
  readonly isMutable: boolean
  private readonly lenient: () => SchemaCodec.JsonCodec<unknown>
  private readonly checked: () => SchemaCodec.JsonCodec<unknown>
  private readonly checkedExact: () => SchemaCodec.JsonCodec<unknown>
  private readonly exact: () => SchemaCodec.JsonCodec<unknown>
  private readonly strict: () => SchemaCodec.JsonCodec<unknown>

  /**
   * States pass their checks before they are stored, so only a change in place and the encoded side of a transformation need them
   * then. Loading always does: a transformation must not get what its Schema refuses.
   */
  constructor(ast: SchemaAST.AST, isMutable: boolean) {
    this.isMutable = isMutable
    this.lenient = once(() =>
      SchemaCodec.make(schemaOf(ast), { disableChecks: !isMutable && ast.encoding === undefined })
    )
    // The check of the whole row or state says more about a plain number or string.
    const disableChecks = ast.encoding === undefined && (ast._tag === "String" || ast._tag === "Number")
    this.checked = disableChecks ? this.lenient : once(() => SchemaCodec.make(schemaOf(ast)))
    this.checkedExact = once(() => Exact.make(schemaOf(ast)))
    this.exact = once(() => Exact.make(schemaOf(ast), { disableChecks: true }))
    this.strict = once(() => SchemaCodec.make(schemaOf(ast), { disableChecks: true, onExcessProperty: "error" }))
  }

  store(value: unknown, last: Pair | undefined): Stored {
    const json = this.encode(value)
    if (last !== undefined && this.isTextWithUnknownFields(last)) throw wouldLoseFields()
    if (last === undefined || typeof json !== "object" || json === null) return json
    if (!this.hasUnknownFields(last.stored)) return diff(json, last.stored) === undefined ? last.stored : json
    const known = this.encode(last.value)
    if (!isFields(json) || !isFields(known) || !isFields(last.stored)) throw wouldLoseFields()
    const fields = Object.entries(last.stored)
    const named = Object.fromEntries(fields.filter(([name]) => Object.hasOwn(known, name)))
    if (this.hasUnknownFields(named)) throw wouldLoseFields()
    return { ...Object.fromEntries(fields.filter(([name]) => !Object.hasOwn(known, name))), ...json }
  }

  load(stored: Stored, last: Pair | undefined, { isMigration, onLoad }: Context): unknown {
    if (stored === last?.stored) return last.value
    if (!isFlat(stored)) onLoad?.(stored)
    const decoded = (isMigration === true ? this.checkedExact() : this.checked()).decode(toJson(stored))
    if (Exit.isSuccess(decoded)) return decoded.value
    const fault = Cause.prettyErrors(decoded.cause)[0]?.message.replace(/\s+/g, " ").slice(0, 200)
    throw new NotStorable(`does not match its Schema (${fault})`)
  }

  /** Whether a stored value, which it can load, has more than the Schema names. */
  hasUnknownFields(stored: Stored): boolean {
    return typeof stored === "object" && stored !== null && Exit.isFailure(this.exact().decode(toJson(stored)))
  }

  /** For `Schema.fromJsonString`. */
  private isTextWithUnknownFields({ stored, value }: Pair): boolean {
    return typeof value === "object" && typeof stored === "string" && /^[[{]/.test(stored) &&
      this.encode(value) !== stored && Exit.isFailure(this.strict().decode(stored))
  }

  private encode(value: unknown): Schema.Json {
    try {
      return this.lenient().encode(value)
    } catch (error) {
      throw new NotStorable(`cannot be encoded (${messageOf(error)})`)
    }
  }
}

/** Whether a value is JSON, given an earlier version that was. */
const isJsonSince = (value: unknown, before: unknown): value is Schema.Json => {
  if (typeof value !== "object") {
    return typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)
  }
  if (value === null || value === before) return true
  if (Array.isArray(value)) {
    const known = Array.isArray(before) ? before : []
    return align(value, known).every((from, at) => from >= 0 || isJsonSince(value[at], known[at]))
  }
  if (!isObject(value) || !isPlain(value)) return false
  for (const name in value) if (!isJsonSince(value[name], isObject(before) ? before[name] : undefined)) return false
  return true
}

/** Tests whether JSON is a value of a Schema, and has no further fields. */
const exactTestOf = (ast: SchemaAST.AST): (stored: Stored) => boolean => {
  const is = Schema.is(schemaOf(ast))
  const parse = SchemaParser.decodeUnknownExit(schemaOf(ast))
  return (stored) =>
    is(stored) && (typeof stored !== "object" || Exit.isSuccess(parse(stored, { onExcessProperty: "error" })))
}

/**
 * For a Schema without transformations. Nearly all its values are their own stored form, and take no further memory. The
 * others have a NaN, an `undefined` or unknown fields.
 */
export const plain = (ast: SchemaAST.AST, general: () => Codec): Codec => {
  const validateAndFreeze = once(() => Storable.make(schemaOf(ast), { bareRecords: true }))
  /** An error costs as much as twenty rows. So after the first, a test that makes none comes first, unless only a change is checked. */
  let isOwnValue: ((stored: Stored) => boolean) | undefined
  return {
    isMutable: false,
    store: (value, last, context) => {
      if (last?.value !== last?.stored || !isJsonSince(value, last?.value)) return general().store(value, last, context)
      if (context.isCanonical !== true || typeof value !== "object") return value
      const stored = general().store(value, last, context)
      return diff(stored, value) === undefined ? value : stored
    },
    load: (stored, last, context) => {
      const known = last?.value === last?.stored ? last?.stored : undefined
      try {
        if (isJsonSince(stored, known) && (last !== undefined || isOwnValue?.(stored) !== false)) {
          return validateAndFreeze()(stored, last?.value)
        }
      } catch (error) {
        if (!(error instanceof NotStorable)) throw error
        // The test passes "12" in a union of BigInt and String, although that stands for 12n.
        if (last === undefined) isOwnValue = isOwnValue === undefined ? exactTestOf(ast) : () => false
      }
      return general().load(stored, last, context)
    },
    unknownIn: (stored) => general().unknownIn?.(stored),
  }
}

/** For values that are stored as their parts. */
export const through = (
  parts: Codec,
  toParts: (value: unknown) => unknown,
  fromParts: (parts: unknown) => unknown,
): Codec => ({
  isMutable: parts.isMutable,
  store: (value, last, context) =>
    parts.store(toParts(value), last && pairOf(toParts(last.value), last.stored), context),
  load: (stored, last, context) =>
    fromParts(parts.load(stored, last && pairOf(toParts(last.value), last.stored), context)),
  unknownIn: (stored) => parts.unknownIn?.(stored),
})

/** Asserts what the check of a state has already shown. */
export const expect = <A>(value: unknown, is: (value: unknown) => value is A): A => {
  if (is(value)) return value
  throw new NotStorable("has another type than its Schema")
}
