/**
 * Checks and copies values that are their own JSON. For those, a copy is both the encoding and the decoding.
 *
 * @module
 */
import { type Exit, Predicate, Schema, SchemaAST, SchemaParser } from "effect"
import { isAnyOf, plainOf, tagOf } from "./narrow.ts"

type AST = SchemaAST.AST

/** Succeeds only for plain values that match. For all others, only the whole codec can tell. */
export type Copier<A> = (input: unknown) => Exit.Exit<A & Schema.Json, unknown> | undefined

const none = (): undefined => undefined

const onFirstUse = <A>(make: () => Copier<A>): Copier<A> => {
  let copy: Copier<A> | undefined
  return (input) => (copy ??= make())(input)
}

const ofMember = <A>(ast: AST, options?: SchemaAST.ParseOptions): Copier<A> =>
  onFirstUse(() => {
    const plain = plainOf(ast)
    if (plain === undefined) return none
    return SchemaParser.decodeUnknownExit(Schema.make<Schema.Codec<A & Schema.Json>>(plain), options)
  })

/** The members of a union and of the unions in it, in order. */
const membersOf = (ast: AST): ReadonlyArray<AST> =>
  isAnyOf(ast) && (ast.checks ?? ast.encoding ?? ast.encodingChecks) === undefined
    ? ast.types.flatMap(membersOf)
    : [ast]

/** Makes a test that fails only for objects that cannot match: they lack a required property, or have another literal. */
const mayMatch = (ast: AST): (input: { readonly [name: PropertyKey]: unknown }) => boolean => {
  const properties = SchemaAST.isObjects(ast) && ast.encoding === undefined ? ast.propertySignatures : []
  const required = properties.filter(({ type }) => type.encoding === undefined && !SchemaAST.isOptional(type))
  return (input) =>
    required.every(({ name, type }) =>
      type._tag === "Literal" && typeof type.literal === "string" ? input[name] === type.literal : name in input
    )
}

/** Effect would try the members of nested unions in turn, and describe why each one fails. */
const ofUnion = <A>(asts: ReadonlyArray<AST>, options?: SchemaAST.ParseOptions): Copier<A> => {
  const members = asts.map((ast) => ({ tag: tagOf(ast), mayMatch: mayMatch(ast), copy: ofMember<A>(ast, options) }))
  const withTag = (own: string | undefined) => members.filter(({ tag }) => tag === undefined || tag === own)
  const byTag = new Map<unknown, typeof members>(members.map(({ tag }) => [tag, withTag(tag)]))
  const untagged = withTag(undefined)
  return (input) => {
    if (!Predicate.isObject(input)) return undefined
    for (const { copy, mayMatch } of byTag.get(input._tag) ?? untagged) if (mayMatch(input)) return copy(input)
  }
}

/** Makes the copier of a Schema. It costs nothing until it is used. */
export const make = <A>({ ast }: Schema.Codec<A, unknown>, options?: SchemaAST.ParseOptions): Copier<A> => {
  // Only a check tells a finite number from another.
  if (options?.disableChecks === true) return none
  return onFirstUse(() => {
    const members = membersOf(ast)
    return members.some((member) => tagOf(member) !== undefined) && members.length > 1
      ? ofUnion<A>(members, options)
      : ofMember<A>(ast, options)
  })
}
