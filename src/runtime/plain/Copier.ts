/**
 * Checks and copies values that are their own JSON. For those, a copy is both the encoding and the decoding.
 *
 * @module
 */
import { type Exit, Predicate, Schema, SchemaAST, SchemaParser } from "effect"
import { isAnyOf, plainOf, tagOf } from "./narrow.ts"

type AST = SchemaAST.AST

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
    return plain === undefined ? none : this.ofPlain(Schema.make(plain))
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
