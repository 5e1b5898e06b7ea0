/**
 * Where a service's state has its tables. Their rows are locked one by one. Everything else is "the rest".
 *
 * @module
 */
import { Equal, type Schema, SchemaAST } from "effect"
import { once } from "../../../internal/memoize.ts"
import { fieldsOfClass } from "../../../model/storable/declarations.ts"
import { isObject, isPlain, type Properties } from "../../../model/storable/freeze.ts"
import * as Storable from "../../../model/storable/Storable.ts"
import { type Definition, definitionOf } from "../../../model/table/Definition.ts"
import { TableValue } from "../../../model/table/value.ts"
import type * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { withNamedTypes } from "../commands/stateCodec.ts"
import * as Exact from "../service/Exact.ts"
import { schemaOf } from "../service/schemaParts.ts"

/** A table that every state has: the state itself, or a required field of its structs and classes. */
export interface Place {
  /** The JSON of its path. */
  readonly name: string
  readonly path: ReadonlyArray<string>
  readonly definition: Definition
  readonly row: SchemaCodec.JsonCodec<unknown>
  /** Checks and freezes a row. */
  readonly validateAndFreeze: (row: unknown) => unknown
}

/** A table, or the fields that lead to tables. */
type Node = Place | Fields
type Fields = Map<string, Node>

const fieldsOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.PropertySignature> => {
  if (SchemaAST.isObjects(ast)) return ast.propertySignatures
  const struct = fieldsOfClass(ast)
  return struct === undefined ? [] : fieldsOf(struct)
}

const codecOf = (ast: SchemaAST.AST): SchemaCodec.JsonCodec<unknown> =>
  Exact.make(schemaOf(withNamedTypes(ast)), { disableChecks: true })

const nodeOf = (ast: SchemaAST.AST, path: ReadonlyArray<string>): Node | undefined => {
  const definition = definitionOf(ast)
  if (definition !== undefined) {
    const validateAndFreeze = once(() =>
      Storable.make(schemaOf(definition.row), { bareRecords: true, namesTypes: true })
    )
    return {
      name: JSON.stringify(path),
      path,
      definition,
      row: codecOf(definition.row),
      validateAndFreeze: (decoded) => validateAndFreeze()(decoded),
    }
  }
  const fields: Fields = new Map()
  for (const { name, type } of fieldsOf(ast)) {
    if (typeof name !== "string" || SchemaAST.isOptional(type)) continue
    const node = nodeOf(type, [...path, name])
    if (node !== undefined) fields.set(name, node)
  }
  return fields.size === 0 ? undefined : fields
}

const placesIn = (node: Node): ReadonlyArray<Place> =>
  node instanceof Map ? [...node.values()].flatMap(placesIn) : [node]

const propertiesOf = (part: unknown): Properties => {
  if (isObject(part)) return part
  throw new Error("a state lacks a struct that its Schema requires")
}

const rebuilt = (node: Node, part: unknown, tableAt: (place: Place) => TableValue): unknown => {
  if (!(node instanceof Map)) return tableAt(node)
  const old = propertiesOf(part)
  const copy: Record<string, unknown> = { ...old }
  for (const [name, inner] of node) copy[name] = rebuilt(inner, old[name], tableAt)
  if (!isPlain(old) || Object.getPrototypeOf(old) === null) Object.setPrototypeOf(copy, Object.getPrototypeOf(old))
  return Object.freeze(copy)
}

const sameRest = (node: Node | undefined, a: unknown, b: unknown, isSame: typeof Object.is): boolean => {
  if (a === b) return true
  if (node === undefined) return isSame(a, b)
  if (!(node instanceof Map)) return true
  const [one, other] = [propertiesOf(a), propertiesOf(b)]
  const names = Object.keys(one)
  return names.length === Object.keys(other).length &&
    names.every((name) => Object.hasOwn(other, name) && sameRest(node.get(name), one[name], other[name], isSame))
}

/** Hears of a field outside the tables. Its name is its path, or empty for a state without tables. */
type OnField = (name: string) => void

const observed = (
  node: Node,
  part: unknown,
  path: string,
  tableAt: (place: Place) => TableValue,
  onRead: OnField,
): unknown => {
  if (!(node instanceof Map)) return tableAt(node)
  const old = propertiesOf(part)
  const copy: object = Object.create(Object.getPrototypeOf(old))
  for (const name of Object.keys(old)) {
    const inner = node.get(name)
    const get = () => {
      onRead(`${path}.${name}`)
      return old[name]
    }
    // The frozen state then gives its usual error.
    const set = (value: unknown) => void Object.assign(old, { [name]: value })
    const access = inner ? { value: observed(inner, old[name], `${path}.${name}`, tableAt, onRead) } : { get, set }
    Object.defineProperty(copy, name, { ...access, enumerable: true })
  }
  return Object.freeze(copy)
}

const visitFields = (node: Node | undefined, a: unknown, b: unknown, path: string, visit: OnField): boolean => {
  if (node === undefined && !Object.is(a, b)) visit(path)
  if (a === b || !(node instanceof Map)) return true
  const [one, other] = [propertiesOf(a), propertiesOf(b)]
  const [names, otherNames] = [Object.keys(one), Object.keys(other)]
  return names.length === otherNames.length &&
    names.every((name) =>
      Object.hasOwn(other, name) && visitFields(node.get(name), one[name], other[name], `${path}.${name}`, visit)
    )
}

export const tableAt = (state: unknown, { name, path }: Place): TableValue => {
  const table = Storable.partAt(state, path)
  if (table instanceof TableValue) return table
  throw new Error(`a state lacks the table at ${name}, which its Schema requires`)
}

/** The layout of the states of one Schema. */
export class Layout {
  readonly places: ReadonlyArray<Place>
  /** For the rest of a state. */
  readonly codec: SchemaCodec.JsonCodec<unknown>
  private readonly root: Node | undefined

  constructor({ ast }: Schema.Constraint) {
    this.root = nodeOf(ast, [])
    this.places = this.root === undefined ? [] : placesIn(this.root)
    this.codec = codecOf(ast)
  }

  /** The rest of a frozen state, with other tables. */
  withTables(state: unknown, tableAt: (place: Place) => TableValue): unknown {
    return this.root === undefined ? state : rebuilt(this.root, state, tableAt)
  }

  /** A frozen state with other tables, which tells `onRead` of each further field that somebody reads. */
  observed(state: unknown, tableAt: (place: Place) => TableValue, onRead: OnField): unknown {
    if (this.root !== undefined) return observed(this.root, state, "", tableAt, onRead)
    onRead("")
    return state
  }

  /** Visits the fields outside tables that may differ between two states. Returns false if they have other fields. */
  visitChangedFields(now: unknown, before: unknown, visit: OnField): boolean {
    return visitFields(this.root, now, before, "", visit)
  }

  /** The JSON of a state with empty tables. */
  encodeRest(state: unknown): Schema.Json {
    return this.codec.encode(this.withTables(state, ({ definition }) => TableValue.of(definition, [], "refused")))
  }

  /**
   * Whether two states have the same rest. Equal parts are the same object at some replicas only, so the JSON decides. It
   * also shows an order, which `Equal` may ignore.
   */
  haveSameRest(a: unknown, b: unknown): boolean {
    return sameRest(this.root, a, b, Object.is) ||
      (sameRest(this.root, a, b, Equal.equals) &&
        JSON.stringify(this.encodeRest(a)) === JSON.stringify(this.encodeRest(b)))
  }
}
