/**
 * What all tables of one Schema share: how to find the keys of a row.
 *
 * @module
 */
import { Formatter, Schema, type SchemaAST } from "effect"
import { ofText } from "../hash.ts"
import { checked, isSame, Key } from "./Key.ts"
import { type Header, type IndexKeys, noKeys, Row, type Stored } from "./Rows.ts"
import { type Code, codeOf, functionOf, type KeyOf, roughFingerprintOf, type Selector } from "./Selector.ts"

/** What the maker of a table knows about how it stores an author's values. It only refuses and explains. */
export interface Layout {
  /** Whether a row has nothing but the fields that the maker has put around a value. */
  readonly isWrapper: (row: Stored) => boolean
  /** What is wrong with a row that the Schema refuses, if it is in another layout. */
  readonly misfitOf: (row: Stored) => string | undefined
  /** Why a migration of these fields would miss the value in such a wrapper, if so. */
  readonly objectionTo: (fields: ReadonlyArray<string>) => string | undefined
}

/** Describes rows that have one key in a unique index, because they were stored before it. */
export const collision = (index: string, indexKey: Key, keys: ReadonlyArray<Key | undefined>): string =>
  `the rows ${keys.map((key) => JSON.stringify(key)).join(" and ")} both have the key ${JSON.stringify(indexKey)} ` +
  `in the unique index "${index}"`

/** Another row has the same key in a unique index, or in the table itself if `index` is `null`. */
export class DuplicateKey extends Schema.TaggedError<DuplicateKey>()("DuplicateKey", {
  index: Schema.NullOr(Schema.String),
  key: Key,
}) {
  /** The fault, without a cure. */
  get problem(): string {
    const where = this.index === null ? "" : ` in the unique index "${this.index}"`
    return `another row has the key ${JSON.stringify(this.key)}${where}`
  }

  override get message(): string {
    return `${this.problem}: use another key, or remove that row first`
  }
}

export interface IndexDefinition {
  readonly name: string
  readonly isUnique: boolean
  /** The key of a row in the index, or `undefined` if the index leaves it out. */
  readonly keyOf: (row: unknown) => Key | undefined
  /** Differs after an edit of the function itself, but not of one that it calls. */
  readonly code: Code
  /** The index's latest refusal, in any table of this process. Where every replica runs a handler, each looks at it before and after. */
  refusal: DuplicateKey | undefined
}

/** The name of the rows' weights in `Header.built`. */
export const weights = "~weight"

/** The entry of `Header.built` with the fingerprint of a table's own `weight`. Older versions expect 0 under `weights`. */
export const weightFunction = "~weight function"

/** The index that lists the rows whose keys in an index, or whose weights, a version could not find out. */
export const unplacedIn = (index: string): string => `~unplaced in ${index}`

const identityPrefix = "~identity of "

/** The entry of `Header.built` with the exact fingerprint of an index. The entry of its own name has the rough one. */
const identityOf = (index: string): string => identityPrefix + index

/** The entry of `Header.built` with the fingerprint of the table's own `key`. */
export const keyFunction: string = identityOf("~key")

/** Whether an entry of `Header.built` only says more about another one, or about the key. */
export const isNote = (entry: string): boolean => entry === weightFunction || entry.startsWith(identityPrefix)

/** The options of `Table.schema`, without their types. */
export interface Options {
  readonly key: Selector
  readonly indexes?: { readonly [name: string]: Selector }
  readonly unique?: { readonly [name: string]: Selector }
  readonly due?: Selector
  readonly dueDate?: Selector
  readonly weight?: (row: unknown) => number
  readonly protected?: boolean
}

/** The options that say when a row is due. Each makes an index of its name. */
export const dueIndexes = ["due", "dueDate"] as const
export type DueIndex = typeof dueIndexes[number]

const indexOf = (name: string, keyOf: KeyOf<unknown>, isUnique: boolean): IndexDefinition => {
  if (name === "__proto__") throw new TypeError(`an index cannot be named "${name}"; give it another name`)
  const what = `the key of a row in the index "${name}"`
  return {
    name,
    isUnique,
    code: codeOf(keyOf),
    refusal: undefined,
    keyOf: (row) => {
      const key = keyOf(row)
      return key === undefined || key === null ? undefined : checked(key, what)
    },
  }
}

const dueIndexOf = (name: DueIndex, due: KeyOf<unknown>): IndexDefinition => ({
  ...indexOf(name, (row) => {
    const time = due(row)
    if (time === undefined || time === null || Number.isFinite(time)) return time
    throw new TypeError(
      `a row is due at ${Formatter.format(time)}; use milliseconds since 1970, or undefined for never`,
    )
  }, false),
  code: codeOf(due),
})

const builtBy = (key: number, indexes: ReadonlyArray<IndexDefinition>, weight: Code | undefined): Header["built"] => ({
  ...Object.fromEntries(indexes.map(({ code, name }) => [name, roughFingerprintOf(code)])),
  [weights]: 0,
  ...weight && { [weightFunction]: roughFingerprintOf(weight), [identityOf(weights)]: ofText(weight.identity) },
  ...Object.fromEntries(indexes.map(({ code, name }) => [identityOf(name), ofText(code.identity)])),
  [keyFunction]: key,
})

/** A sum of fractions would depend on the order of the changes, and differ after a snapshot. */
const whole = (weight: number): number => {
  if (Number.isSafeInteger(weight)) return weight
  throw new TypeError(`the weight of a row is ${Formatter.format(weight)}; use a whole number`)
}

