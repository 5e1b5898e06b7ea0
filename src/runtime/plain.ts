/**
 * Checks and copies values that are their own JSON. For those, a copy is both the encoding and the decoding.
 *
 * @module
 */
import { type Exit, Predicate, Schema, SchemaAST, SchemaParser } from "effect"
import { compiled } from "../internal/compiled.ts"
import { withQuickNumbers } from "./quickNumbers.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Narrows a Schema to its plain values: those that are their own JSON.
//
// Effect compiles a codec only if no part of it transforms its value. But the JSON of `Schema.Number` has words for NaN and
// the infinities, and that of `Schema.optional` has `null` for `undefined`. So most codecs would be interpreted, for the
// sake of values that hardly ever come.

type AST = SchemaAST.AST

const finite = Schema.isFinite()

const ofNumber = (ast: SchemaAST.Number): AST => {
  const { annotations, checks = [], context } = ast
  const isOwnJson = Schema.toCodecJson(Schema.make<Schema.Top>(ast)).ast.encoding === undefined
  return isOwnJson ? ast : new SchemaAST.Number(annotations, [finite, ...checks], undefined, context)
}

/** Narrows each part. Returns the same array if none changes, and `undefined` if one has no plain values. */
const ofAll = <A>(parts: ReadonlyArray<A>, narrow: (part: A) => A | undefined): ReadonlyArray<A> | undefined => {
  const narrowed = parts.map(narrow).filter((part) => part !== undefined)
  if (narrowed.length < parts.length) return undefined
  return narrowed.every((part, at) => part === parts[at]) ? parts : narrowed
}

const ofArrays = (ast: SchemaAST.Arrays): AST | undefined => {
  const { annotations, checks, context, encodingChecks, isMutable } = ast
  const elements = ofAll(ast.elements, plainOf)
  const rest = ofAll(ast.rest, plainOf)
  if (elements === undefined || rest === undefined) return undefined
  if (elements === ast.elements && rest === ast.rest) return ast
  return new SchemaAST.Arrays(isMutable, elements, rest, annotations, checks, undefined, context, encodingChecks)
}

const withTypes = (
  { annotations, checks, context, encodingChecks }: SchemaAST.Union,
  types: ReadonlyArray<AST>,
): AST => new SchemaAST.Union(types, undefined, annotations, checks, undefined, context, encodingChecks)

/** Whether a Schema is a union whose first member that matches wins. */
export const isAnyOf = (ast: AST): ast is SchemaAST.Union => SchemaAST.isUnion(ast) && ast.options?.mode !== "oneOf"

/** Drops `undefined` if it is the last member of a union. That does not change how the other members match. */
const withoutUndefined = (ast: AST): AST =>
  isAnyOf(ast) && ast.encoding === undefined && ast.types.at(-1)?._tag === "Undefined"
    ? withTypes(ast, ast.types.slice(0, -1))
    : ast

const ofProperty = (property: SchemaAST.PropertySignature): SchemaAST.PropertySignature | undefined => {
  const type = plainOf(withoutUndefined(property.type))
  return type === property.type ? property : type && new SchemaAST.PropertySignature(property.name, type)
}

const ofObjects = (ast: SchemaAST.Objects): AST | undefined => {
  const { annotations, checks, context, encodingChecks, indexSignatures } = ast
  const properties = ofAll(ast.propertySignatures, ofProperty)
  const hasPlainIndexes = indexSignatures.every(({ parameter, type }) =>
    SchemaAST.isString(parameter) && plainOf(parameter) === parameter && plainOf(type) === type
  )
  if (properties === undefined || !hasPlainIndexes) return undefined
  if (properties === ast.propertySignatures) return ast
  return new SchemaAST.Objects(properties, indexSignatures, annotations, checks, undefined, context, encodingChecks)
}

/** The tag that all values of a Schema have, also in JSON. */
const tagOf = (ast: AST): string | undefined => {
  if (!SchemaAST.isObjects(ast) || ast.encoding !== undefined) return undefined
  const type = ast.propertySignatures.find(({ name }) => name === "_tag")?.type
  if (type?._tag !== "Literal" || type.encoding !== undefined || SchemaAST.isOptional(type)) return undefined
  return typeof type.literal === "string" ? type.literal : undefined
}

/** A member may be narrowed only if no other member could take the values that it loses. */
const ofUnion = (ast: SchemaAST.Union): AST | undefined => {
  const narrowed = ast.types.map(plainOf)
  if (narrowed.every((type, at) => type === ast.types[at])) return ast
  const types = narrowed.filter((type) => type !== undefined)
  const tags = new Set(ast.types.map(tagOf))
  const areTagged = !tags.has(undefined) && tags.size === ast.types.length
  const isNullable = types.length === ast.types.length && types.filter(({ _tag }) => _tag !== "Null").length === 1
  return isAnyOf(ast) && (areTagged || isNullable) ? withTypes(ast, types) : undefined
}

