/**
 * The codecs of structs, records, lists and unions. Their stored form is their JSON.
 *
 * @module
 */
import { Array as Arr, type Schema } from "effect"
import { isObject, NotStorable, type Properties } from "../../../model/storable/freeze.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { Rows, type Stored, type StoredFields } from "../../../model/table/Rows.ts"
import { maxInnerRows } from "../limits.ts"
import { tablesWithin } from "../stored/moves.ts"
import {
  align,
  fieldOf,
  isFields,
  isFlat,
  isList,
  rowsWithin,
  setField,
  toJson,
  untransformed,
} from "../stored/Stored.ts"
import {
  type Codec,
  type Context,
  expect,
  loadAt,
  type Pair,
  pairOf,
  storeAt,
  type Whole,
  wouldLoseFields,
} from "./Codec.ts"

export interface Field {
  readonly name: string
  /** For its value; `undefined` if a transformation decides whether the field is there at all. */
  readonly codec: Codec | undefined
  /** For a struct with only this field. It knows what to do if the field is missing. */
  readonly alone: Whole
  /** Whether it may be missing, and then stays so. */
  readonly isOptional: boolean
  /** Makes its value if it is a table without a default, and new in this version. */
  readonly empty: (() => unknown) | undefined
}

const only = <A>(fields: { readonly [name: string]: A }, name: string): Record<string, A> =>
  Object.fromEntries(Object.entries(fields).filter(([other]) => other === name))

const partOf = (last: Pair | undefined, name: string): Pair | undefined =>
  isFields(last?.stored) && isObject(last.value) ? pairOf(last.value[name], fieldOf(last.stored, name)) : undefined

/**
 * Whether a field would read the `null` that stands for `undefined` as `null`. Then only leaving it out keeps the two apart. A
 * state that every replica converts must come out as in older versions.
 */
const takesNull = (codec: Codec, context: Context): boolean =>
  context.isCanonical !== true && loadAt("", codec, null, undefined, context) === null

export class Struct implements Codec {
  readonly isMutable: boolean
  private readonly fields: ReadonlyArray<Field>
  private readonly names: ReadonlySet<string>
  private readonly whole: Whole

  constructor(fields: ReadonlyArray<Field>, whole: Whole) {
    this.isMutable = whole.isMutable
    this.fields = fields
    this.names = new Set(fields.map(({ name }) => name))
    this.whole = whole
  }

  store(value: unknown, last: Pair | undefined, context: Context): Stored {
    const properties = expect(value, isObject)
    const stored: Record<string, Stored> = {}
    const old = isFields(last?.stored) ? last.stored : undefined
    const values = isObject(last?.value) ? last.value : undefined
    for (const { alone, codec, isOptional, name } of this.fields) {
      const known = old && values && pairOf(values[name], fieldOf(old, name))
      if (codec === undefined) {
        const before = known && { value: { [name]: known.value }, stored: { [name]: known.stored } }
        const isSame = before !== undefined && known?.value === properties[name] && !alone.isMutable
        Object.assign(stored, isSame ? before.stored : alone.store(only(properties, name), before))
      } else if (Object.hasOwn(properties, name)) {
        if (isOptional && properties[name] === undefined && takesNull(codec, context)) continue
        setField(stored, name, storeAt(name, codec, properties[name], known, context))
      }
    }
    const unknown = old && this.unknownIn(old)
    return unknown === undefined ? stored : { ...stored, ...unknown }
  }

  load(stored: Stored, last: Pair | undefined, context: Context): unknown {
    if (!isFields(stored)) return this.whole.load(stored, last, context)
    if (Object.hasOwn(stored, untransformed)) throw new NotStorable("was stored by a Schema with a transformation")
    const [unnamed] = context.isMigration === true ? Object.keys(this.unknownIn(stored) ?? {}) : []
    if (unnamed !== undefined) {
      const cure = "name it there, or use Actor.storedTable for the table of an actor"
      throw new NotStorable(`is not in the Schema "from", and would be lost; ${cure}`, [unnamed])
    }
    const value: Record<string, unknown> = {}
    for (const field of this.fields) {
      const { codec, isOptional, name } = field
      const part = fieldOf(stored, name)
      if (codec !== undefined && part !== undefined) {
        setField(value, name, loadAt(name, codec, part, partOf(last, name), context))
      } else if (part !== undefined || !isOptional) Object.assign(value, this.loadAlone(field, stored, context))
    }
    return value
  }

  unknownIn(stored: StoredFields): StoredFields | undefined {
    let unknown: Record<string, Stored> | undefined
    for (const name in stored) {
      const part = this.names.has(name) ? undefined : stored[name]
      if (part !== undefined) setField(unknown ??= {}, name, part)
    }
    return unknown
  }

