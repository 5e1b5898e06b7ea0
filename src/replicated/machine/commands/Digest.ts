/**
 * Digests by which replicas that all run the handlers compare their states, answers and changes.
 *
 * Only what a Schema stores counts, so a state has the same digest after it was written and read again.
 *
 * Values that can change unnoticed do not count: byte arrays, and instances of classes that Effect cannot compare.
 *
 * @module
 */
import { Chunk, Equal, Option, Predicate, Schema, SchemaAST } from "effect"
import { chain, mix, ofText, weight } from "../../../model/hash.ts"
import { type Kind, kindOf } from "../../../model/storable/collections.ts"
import { fieldsOfClass, isAnyJson, nameOf } from "../../../model/storable/declarations.ts"
import { isObject } from "../../../model/storable/freeze.ts"
import { fitsOf } from "../../../model/storable/Storable.ts"
import { definitionOf } from "../../../model/table/Definition.ts"
import { type Key, textOf } from "../../../model/table/Key.ts"
import { TableValue } from "../../../model/table/value.ts"
import type { Exit } from "../../wire/messages.ts"
import type { ServiceDigest } from "../../wire/Status.ts"
import {
  type Difference,
  ofArrays,
  ofEither,
  ofJson,
  ofObjects,
  ofPrimitives,
  ofRow,
  presence,
} from "../stored/differences.ts"
import { partsOf, reachableFrom, schemaOf } from "../service/schemaParts.ts"

const uncounted: Difference = () => 0

/** Applies a difference to a part of each value. */
const through = (partOf: (value: unknown) => unknown, difference: Difference): Difference => (now, before) =>
  now === before ? 0 : difference(partOf(now), partOf(before))

/** The difference of values without parts. */
const ofLeaves = (hash: (value: unknown) => number): Difference => (now, before) =>
  now === before ? 0 : (now === undefined ? 0 : hash(now)) - (before === undefined ? 0 : hash(before)) | 0

/** The difference of sets, in any order. */
const ofSets = ({ news }: Kind, element: Difference): Difference => (now, before) => {
  if (now === before) return 0
  let sum = presence(now, before)
  for (const { value } of news(now, before)) sum = sum + mix(element(value, undefined) + 1 | 0) | 0
  for (const { value } of news(before, now)) sum = sum - mix(element(value, undefined) + 1 | 0) | 0
  return sum
}

/** The difference of maps, in any order. */
const ofMaps = ({ news }: Kind, key: Difference, value: Difference): Difference => (now, before) => {
  if (now === before) return 0
  let sum = presence(now, before)
  for (const part of news(now, before)) {
    sum = sum + Math.imul(weight(key(part.at, undefined)), part.isKey ? 1 : value(part.value, part.before)) | 0
  }
  // A key that is gone comes right before its value.
  let isGone = false
  for (const part of news(before, now)) {
    const gone = part.isKey ? 1 : isGone ? value(part.value, undefined) : 0
    sum = sum - Math.imul(weight(key(part.at, undefined)), gone) | 0
    isGone = part.isKey
  }
  return sum
}

const notedRows = new WeakMap<object, number>()

/** Notes what all rows of a table add together, so that its first digest need not visit them. */
export const noteRows = (table: TableValue, sum: number): void => void notedRows.set(table, sum)

/** The difference of tables. It visits only the rows that differ. */
const ofTables = (row: Difference, usesNotes: boolean): Difference => (now, before) => {
  if (now === before) return 0
  let sum = presence(now, before)
  const noted = usesNotes && before === undefined && isObject(now) ? notedRows.get(now) : undefined
  if (noted !== undefined) return sum + noted | 0
  const add = (key: Key, next: unknown, old: unknown) => sum = sum + ofRow(textOf(key), row(next, old)) | 0
  const last = before instanceof TableValue ? before : undefined
  if (now instanceof TableValue) now.visitDifferences(last, add)
  else last?.visitDifferences(undefined, (key, old) => add(key, undefined, old))
  return sum
}

/** Builds the difference for each part of a Schema, and remembers it. */
class Compiler {
  private readonly known = new Map<SchemaAST.AST, Difference>()
  /** Whether values that can change in place count too. */
  private readonly countsAll: boolean

  constructor(countsAll: boolean) {
    this.countsAll = countsAll
  }

  of(ast: SchemaAST.AST): Difference {
    const difference = this.known.get(ast) ?? this.make(ast)
    this.known.set(ast, difference)
    return difference
  }

