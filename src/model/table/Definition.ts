/**
 * What all tables of one Schema share: how to find the keys of a row.
 *
 * @module
 */
import { Formatter, type SchemaAST } from "effect"
import type { IndexDefinition } from "./Index.ts"
import { checked, type Key } from "./Key.ts"

/** Returns the key of a row in an index. Without one, the index leaves the row out. */
export type KeyOf<Row> = (row: Row) => Key | null | undefined

/** The options of `Table.schema`, without their types. */
export interface Options {
  readonly key: (row: unknown) => Key
  readonly indexes?: { readonly [name: string]: KeyOf<unknown> }
  readonly unique?: { readonly [name: string]: KeyOf<unknown> }
  readonly due?: KeyOf<unknown>
  readonly dueDate?: KeyOf<unknown>
  readonly weight?: (row: unknown) => number
}

/** The options that say when a row is due. Each makes an index of its name. */
export const dueIndexes = ["due", "dueDate"] as const
export type DueIndex = typeof dueIndexes[number]

const indexOf = (name: string, keyOf: KeyOf<unknown>, isUnique: boolean): IndexDefinition => {
  const what = `the key of a row in the index "${name}"`
  return {
    name,
    isUnique,
    refusal: undefined,
    keyOf: (row) => {
      const key = keyOf(row)
      return key === undefined || key === null ? undefined : checked(key, what)
    },
  }
}

const dueIndexOf = (name: DueIndex, due: KeyOf<unknown>): IndexDefinition =>
  indexOf(name, (row) => {
    const time = due(row)
    if (time === undefined || time === null || Number.isFinite(time)) return time
    throw new TypeError(
      `a row is due at ${Formatter.format(time)}; use milliseconds since 1970, or undefined for never`,
    )
  }, false)

/** A sum of fractions would depend on the order of the changes, and differ after a snapshot. */
const whole = (weight: number): number => {
  if (Number.isSafeInteger(weight)) return weight
  throw new TypeError(`the weight of a row is ${Formatter.format(weight)}; use a whole number`)
}

/** The key, the indexes and the weight of rows. Each function throws if it gets an invalid result from the user's. */
export class Definition {
  readonly row: SchemaAST.AST
  readonly keyOf: (row: unknown) => Key
  readonly indexes: ReadonlyArray<IndexDefinition>
  /** Those of the indexes that say when rows are due. */
  readonly dueIndexes: ReadonlyArray<DueIndex>
  /** 0 for a missing row. */
  readonly weightOf: (row: unknown) => number

  constructor(row: SchemaAST.AST, options: Options) {
    const { indexes = {}, key, unique = {}, weight = () => 1 } = options
    if (typeof indexes === "function" || typeof unique === "function") {
      throw new TypeError(`an index has no name; write "indexes" and "unique" like { email: (row) => row.email }`)
    }
    const named = [
      ...Object.entries(indexes).map(([name, keyOf]) => indexOf(name, keyOf, false)),
      ...Object.entries(unique).map(([name, keyOf]) => indexOf(name, keyOf, true)),
    ]
    const taken = dueIndexes.find((due) => named.some(({ name }) => name === due))
    if (taken !== undefined) {
      throw new TypeError(`the index "${taken}" belongs to the option of that name; use the option, or another name`)
    }
    const twice = Object.keys(unique).find((name) => Object.hasOwn(indexes, name))
    if (twice !== undefined) throw new TypeError(`"${twice}" is both in "indexes" and in "unique"; remove one of them`)
    this.row = row
    this.keyOf = (row) => checked(key(row), "the key of a row")
    this.indexes = [...named, ...dueIndexes.flatMap((name) => options[name] ? [dueIndexOf(name, options[name])] : [])]
    this.dueIndexes = dueIndexes.filter((name) => options[name] !== undefined)
    this.weightOf = (row) => row === undefined ? 0 : whole(weight(row))
  }
}

/** The annotation under which the Schema of a table keeps its definition. */
export const definitionMark = "~synod/model/table"

/** The definition, if this is the Schema of a table. */
export const definitionOf = ({ annotations }: SchemaAST.AST): Definition | undefined => {
  const found = annotations?.[definitionMark]
  return found instanceof Definition ? found : undefined
}