  /** A new table begins empty, unless another one has gone: then it may have been renamed. */
  private loadAlone({ alone, empty, name }: Field, stored: StoredFields, context: Context): unknown {
    if (empty === undefined || context.isMigration === true) return alone.load(only(stored, name), undefined, context)
    const gone = Object.keys(stored).find((other) =>
      !this.names.has(other) && (stored[other] instanceof Rows || tablesWithin(stored[other]).some(() => true))
    )
    if (gone === undefined) return { [name]: empty() }
    throw new NotStorable(`is new, and the stored "${gone}" is not in the Schema: rename or drop that`, [name])
  }
}

const mapFields = <A, B>(
  fields: { readonly [name: string]: A },
  map: (part: A, name: string) => B,
): Record<string, B> => {
  const mapped: Record<string, B> = {}
  for (const [name, part] of Object.entries(fields)) setField(mapped, name, map(part, name))
  return mapped
}

/** The codec of a record. */
export const record = (entry: Codec, whole: Whole): Codec => ({
  isMutable: whole.isMutable,
  store: (value, last, context) =>
    mapFields(
      expect<Properties>(value, isObject),
      (part, name) => storeAt(name, entry, part, partOf(last, name), context),
    ),
  load: (stored, last, context) =>
    isFields(stored)
      ? mapFields(stored, (part, name) => loadAt(name, entry, part, partOf(last, name), context))
      : whole.load(stored, last, context),
})

const isArray: (value: unknown) => value is ReadonlyArray<unknown> = Array.isArray

/** The earlier version of a list, or an empty one if that had another form. */
const listsOf = (last: Pair | undefined): readonly [ReadonlyArray<unknown>, ReadonlyArray<Stored>] =>
  isList(last?.stored) && isArray(last.value) && last.value.length === last.stored.length
    ? [last.value, last.stored]
    : [[], []]

/** The codec of a tuple without optional elements. */
export const tuple = (elements: ReadonlyArray<Codec>, whole: Whole): Codec => ({
  isMutable: whole.isMutable,
  store: (value, last, context) => {
    const parts = expect(value, isArray)
    const [values, old] = listsOf(last)
    const stored = elements.map((codec, at) => storeAt(at, codec, parts[at], pairOf(values[at], old[at]), context))
    return stored.every((part, at) => part === old[at]) ? old : stored
  },
  load: (stored, last, context) => {
    if (!isList(stored) || stored.length !== elements.length) return whole.load(stored, last, context)
    const [values, old] = listsOf(last)
    return Arr.zipWith(elements, stored, (codec, part) => [codec, part] as const)
      .map(([codec, part], at) => loadAt(at, codec, part, pairOf(values[at], old[at]), context))
  },
})

/** The codec of an array. Elements have no keys, unless `keyOf` gives them some; see `predecessorsOf`. */
export const list = (element: Codec, whole: Whole, keyOf?: (element: unknown) => unknown): Codec => ({
  isMutable: whole.isMutable,
  store: (value, last, context) => {
    const parts = expect(value, isArray)
    const [values, old] = listsOf(last)
    const haveUnknownFields = (places: ReadonlySet<number>) => {
      const gone = old.filter((_, at) => places.has(at))
      // A single element with a collection inside goes by its place. To look at it would cost more than its change.
      return (gone.length > 1 || isFlat(gone)) && whole.hasUnknownFields(gone)
    }
    const origins = keyOf === undefined
      ? predecessorsOf(parts, values, haveUnknownFields)
      : align(parts.map(keyOf), values.map(keyOf))
    return origins.map((from, at) => storeAt(at, element, parts[at], pairOf(values[from], old[from]), context))
  },
  load: (stored, last, context) => {
    if (!isList(stored)) return whole.load(stored, last, context)
    const [values, old] = listsOf(last)
    const origins = align(stored, old)
    return stored.map((part, at) => {
      const origin = origins[at]
      const from = origin !== undefined && origin >= 0 ? origin : at
      return loadAt(at, element, part, pairOf(values[from], old[from]), context)
    })
  },
})

/**
 * For each element, the position of the old one that it is or replaces, or -1. Unknown fields follow a changed element that
 * keeps its first field. Throws if it is unclear where they belong.
 */
const predecessorsOf = (
  now: ReadonlyArray<unknown>,
  before: ReadonlyArray<unknown>,
  haveUnknownFields: (places: ReadonlySet<number>) => boolean,
): ReadonlyArray<number> => {
  const origins = align(now, before)
  if (!origins.includes(-1)) return origins
  const gone = goneFrom(origins, before.length)
  if (gone.size === 0) return origins
  const [name] = gone.values().map((at) => before[at]).filter(isObject).flatMap(Object.keys).filter((name) =>
    name !== "_tag"
  )
  const idOf = (element: unknown) => name === undefined ? undefined : partAt(element, [name])
  const olds = Map.groupBy(gone, (at) => idOf(before[at]))
  const news = Map.groupBy(now.filter((_, at) => origins[at] === -1), idOf)
  const matched = origins.map((from, at) => {
    const id = from < 0 ? idOf(now[at]) : undefined
    const same = id !== undefined && news.get(id)?.length === 1 ? olds.get(id) : undefined
    return same?.length === 1 && same[0] !== undefined ? same[0] : from
  })
  const left = goneFrom(matched, before.length)
  if (left.size > 0 && matched.includes(-1) && haveUnknownFields(left)) throw wouldLoseFields()
  return matched.map((from, at) => from < 0 && left.has(at) ? at : from)
}