  private make(ast: SchemaAST.AST): Difference {
    switch (ast._tag) {
      case "Any":
      case "Unknown":
      case "ObjectKeyword":
        // With a transformation, such a value need not be JSON.
        return ast.encoding === undefined ? ofJson : this.whole(ast)
      case "Objects":
        return this.countsAll && ast.indexSignatures.length > 1 ? this.whole(ast) : this.object(ast)
      case "Arrays":
        return this.array(ast)
      case "Union":
        return this.union(ast)
      case "Declaration":
        return this.declared(ast)
      case "Suspend":
        return this.onFirstUse(ast.thunk)
      default:
        return ofPrimitives
    }
  }

  /** Takes the digest of a value's JSON as a whole. */
  private whole(ast: SchemaAST.AST): Difference {
    const encode = Schema.encodeUnknownSync(Schema.toCodecJson(schemaOf(ast)))
    const counts = (value: unknown) => this.countsAll || value instanceof Date || Equal.isEqual(value)
    return ofLeaves((value) => counts(value) ? ofJson(encode(value), undefined) : 0)
  }

  private onFirstUse(ast: () => SchemaAST.AST): Difference {
    let difference: Difference | undefined
    return (now, before) => now === before ? 0 : (difference ??= this.of(ast()))(now, before)
  }

  private object({ indexSignatures: [index, ...others], propertySignatures }: SchemaAST.Objects): Difference {
    const fields = propertySignatures.flatMap(({ name, type }) =>
      typeof name === "symbol" ? [] : [[String(name), this.of(type)] as const]
    )
    const rest = index === undefined || others.length > 0 ? undefined : this.of(index.type)
    return ofObjects(new Map(fields), rest)
  }

  private array({ elements, rest }: SchemaAST.Arrays): Difference {
    const first = elements.map((element) => this.of(element))
    const [middle = uncounted, ...last] = rest.map((element) => this.of(element))
    return ofArrays((index, length) =>
      first[index] ?? (last.length === 0 ? middle : last[index - length + last.length] ?? middle)
    )
  }

  private union({ types }: SchemaAST.Union): Difference {
    const members = types.map((type) => ({
      fits: fitsOf(type),
      is: Schema.is(schemaOf(SchemaAST.toType(type))),
      difference: this.of(type),
    }))
    if (members.every(({ difference }) => difference === ofPrimitives)) return ofPrimitives
    return ofEither((value) => {
      const fitting = members.filter(({ fits }) => fits(value))
      return (fitting.length === 1 ? fitting[0] : fitting.find(({ is }) => is(value)))?.difference ?? uncounted
    })
  }

  private declared(ast: SchemaAST.Declaration): Difference {
    const table = definitionOf(ast)
    if (table !== undefined) return ofTables(this.onFirstUse(() => table.row), !this.countsAll)
    if (isAnyJson(ast)) return ofJson
    const [first, second = first] = ast.typeParameters
    if (first === undefined || second === undefined) return this.whole(ast)
    // A class that Effect made from a struct.
    if (ast.encoding?.[0]?.to === first && SchemaAST.isObjects(first)) return this.of(first)
    const kind = kindOf(ast)
    if (kind === undefined) return this.whole(ast)
    const elements = () => ofArrays(() => this.of(first))
    switch (nameOf(ast)) {
      case "effect/schema/ReadonlyMap":
      case "effect/schema/HashMap":
        return ofMaps(kind, this.of(first), this.of(second))
      case "effect/schema/ReadonlySet":
      case "effect/schema/HashSet":
        return ofSets(kind, this.of(first))
      case "effect/schema/Option":
        return through((value) => Option.isOption(value) ? Option.toArray(value) : undefined, elements())
      case "effect/schema/Chunk":
        return through((value) => Chunk.isChunk(value) ? Chunk.toReadonlyArray(value) : undefined, elements())
      default:
        return this.whole(ast)
    }
  }
}

/**
 * Makes a function that returns the digest of a state minus that of an earlier one, or of none (`undefined`). It skips
 * what both share. Neither may have been changed in place.
 */
export const differenceOf = ({ ast }: Schema.Constraint): Difference => new Compiler(false).of(ast)

/**
 * Makes a function that returns a digest of the change from one state to the next. It also counts values that can change in
 * place, so such digests do not add up to that of a state.
 */
export const changeOf = ({ ast }: Schema.Constraint): Difference => new Compiler(true).of(ast)

/** The types of Effect that are no collections, and that `whole` counts. */
const comparable = new Set<unknown>(
  [
    ...["BigDecimal", "Cause", "CauseReason", "Date", "DateTimeUtc", "DateTimeZoned", "Duration", "Exit", "Graph"],
    ...["Rational", "Redacted", "Result", "SemVer", "SemVerRange", "TimeZone", "TimeZoneNamed", "TimeZoneOffset"],
  ].map((name) => `effect/schema/${name}`),
)

const mayBeLeftOut = (part: SchemaAST.AST): boolean =>
  SchemaAST.isDeclaration(part) && !isAnyJson(part) && !comparable.has(nameOf(part)) &&
  (definitionOf(part) ?? kindOf(part) ?? fieldsOfClass(part)) === undefined

