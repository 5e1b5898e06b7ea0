/**
 * The tables of a service as an operator names them, and the JSON of their rows.
 *
 * @module
 */
import { Cause, Exit, Result, Schema, type SchemaAST, SchemaIssue } from "effect"
import { memoize } from "effect/Function"
import { invariant } from "../../../internal/invariant.ts"
import { once } from "../../../internal/memoize.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { isObject } from "../../../model/storable/freeze.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { TableValue } from "../../../model/table/value.ts"
import type { JsonCodec } from "../../../runtime/SchemaCodec.ts"
import type { Description, Problem } from "../../wire/rows.ts"
import type { PlacedTable } from "../codec/Codecs.ts"
import type { TableCodec } from "../codec/TableCodec.ts"
import * as Exact from "../service/Exact.ts"
import type { Compiled } from "../service/Procedure.ts"
import { schemaOf } from "../service/schemaParts.ts"
import { untransformed } from "../stored/Stored.ts"
import { encodedOf, jsonSchemaOf, notADate } from "./jsonSchema.ts"

/** The most problems that are named of one row, and the length of each. */
const [maxProblems, maxProblemLength] = [16, 300]

const format = SchemaIssue.makeFormatterStandardSchemaV1({
  leafHook: (issue) =>
    issue._tag === "UnexpectedKey" ? "The Schema has no such field" : SchemaIssue.defaultLeafHook(issue),
})

const problemsIn = (error: unknown): ReadonlyArray<Problem> =>
  Schema.isSchemaError(error)
    ? format(error.issue).issues.slice(0, maxProblems).map(({ message, path = [] }) => ({
      path: path.map((step) => typeof step === "number" ? step : String(step)),
      message: message.slice(0, maxProblemLength),
    }))
    : [{ path: [], message: messageOf(error) }]

const replaced = (part: unknown, [name, ...rest]: ReadonlyArray<string>, table: TableValue): unknown => {
  if (name === undefined) return table
  invariant(isObject(part), "a state has lost the way to its table")
  return Object.setPrototypeOf({ ...part, [name]: replaced(part[name], rest, table) }, Object.getPrototypeOf(part))
}

/** The fields of a struct, a class, or the members of a union. */
const fieldsOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.PropertySignature> => {
  if (ast._tag === "Objects") return ast.propertySignatures
  if (ast._tag === "Suspend") return fieldsOf(ast.thunk())
  return (ast._tag === "Union" ? ast.types : ast._tag === "Declaration" ? ast.typeParameters : []).flatMap(fieldsOf)
}

const codecOf = memoize((ast: SchemaAST.AST) => Exact.make(schemaOf(ast)))

/** A table that has its own place in the state. One within a row or a collection is part of that. */
export class NamedTable {
  /** As in "Shop.orders". */
  readonly name: string
  /** As in "state.orders". */
  readonly place: string
  readonly service: string
  readonly codec: TableCodec
  /** The fields that lead to it in the stored state. */
  readonly storedPath: ReadonlyArray<string>
  private readonly path: ReadonlyArray<string>
  private readonly quick: () => JsonCodec<unknown>
  private readonly thorough: () => JsonCodec<unknown>
  private readonly strict: () => (json: Schema.Json) => Exit.Exit<unknown, unknown>

  constructor(service: string, { codec, path }: PlacedTable) {
    this.path = path.filter((name) => name !== untransformed)
    this.name = [service, ...this.path].join(".")
    this.place = ["state", ...this.path].join(".")
    this.service = service
    this.codec = codec
    this.storedPath = path
    this.quick = once(() => Exact.make(schemaOf(codec.definition.row)))
    this.thorough = once(() => Exact.make(schemaOf(codec.definition.row), { errors: "all" }))
    this.strict = once(() => Schema.decodeUnknownExit(schemaOf(encodedOf(codec.definition.row)), { errors: "all" }))
  }

  /** The JSON Schema of a row. It allows anything if JSON Schema cannot express the row's. */
  get schema(): Description["schema"] {
    return Result.getOrElse(Result.try(() => jsonSchemaOf(this.codec.definition.row)), () => ({}))
  }

  /** A state may lack a table that is optional. */
  in(state: unknown): TableValue | undefined {
    const part = partAt(state, this.path)
    return part instanceof TableValue ? part : undefined
  }

  /** A state with another version of this table. */
  replacedIn(state: unknown, table: TableValue): unknown {
    return replaced(state, this.path, table)
  }

  encode(value: unknown): Schema.Json {
    return this.quick().encode(value)
  }

  /** Refuses fields that the Schema does not name, and dates that it would have to guess. */
  decode(json: Schema.Json): Result.Result<unknown, ReadonlyArray<Problem>> {
    const dates = this.badDatesIn(json)
    if (dates.length > 0) return Result.fail(dates)
    const first = this.quick().decode(json)
    const exit = Exit.isSuccess(first) ? first : this.thorough().decode(json)
    return Exit.isSuccess(exit) ? Result.succeed(exit.value) : Result.fail(problemsIn(Cause.squash(exit.cause)))
  }

  /** Decodes the fields that a part of a row has, each by itself. That is enough to find its key. */
  decodePart(json: Schema.JsonObject): unknown {
    return Object.fromEntries(
      fieldsOf(this.codec.definition.row).flatMap(({ name, type }) => {
        const exit = Object.hasOwn(json, name) ? codecOf(type).decode(Reflect.get(json, name)) : undefined
        return exit !== undefined && Exit.isSuccess(exit) ? [[name, exit.value]] : []
      }),
    )
  }

  private badDatesIn(json: Schema.Json): ReadonlyArray<Problem> {
    const exit = this.strict()(json)
    return Exit.isSuccess(exit)
      ? []
      : problemsIn(Cause.squash(exit.cause)).filter(({ message }) => message === notADate)
  }
}

/** The tables that the Schema of a service has. */
export const tablesOf: (service: Compiled) => ReadonlyArray<NamedTable> = memoize(({ codecs, name }: Compiled) =>
  codecs().tables.map((placed) => new NamedTable(name, placed))
)
