/**
 * Says where a row has a key: by the names of fields, or by a function. A stored index remembers which selector has built it.
 *
 * @module
 */
import { Predicate, SchemaAST } from "effect"
import { type Fields, hiddenReadsOf, pickedBy, withoutLayout } from "../../internal/functionText.ts"
import { didYouMean } from "../../internal/options.ts"
import { ofText } from "../hash.ts"
import { fieldsOfClass, nameOf } from "../storable/declarations.ts"
import type { Key, Part } from "./Key.ts"

/** The fields of a row whose values have this type. */
export type FieldOf<Row, Value> = [Row] extends [object]
  ? { readonly [Name in keyof Row & string]: Row[Name] extends Value ? Name : never }[keyof Row & string]
  : never

/** The name of a field that holds a key, or the names of those that hold its parts. */
export type FieldsOf<Row, Missing = never> =
  | FieldOf<Row, Key | Missing>
  | readonly [FieldOf<Row, Part | Missing>, ...Array<FieldOf<Row, Part | Missing>>]

type At<Row, Name> = Name extends keyof Row ? NonNullable<Row[Name]> : never

/** The type of the key that these fields make. */
export type KeyAt<Row, Names> = Extract<
  Names extends string ? At<Row, Names> : { readonly [Place in keyof Names]: At<Row, Names[Place]> },
  Key
>

/** Returns the key of a row in an index. Without one, the index leaves the row out. */
export type KeyOf<Row> = (row: Row) => Key | null | undefined

/** A selector without its types. */
export type Selector = Fields | KeyOf<unknown>

/** What is known of the code behind a function. */
export interface Code {
  /** The text of a function that does the same. */
  readonly text: string
  /** Two functions share this text only if they pick the same fields, or have the same code. That may still use other constants or helpers. */
  readonly identity: string
  /** The fields that it reads, if those are declared. */
  readonly reads?: ReadonlyArray<string>
}

const codes = new WeakMap<object, Code>()

export const codeOf = (fn: object): Code => {
  const known = codes.get(fn)
  if (known !== undefined) return known
  const text = String(fn)
  const picked = pickedBy(text)
  if (picked !== undefined) return { text, identity: JSON.stringify(picked) }
  const hidden = hiddenReadsOf(fn)
  return { text, identity: withoutLayout(text) + (hidden === undefined ? "" : ` of ${JSON.stringify(hidden)}`) }
}

/** Makes the code of a wrapper follow that of the function within it. Otherwise no edit would rebuild its index. `reads` are the fields that the wrapper reads, if those are known. */
export const wrappingCode = <F extends object>(
  label: string,
  { identity, text }: Code,
  wrapper: F,
  reads?: Code["reads"],
): F => {
  codes.set(wrapper, { text: `${label}, ${text}`, identity: `${label}, ${identity}`, ...reads && { reads } })
  return wrapper
}

/** The only fingerprint that earlier releases know. It leaves out all parentheses, so two functions may share it. */
export const roughFingerprintOf = ({ text }: Code): number => ofText(text.replace(/[\s;()]/g, ""))

/** The fields that a row of this Schema may have; `undefined` if the Schema does not list them. */
const namesIn = (ast: SchemaAST.AST): ReadonlyArray<string> | undefined => {
  if (SchemaAST.isSuspend(ast)) return undefined
  if (SchemaAST.isUnion(ast)) {
    const members = ast.types.map(namesIn)
    return members.every((names) => names !== undefined) ? [...new Set(members.flat())] : undefined
  }
  if (SchemaAST.isObjects(ast)) {
    return ast.indexSignatures.length > 0 ? undefined : ast.propertySignatures.map(({ name }) => String(name))
  }
  if (!SchemaAST.isDeclaration(ast)) return SchemaAST.isUnknown(ast) || SchemaAST.isAny(ast) ? undefined : []
  const struct = fieldsOfClass(ast)
  return struct && namesIn(struct)
}