/** A declared type within a Schema whose values a digest may leave out. */
export const uncountedIn = ({ ast }: Schema.Constraint): SchemaAST.AST | undefined =>
  reachableFrom(ast, (part) => definitionOf(part)?.row).find(mayBeLeftOut)

/**
 * Raise it with every change to the way in which digests are taken. Nodes then compare only with their own kind, except
 * under many leaders, where such a change rules out a rolling upgrade.
 */
const method = 3

const describe = (ast: SchemaAST.AST): string => {
  const details = SchemaAST.isObjects(ast)
    ? ast.propertySignatures.map(({ name }) => String(name))
    : SchemaAST.isLiteral(ast)
    ? [String(ast.literal)]
    : [String(nameOf(ast)), definitionOf(ast) !== undefined]
  return [ast._tag, SchemaAST.isOptional(ast), ...details].join()
}

/** Adds the type and the JSON form of a Schema to a digest. */
const withShape = (digest: number, schema: Schema.Codec<unknown, unknown>): number =>
  [...reachableFrom(schema.ast), ...partsOf(Schema.toCodecJson(schema).ast)]
    .reduce((hash, part) => chain(hash, ofText(describe(part))), digest)

/** The digests that tell versions of a service apart. */
export const shapesOf = (
  state: Schema.Codec<unknown, unknown>,
  outputs: ReadonlyArray<Schema.Codec<unknown, unknown>>,
): Pick<Digested, "stateSchema" | "schemas"> => {
  const stateSchema = withShape(method, state)
  return { stateSchema, schemas: outputs.reduce(withShape, stateSchema) }
}

/**
 * How many runs of each handler count between two checkpoints. A handler whose outputs differ shows that soon, and the
 * digest of the state covers all runs.
 */
const sampledRuns = 32

/** The digest of a state is brought up to date after so many changes, while the processor's cache still has their rows. */
const changesAtOnce = 8

/** The wording of defects may change from version to version. Older versions know only the tag of an error, too. */
export const essenceOf = (exit: Exit): Schema.Json =>
  exit._tag === "Success"
    ? [exit.value]
    : exit._tag === "Failure" && Predicate.hasProperty(exit.error, "_tag") && typeof exit.error._tag === "string"
    ? exit.error._tag
    : exit._tag

/** Adds the error of an exit, with its fields, to a digest. That stays 0 until there is one. */
export const withError = (digest: number, exit: Exit): number =>
  exit._tag === "Failure" ? chain(digest, ofJson(exit.error, undefined)) : digest

/** What the digests need to know of a service. */
export interface Digested {
  readonly name: string
  /** The digest of a frozen state, minus that of another one. */
  readonly difference: Difference
  /** A digest of the Schemas of its state, its answers and its changes. */
  readonly schemas: number
  /** A digest of the Schema of its state alone. */
  readonly stateSchema: number
}

/** The digests of one running service. */
export class ServiceDigests {
  /** The state whose digest was taken last. */
  private known: unknown
  private state = 0
  private changes = 0
  private outputs = 0
  private errors = 0
  private readonly runs = new Map<string | undefined, number>()
  private readonly service: Digested

  constructor(service: Digested) {
    this.service = service
  }

  /** Notes a run of a procedure, or of the work that is due (`undefined`). Returns whether its outputs count. */
  samples(procedure: string | undefined): boolean {
    const runs = this.runs.get(procedure) ?? 0
    if (runs === sampledRuns) return false
    this.runs.set(procedure, runs + 1)
    return true
  }

  answered(exit: Exit): void {
    this.outputs = chain(this.outputs, ofJson(essenceOf(exit), undefined))
    this.errors = withError(this.errors, exit)
  }

  changed(changes: ReadonlyArray<Schema.Json>): void {
    this.outputs = chain(this.outputs, ofJson(changes, undefined))
  }

  /** Notes a change of the state. Returns whether its digest should be taken now. It never is until somebody asks for one. */
  isDueAfterChange(): boolean {
    return this.known !== undefined && ++this.changes >= changesAtOnce
  }

  /** The digests, with that of this state if it is frozen. The cost follows the change since the last call. */
  of(state: { readonly frozen: unknown } | undefined): ServiceDigest {
    const { errors, outputs, service: { difference, name, schemas, stateSchema } } = this
    this.state = this.state + difference(state?.frozen, this.known) | 0
    this.known = state?.frozen
    this.changes = 0
    return { name, schemas, stateSchema, state: state === undefined ? null : this.state, outputs, errors }
  }

  /** Begins with the outputs after a checkpoint. */
  checkpointed(): void {
    this.outputs = this.errors = 0
    this.runs.clear()
  }
}