/**
 * A Schema without transformations for some values of this one, or `undefined`. Whatever it decodes, the JSON codec of the
 * whole Schema decodes and encodes to the same result.
 */
const plainOf = (ast: AST): AST | undefined => {
  if (ast.encoding !== undefined) return undefined
  switch (ast._tag) {
    case "Any":
    case "Boolean":
    case "Never":
    case "Null":
    case "String":
      return ast
    case "Literal":
      return typeof ast.literal === "bigint" ? undefined : ast
    case "Number":
      return ofNumber(ast)
    case "Arrays":
      return ofArrays(ast)
    case "Objects":
      return ofObjects(ast)
    case "Union":
      return ofUnion(ast)
    default:
      return undefined
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Copies the plain values.

/** Copies only plain values that match. For all others it returns `undefined`, and only the whole codec can tell. */
type Copy<A> = (input: unknown) => (A & Schema.Json) | undefined

const none = (): undefined => undefined

const valueOf = <A>(exit: Exit.Exit<A, unknown>): A | undefined => exit._tag === "Success" ? exit.value : undefined

/** The members of a union and of the unions in it, in order. */
const membersOf = (ast: AST): ReadonlyArray<AST> =>
  isAnyOf(ast) && (ast.checks ?? ast.encoding ?? ast.encodingChecks) === undefined
    ? ast.types.flatMap(membersOf)
    : [ast]

/** The properties that every value of a Schema has besides its tag, each with its text if that is fixed. */
const requiredOf = (ast: AST): ReadonlyArray<{ readonly name: PropertyKey; readonly text: string | undefined }> =>
  (SchemaAST.isObjects(ast) && ast.encoding === undefined ? ast.propertySignatures : [])
    .filter(({ name, type }) => name !== "_tag" && type.encoding === undefined && !SchemaAST.isOptional(type))
    .map(({ name, type }) => ({
      name,
      text: type._tag === "Literal" && typeof type.literal === "string" ? type.literal : undefined,
    }))

/** The copier of a Schema. It costs nothing until it is used. */
export class Copier<A> {
  copy: Copy<A> = (input) => (this.copy = this.compile())(input)
  private readonly ast: AST
  private readonly options: SchemaAST.ParseOptions | undefined

  constructor(ast: AST, options?: SchemaAST.ParseOptions) {
    this.ast = ast
    this.options = options
  }

  private compile(): Copy<A> {
    const { ast, options } = this
    // Only a check tells a finite number from another.
    if (options?.disableChecks === true) return none
    const members = membersOf(ast)
    if (members.length > 1 && members.some((member) => tagOf(member) !== undefined)) return this.ofUnion(members)
    const plain = plainOf(ast)
    return plain === undefined ? none : this.ofPlain(compiled(Schema.make(withQuickNumbers(plain))))
  }

  /** Effect's parser that throws is the faster one, but only until it has to. */
  private ofPlain(schema: Schema.Codec<A & Schema.Json>): Copy<A> {
    const orThrow = SchemaParser.decodeUnknownSync(schema, this.options)
    return (input) => {
      try {
        return orThrow(input)
      } catch {
        const parse = SchemaParser.decodeUnknownExit(schema, this.options)
        this.copy = (next) => valueOf(parse(next))
        return undefined
      }
    }
  }

  /** Takes the first member that could match. Effect would try nested unions in turn, and describe why each one fails. */
  private ofUnion(asts: ReadonlyArray<AST>): Copy<A> {
    const members = asts.map((ast) => ({
      tag: tagOf(ast),
      required: requiredOf(ast),
      copier: new Copier<A>(ast, this.options),
    }))
    const withTag = (own: string | undefined) => members.filter(({ tag }) => tag === undefined || tag === own)
    const byTag = new Map<unknown, typeof members>(members.map(({ tag }) => [tag, withTag(tag)]))
    const untagged = withTag(undefined)
    return (input) => {
      if (!Predicate.isObject(input)) return undefined
      const candidates = byTag.get(input._tag) ?? untagged
      const last = candidates.at(-1)
      for (const member of candidates) {
        const couldMatch = member === last ||
          member.required.every(({ name, text }) => text === undefined ? name in input : input[name] === text)
        if (couldMatch) return member.copier.copy(input)
      }
    }
  }
}