/** Throws unless a selector that is no function names fields among these. `what` is its option, as in `the index "email"`. */
export const checkFields = (fields: Fields, known: ReadonlyArray<string> | undefined, what: string): void => {
  const names = [fields].flat()
  if (names.length === 0 || !names.every(Predicate.isString)) {
    throw new TypeError(`${what} must be the name of a field, a list of such names, or a function`)
  }
  const unknown = known && names.find((name) => !known.includes(name))
  if (known === undefined || unknown === undefined) return
  const cure = known.length === 0 ? "use a function" : `use ${known.join(", ")} or a function`
  throw new TypeError(`${what} names "${unknown}", which is no field: ${cure}${didYouMean(unknown, known)}`)
}

/** The Schemas of the values, other than missing ones, that a field of a row may hold. */
const valuesAt = (ast: SchemaAST.AST, name: string): ReadonlyArray<SchemaAST.AST> => {
  if (SchemaAST.isUnion(ast)) return ast.types.flatMap((member) => valuesAt(member, name))
  const struct = fieldsOfClass(ast) ?? ast
  const field = SchemaAST.isObjects(struct) ? struct.propertySignatures.find((one) => one.name === name) : undefined
  return field === undefined ? [] : presentIn(field.type)
}

const presentIn = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> =>
  SchemaAST.isUnion(ast)
    ? ast.types.flatMap(presentIn)
    : SchemaAST.isNull(ast) || SchemaAST.isUndefined(ast)
    ? []
    : [ast]

/** The names of Effect's Schemas for objects that people try as keys. */
const ofObjects = /^effect\/schema\/(Date|DateTimeUtc|DateTimeZoned|Duration|BigDecimal|Option|URL)$/

const isNoKey = (ast: SchemaAST.AST): boolean =>
  SchemaAST.isObjects(ast) || SchemaAST.isBigInt(ast) || ofObjects.test(String(nameOf(ast)))

/** What the fields of a selector must hold, and how to tell a Schema whose values never do. */
const uses = {
  key: { wanted: "string, number or boolean", isUnfit: isNoKey },
  time: {
    wanted: "number",
    isUnfit: (ast: SchemaAST.AST): boolean => isNoKey(ast) || SchemaAST.isString(ast) || SchemaAST.isBoolean(ast),
  },
}

type Use = keyof typeof uses

/** Throws if a field can never hold what it is used for. Otherwise only the first write of such a row would show that. */
const checkTypes = (fields: Fields, row: SchemaAST.AST, what: string, use: Use): void => {
  const { isUnfit, wanted } = uses[use]
  for (const name of [fields].flat()) {
    const values = valuesAt(row, name)
    if (values.length === 0 || !values.every(isUnfit)) continue
    const cure = "use a function that returns one, as getTime() does for a Date"
    throw new TypeError(`${what} names "${name}", which holds no ${wanted}: ${cure}`)
  }
}

/** A row that has passed its Schema has the fields that `checkFields` has found there. */
type Row = { readonly [name: string]: Part | null | undefined }

/** A row that lacks a field such as "constructor" still inherits one. */
const fieldOf = (row: Row, name: string): Row[string] =>
  name in Object.prototype && !Object.hasOwn(row, name) ? undefined : row[name]

const picking = (fields: Fields): KeyOf<Row> =>
  typeof fields === "string" ? (row) => fieldOf(row, fields) : (row) => {
    const parts = fields.map((name) => fieldOf(row, name))
    return parts.every(Predicate.isNotNullish) ? parts as [Part, ...Array<Part>] : undefined
  }

/** The function for a selector. Throws if it names a field that the rows lack, or one of another type. */
export const functionOf = (selector: Selector, row: SchemaAST.AST, what: string, use: Use = "key"): KeyOf<unknown> => {
  if (typeof selector === "function") return selector
  checkFields(selector, namesIn(row), what)
  checkTypes(selector, row, what, use)
  const fields = structuredClone(selector)
  const reads = [fields].flat()
  // An index that an earlier release has built with such a function stays valid.
  const text = `({ ${reads.toSorted().join(", ")} }) => ${
    typeof fields === "string" ? fields : `[${fields.join(", ")}]`
  }`
  const keyOf = picking(fields) as KeyOf<unknown>
  codes.set(keyOf, { text, identity: JSON.stringify(fields), reads })
  return keyOf
}