/** The key, the indexes and the weight of rows. Each function throws if it gets an invalid result from the user's. */
export class Definition {
  readonly row: SchemaAST.AST
  readonly keyOf: (row: unknown) => Key
  /** Of the option `key`. */
  readonly keyCode: Code
  readonly keyFingerprint: number
  readonly indexes: ReadonlyArray<IndexDefinition>
  /** The indexes that say when rows are due. */
  readonly dueIndexes: ReadonlyArray<DueIndex>
  readonly weightOf: (row: unknown) => number
  /** Of the option `weight`, or of its default. */
  readonly weightCode: Code
  /** The header of a table whose rows all come from `rowOf`. */
  readonly header: Header
  /** Whether an operator may only read it. */
  readonly isProtected: boolean
  readonly options: Options
  /** A row's key and its keys in all indexes begin with so many equal parts, which name its owner. Its maker may set this. */
  ownerLength = 0
  /** Its maker sets this if the rows are its own wrapping of an author's values. */
  layout: Layout | undefined = undefined

  constructor(row: SchemaAST.AST, options: Options) {
    const { indexes = {}, key, unique = {}, weight = () => 1 } = options
    if (typeof indexes === "function" || typeof unique === "function") {
      throw new TypeError(`an index has no name; write "indexes" and "unique" like { email: "email" }`)
    }
    const ofIndex = (name: string, selector: Selector) => functionOf(selector, row, `the index "${name}"`)
    const ofTime = (name: string, selector: Selector) => functionOf(selector, row, `the index "${name}"`, "time")
    const named = [
      ...Object.entries(indexes).map(([name, selector]) => indexOf(name, ofIndex(name, selector), false)),
      ...Object.entries(unique).map(([name, selector]) => indexOf(name, ofIndex(name, selector), true)),
    ]
    const ownKeyOf = functionOf(key, row, "the key of a table")
    const taken = dueIndexes.find((due) => named.some(({ name }) => name === due))
    if (taken !== undefined) {
      throw new TypeError(`the index "${taken}" belongs to the option of that name; use the option, or another name`)
    }
    const twice = Object.keys(unique).find((name) => Object.hasOwn(indexes, name))
    if (twice !== undefined) throw new TypeError(`"${twice}" is both in "indexes" and in "unique"; remove one of them`)
    this.row = row
    this.options = options
    this.isProtected = options.protected === true
    this.keyOf = (row) => checked(ownKeyOf(row), "the key of a row")
    this.keyCode = codeOf(ownKeyOf)
    this.keyFingerprint = ofText(this.keyCode.identity)
    const due = dueIndexes.flatMap((name) =>
      options[name] === undefined ? [] : [dueIndexOf(name, ofTime(name, options[name]))]
    )
    this.indexes = [...named, ...due]
    this.dueIndexes = dueIndexes.filter((name) => options[name] !== undefined)
    this.weightOf = (row) => whole(weight(row))
    this.weightCode = codeOf(weight)
    const built = builtBy(this.keyFingerprint, this.indexes, options.weight && this.weightCode)
    this.header = { kind: "Table", built, migrations: [] }
  }

  /** Whether an entry of a stored header is about an index that this definition would have built in the same way. */
  agreesWith({ built }: Header, entry: string): boolean {
    const index = entry.startsWith(identityPrefix) ? entry.slice(identityPrefix.length) : entry
    const decisive = Object.hasOwn(built, identityOf(index)) ? identityOf(index) : index
    const own = this.header.built
    return Object.hasOwn(built, index) && Object.hasOwn(own, index) && built[decisive] === own[decisive]
  }

  /** Whether a version with this `key` has made the table of a stored header, or has served it. */
  hasKeyOf({ built }: Header): boolean {
    return built[keyFunction] === this.keyFingerprint
  }

  /** Whether a stored header lacks the exact fingerprint of this key, or that of an index, as one of an earlier release does. */
  isRoughIn(header: Header): boolean {
    const isMissing = (entry: string) => entry.startsWith(identityPrefix) && !(entry in header.built)
    return !this.hasKeyOf(header) || Object.keys(this.header.built).some(isMissing)
  }

  /** Throws if there is no index of that name. */
  index(name: string): IndexDefinition {
    for (const index of this.indexes) if (index.name === name) return index
    const names = this.indexes.map(({ name }) => `"${name}"`).join(", ") || "none"
    throw new TypeError(`the table has no index "${name}"; it has ${names}`)
  }

  keysOf(value: unknown): IndexKeys {
    let keys: Record<string, Key> | undefined
    for (const { keyOf, name } of this.indexes) {
      const key = keyOf(value)
      if (key !== undefined) (keys ??= {})[name] = key
    }
    return keys ?? noKeys
  }

  /** A new row for a table with this header. */
  rowOf(value: unknown, { migrations }: Header): Row {
    const row = new Row(undefined, this.keysOf(value), this.weightOf(value), migrations.length)
    row.value = value
    row.decodedFor = this
    return row
  }

  /** The indexes in which a row has other keys than its value gives now, and `weights` if it has another weight. */
  mismatchesOf(row: Row, value: unknown): ReadonlyArray<string> {
    const names = this.weightOf(value) === row.weight ? [] : [weights]
    for (const { keyOf, name } of this.indexes) if (!isSame(keyOf(value), row.keyIn(name))) names.push(name)
    return names
  }
}

/** The annotation under which the Schema of a table keeps its definition. */
export const definitionMark = "~synod/model/table"

/** The definition, if this is the Schema of a table. */
export const definitionOf = ({ annotations }: SchemaAST.AST): Definition | undefined => {
  const found = annotations?.[definitionMark]
  return found instanceof Definition ? found : undefined
}