const goneFrom = (origins: ReadonlyArray<number>, length: number): ReadonlySet<number> => {
  const stays = new Uint8Array(length)
  const gone = new Set<number>()
  for (const origin of origins) if (origin >= 0) stays[origin] = 1
  for (let at = stays.indexOf(0); at >= 0; at = stays.indexOf(0, at + 1)) gone.add(at)
  return gone
}

/** A member of a union. `fits` and `mayLoad` are quick, and false only if they are sure. */
export interface Member {
  readonly codec: Codec
  readonly fits: (value: unknown) => boolean
  readonly is: (value: unknown) => boolean
  readonly mayLoad: (stored: Stored) => boolean
  /** Slower and seldom unsure. Unlike a load that fails, it makes no error. */
  readonly mayDecode: (json: Schema.Json) => boolean
}

/** Leaves out the first members, if those cannot load a value. */
const fromFirstLikely = (members: ReadonlyArray<Member>, stored: Stored): ReadonlyArray<Member> => {
  // A table may be on the disk.
  if (tablesWithin(stored).some(() => true) || rowsWithin(stored) > maxInnerRows) return members
  const json = isFlat(stored) ? stored : toJson(stored)
  return members.slice(Math.max(0, members.findIndex(({ mayDecode }) => mayDecode(json))))
}

/** The codec of a union. As in Effect, the first member that matches counts. */
export class Union implements Codec {
  readonly isMutable: boolean
  private readonly members: ReadonlyArray<Member>
  private readonly whole: Whole
  /** The stored values that one member has loaded, and another would store. They are in an older form. */
  private readonly converted = new WeakSet<object>()

  constructor(members: ReadonlyArray<Member>, whole: Whole) {
    this.isMutable = whole.isMutable
    this.members = members
    this.whole = whole
  }

  store(value: unknown, last: Pair | undefined, context: Context): Stored {
    const member = this.memberOf(value)
    const before = this.memberOfPair(last)
    if (member === undefined) return this.whole.store(value, last)
    if (member === before) return member.codec.store(value, last, context)
    const stored = member.codec.store(value, undefined, context)
    // What an older log has acknowledged must be stored anyway.
    const isAmbiguous = typeof value === "number" && !Number.isFinite(value) && context.isCanonical !== true &&
      this.members.some((other) => other !== member && other.fits(stored) && other.is(stored))
    if (isAmbiguous) {
      throw new NotStorable(`is ${value}, which would be read as a string; use Schema.Finite, or tag the members`)
    }
    if (!isFields(stored) || !isFields(last?.stored)) return stored
    const unknown = before?.codec.unknownIn?.(last.stored)
    return unknown === undefined ? stored : { ...stored, ...member.codec.unknownIn?.(unknown) }
  }

  load(stored: Stored, last: Pair | undefined, context: Context): unknown {
    const candidates = this.members.filter(({ mayLoad }) => mayLoad(stored))
    const before = this.memberOfPair(last)
    // Effect tries a BigInt first, wherever it stands.
    if (typeof stored === "string" && candidates.length > 1) return this.whole.load(stored, undefined, context)
    for (
      const member of candidates.length > 1 && last === undefined ? fromFirstLikely(candidates, stored) : candidates
    ) {
      try {
        const value = member.codec.load(stored, member === before ? last : undefined, context)
        if (candidates.length > 1 && !member.is(value)) continue
        if (typeof stored === "object" && stored !== null && this.memberOf(value) !== member) this.converted.add(stored)
        return value
      } catch (error) {
        if (!(error instanceof NotStorable) || candidates.length === 1) throw error
      }
    }
    return this.whole.load(stored, undefined, context)
  }

  unknownIn(stored: StoredFields): StoredFields | undefined {
    let unknown: StoredFields | undefined = stored
    for (const { codec, mayLoad } of this.members) if (unknown && mayLoad(stored)) unknown = codec.unknownIn?.(unknown)
    return unknown === stored ? undefined : unknown
  }

  private memberOf(value: unknown): Member | undefined {
    const fitting = this.members.filter(({ fits }) => fits(value))
    return fitting.length === 1 ? fitting[0] : fitting.find(({ is }) => is(value))
  }

  private memberOfPair(last: Pair | undefined): Member | undefined {
    if (last === undefined || typeof last.stored !== "object" || last.stored === null) return undefined
    return this.converted.has(last.stored) ? undefined : this.memberOf(last.value)
  }
}
