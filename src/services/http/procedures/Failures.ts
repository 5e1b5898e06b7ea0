/**
 * The typed errors of a service as problem details.
 *
 * @module
 */
import { Exit, Predicate, Schema, SchemaAST } from "effect"
import type { ProblemDetails } from "effect/http/ProblemDetails"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"

/** One kind of error, and the members of its problem that never change. */
export interface Failure {
  readonly schema: Schema.Codec<unknown, unknown>
  readonly decode: SchemaCodec.SchemaCodec<unknown>["decode"]
  readonly type: string
  readonly title: string
  readonly status: number
}

/** The status that a Schema asks for, as in Effect's `HttpApi`. */
export const statusOf: (ast: SchemaAST.AST) => number | undefined = SchemaAST.resolveAt<number>("httpApiStatus")

const membersOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => {
  if (SchemaAST.isNever(ast)) return []
  const isPlain = SchemaAST.isUnion(ast) && ast.encoding === undefined && statusOf(ast) === undefined
  return isPlain ? ast.types.flatMap(membersOf) : [ast]
}

const tagOf = (schema: Schema.Top): string | undefined => {
  const { ast } = Schema.toEncoded(schema)
  const tag = SchemaAST.isObjects(ast) ? ast.propertySignatures.find(({ name }) => name === "_tag")?.type : undefined
  return tag !== undefined && SchemaAST.isLiteral(tag) ? String(tag.literal) : undefined
}

/** The type names the service, so that its errors differ from those of the cluster. */
const namesOf = (service: string, title = "Failure") => ({
  type: `urn:synod:problem:${encodeURIComponent(service)}:${encodeURIComponent(title)}`,
  title,
})

/** The kinds of errors in a Schema. Those that ask for no status of an error get `otherwise`. */
export const of = (service: string, errors: Schema.Top, otherwise: number): ReadonlyArray<Failure> =>
  membersOf(errors.ast).map((ast) => {
    const schema = Schema.make<Schema.Codec<unknown, unknown>>(ast)
    const asked = statusOf(ast) ?? otherwise
    const status = asked >= 400 && asked < 600 ? asked : otherwise
    return { ...namesOf(service, tagOf(schema)), schema, decode: SchemaCodec.make(schema).decode, status }
  })

/** The status of a procedure's errors, unless their Schemas ask for another. */
export const conflict = 409

/** The same for the errors of middleware. */
export const forbidden = 403

/** The problem for an error in JSON. A node with another version of the service may send one of an unknown kind. */
export const problemOf = (service: string, failures: ReadonlyArray<Failure>, error: Schema.Json): ProblemDetails => {
  const plain = `${service} refused the request: the field "error" says why`
  for (const { decode, status, title, type } of failures) {
    const decoded = decode(error)
    if (Exit.isFailure(decoded)) continue
    const message = Predicate.hasProperty(decoded.value, "message") ? decoded.value.message : undefined
    return { type, title, status, detail: Predicate.isString(message) && message !== "" ? message : plain, error }
  }
  return { ...namesOf(service), status: conflict, detail: plain, error }
}
