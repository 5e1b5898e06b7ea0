/**
 * Chooses a codec for each part of a Schema.
 *
 * @module
 */
import { Chunk, Exit, identity, Option, Predicate, Schema, SchemaAST, SchemaGetter, SchemaParser } from "effect"
import { once } from "../../../internal/memoize.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import * as Log from "../../../model/Log.ts"
import { kindOf } from "../../../model/storable/collections.ts"
import { fieldsOfClass, isAnyJson, nameOf } from "../../../model/storable/declarations.ts"
import { isObject, NotStorable } from "../../../model/storable/freeze.ts"
import * as Storable from "../../../model/storable/Storable.ts"
import { type Definition, definitionOf } from "../../../model/table/Definition.ts"
import type { Stored } from "../../../model/table/Rows.ts"
import { TableValue } from "../../../model/table/value.ts"
import { isAnyOf } from "../../../runtime/plain.ts"
import { withBoundedDepth } from "../run/depth.ts"
import { reachableFrom, schemaOf } from "../service/schemaParts.ts"
import { fieldOf, isFields, untransformed } from "../stored/Stored.ts"
import { type Codec, expect, pairOf, plain, through, Whole } from "./Codec.ts"
import { HashedCodec, hashMaps, hashSets, keyOfEntry, log } from "./collections.ts"
import { type Field, list, record, Struct, tuple, Union } from "./containers.ts"
import { TableCodec } from "./TableCodec.ts"

type AST = SchemaAST.AST

/** Where a part of a Schema lies. */
interface Place {
  /** The fields that lead to it in a stored state; `undefined` within a collection. */
  readonly path: ReadonlyArray<string> | undefined
  readonly isChecked: boolean
  /** Whether the field that has it may be missing. */
  readonly mayGo?: boolean
}

/** A table that has its own place in a state. Only such tables are migrated and indexed in slices. */
export interface PlacedTable {
  readonly path: ReadonlyArray<string>
  readonly codec: TableCodec
  /** Whether the Schema says what it means if the table is missing. */
  readonly isOptional: boolean
}

const contains = (ast: AST, test: (part: AST) => boolean): boolean =>
  reachableFrom(ast, (part) => definitionOf(part)?.row).some(test)

/** Effect's own types without parameters whose values can change. */
const mutableTypes = ["Uint8Array", "URL", "URLSearchParams", "FormData", "Error", "RegExp"].map((name) =>
  `effect/schema/${name}`
)

const isOfObjects = (ast: AST): boolean =>
  ["Objects", "Arrays", "Declaration", "Unknown", "ObjectKeyword"].includes(ast._tag)

/** Whether `freeze` leaves a value of this very part alone, although something in it could change. */
const escapesFreezing = (ast: AST): boolean => {
  // A transformation may decode to anything, as that of a defect does.
  if (!SchemaAST.isDeclaration(ast)) return SchemaAST.isUnknown(ast) && ast.encoding !== undefined
  const name = nameOf(ast)
  if (ast.typeParameters.length === 0) return name === undefined || mutableTypes.includes(String(name))
  if (kindOf(ast) !== undefined || definitionOf(ast) !== undefined || fieldsOfClass(ast) !== undefined) return false
  return name === undefined || ast.typeParameters.some((parameter) => contains(parameter, isOfObjects))
}

/** Whether a Schema has values that cannot be frozen, such as byte arrays, instances of a user's classes, or an array in a `Result`. */
export const isMutable = (ast: AST): boolean => contains(ast, escapesFreezing)

const isLog = (ast: AST): boolean => Log.entrySchema(schemaOf(ast)) !== undefined

const isStoredAsRows = (ast: AST): boolean =>
  ["synod/Table", "effect/schema/HashMap", "effect/schema/HashSet"].includes(String(nameOf(ast))) || isLog(ast)

const isTransformed = (ast: AST): boolean =>
  ast.encoding !== undefined || (SchemaAST.isDeclaration(ast) && !isAnyJson(ast)) ||
  (SchemaAST.isObjects(ast) &&
    ast.indexSignatures.some(({ parameter }) => !SchemaAST.isString(parameter) || parameter.encoding))

/** The links that a user has added to a Schema. The first one of a table or a class is its own. */
const addedLinks = (ast: AST): ReadonlyArray<SchemaAST.Link> =>
  ast.encoding === undefined ? [] : ast.encoding.slice(definitionOf(ast) ?? fieldsOfClass(ast) ? 1 : 0)

/** Whether a link only gives a missing key its default. */
const isDefault = ({ to, transformation }: SchemaAST.Link): boolean =>
  SchemaAST.isOptional(to) && transformation._tag === "Transformation" &&
  transformation.encode === SchemaGetter.passthrough()

/** Whether Effect could refuse the JSON of a stored value that its codec loads. */
const hasOwnForm = (ast: AST): boolean =>
  definitionOf(ast) !== undefined || isLog(ast) || (!addedLinks(ast).every(isDefault) && contains(ast, isStoredAsRows))

const isIterable: (value: unknown) => value is Iterable<unknown> = Predicate.isIterable
const toArray = (value: unknown): Array<unknown> => Array.from(expect(value, isIterable))
const areEntries: (value: unknown) => value is ReadonlyArray<readonly [unknown, unknown]> = Array.isArray

/**
 * A transformation around a collection would visit all its entries at every call. So such a value is stored without it, and
 * the transformation only reads data from before.
 */
const withoutTransformation = (inner: Codec, whole: Whole): Codec => {
  const partOf = (stored: Stored | undefined) => isFields(stored) ? fieldOf(stored, untransformed) : undefined
  return {
    isMutable: whole.isMutable,
    store: (value, last, context) => ({
      [untransformed]: inner.store(value, pairOf(last?.value, partOf(last?.stored)), context),
    }),
    load: (stored, last, context) => {
      const part = partOf(stored)
      if (part === undefined) return whole.load(stored, last, context)
      return inner.load(part, pairOf(last?.value, partOf(last?.stored)), context)
    },
  }
}

/** The codec of a whole Schema, and its tables. */
export class Codecs {
  readonly tables: Array<PlacedTable> = []
  readonly root: Codec
  private readonly suspended = new Map<AST, Codec>()

  /** A row has no place of its own, so neither have the tables in it. */
  constructor({ ast }: Schema.Constraint, of: "state" | "row" = "state") {
    this.root = withBoundedDepth(this.of(ast, { path: of === "state" ? [] : undefined, isChecked: true }), ast, of)
  }

  private of(ast: AST, outer: Place): Codec {
    const place = { ...outer, isChecked: outer.isChecked && !Storable.isUnchecked(schemaOf(ast)) }
    const whole = new Whole(ast, isMutable(ast))
    if (!contains(ast, isTransformed)) return plain(ast, once(() => this.byType(ast, place, whole)))
    if (addedLinks(ast).every(isDefault) || definitionOf(ast) !== undefined) return this.byType(ast, place, whole)
    if (!contains(ast, isStoredAsRows)) return whole
    const path = place.path && [...place.path, untransformed]
    return withoutTransformation(this.byType(ast, { ...place, path }, whole), whole)
  }

  private byType(ast: AST, place: Place, whole: Whole): Codec {
    const inner = (part: AST) => this.of(part, { ...place, path: undefined })
    switch (ast._tag) {
      case "Objects": {
        const { indexSignatures: [index, ...others], propertySignatures: fields } = ast
        if (index === undefined && fields.length > 0) {
          return new Struct(fields.map((one) => this.field(one, place)), whole)
        }
        const isRecord = index !== undefined && others.length + fields.length === 0 && !index.parameter.encoding
        return isRecord ? record(inner(index.type), whole) : whole
      }
      case "Arrays": {
        const { elements, rest: [rest, ...others] } = ast
        if (rest === undefined) return elements.some(SchemaAST.isOptional) ? whole : tuple(elements.map(inner), whole)
        return [...elements, ...others].every((element) => element === rest) ? list(inner(rest), whole) : whole
      }
      case "Union":
        return isAnyOf(ast) ? this.union(ast, place, whole) : whole
      case "Declaration":
        return this.declared(ast, place, whole) ?? whole
      case "Suspend":
        return this.recursive(ast, once(() => inner(ast.thunk())), whole)
      default:
        return whole
    }
  }

  private field(property: SchemaAST.PropertySignature, place: Place): Field {
    const [name, { type }] = [String(property.name), property]
    const [links, definition] = [addedLinks(type), definitionOf(type)]
    const mayGo = SchemaAST.isOptional(type) || links.some(({ to }) => SchemaAST.isOptional(to))
    const hasOwnCodec = !mayGo || links.every(isDefault) || contains(type, isStoredAsRows)
    return {
      name,
      codec: hasOwnCodec ? this.of(type, { ...place, mayGo, path: place.path && [...place.path, name] }) : undefined,
      alone: new Whole(new SchemaAST.Objects([property], []), isMutable(type)),
      isOptional: SchemaAST.isOptional(type) && links.length === 0,
      empty: definition === undefined || mayGo ? undefined : () => TableValue.of(definition, [], "refused"),
    }
  }

  /** A table keeps its place only if no other member could have one there. */
  private union({ types }: SchemaAST.Union, place: Place, whole: Whole): Codec {
    const isClear = types.filter((type) => contains(type, isStoredAsRows)).length === 1
    const members = types.map((type) => {
      const fitsJson = Storable.fitsOf(SchemaAST.toEncoded(Schema.toCodecJson(schemaOf(type)).ast))
      const hasRows = contains(type, isStoredAsRows)
      const parse = once(() => SchemaParser.decodeUnknownExit(Schema.toCodecJson(schemaOf(type))))
      return {
        codec: this.of(type, isClear ? place : { ...place, path: undefined }),
        fits: Storable.fitsOf(SchemaAST.toType(type)),
        is: Schema.is(schemaOf(SchemaAST.toType(type))),
        mayDecode: contains(type, hasOwnForm) ? () => true : (json: Schema.Json) => Exit.isSuccess(parse()(json)),
        mayLoad: (stored: Stored) =>
          fitsJson(stored) || (hasRows && isObject(stored) && (!isFields(stored) || untransformed in stored)),
      }
    })
    return new Union(members, whole)
  }

  private recursive(ast: AST, codec: () => Codec, { isMutable }: Whole): Codec {
    const known: Codec = this.suspended.get(ast) ?? {
      isMutable,
      store: (value, last, context) => codec().store(value, last, context),
      load: (stored, last, context) => codec().load(stored, last, context),
      unknownIn: (stored) => codec().unknownIn?.(stored),
    }
    this.suspended.set(ast, known)
    return known
  }

  private declared(ast: SchemaAST.Declaration, place: Place, whole: Whole): Codec | undefined {
    const definition = definitionOf(ast)
    if (definition !== undefined) return this.table(ast, definition, place, whole)
    const [first, second] = ast.typeParameters
    if (first === undefined) return undefined
    if (fieldsOfClass(ast) !== undefined) return this.ofClass(ast, first, place)
    const inner = (part: AST) => this.of(part, { ...place, path: undefined })
    const entry = second === undefined ? schemaOf(first) : Schema.Tuple([schemaOf(first), schemaOf(second)])
    const entries = Schema.Array(entry).ast
    // The entries of a map are new arrays each time, which `plain` would store.
    const entryCodec = () =>
      this.byType(entry.ast, { ...place, path: undefined }, new Whole(entry.ast, whole.isMutable))
    switch (nameOf(ast)) {
      case "effect/schema/HashMap":
        return new HashedCodec(hashMaps, inner(first), entryCodec(), whole)
      case "effect/schema/HashSet":
        return new HashedCodec(hashSets, inner(first), inner(first), whole)
      case "effect/schema/ReadonlyMap": {
        const parts = list(entryCodec(), new Whole(entries, whole.isMutable), keyOfEntry)
        return through(parts, toArray, (all) => new Map(expect(all, areEntries)))
      }
      case "effect/schema/ReadonlySet":
        return through(inner(entries), toArray, (all) => new Set(toArray(all)))
      case "effect/schema/Chunk":
        return through(inner(entries), toArray, (all) => Chunk.fromIterable(toArray(all)))
      case "effect/schema/Option":
        return this.option(first, place)
      default:
        return isLog(ast) ? log(inner(first), whole) : undefined
    }
  }

  private option(value: AST, place: Place): Codec {
    const parts = Schema.Union([
      Schema.TaggedStruct("Some", { value: schemaOf(value) }),
      Schema.TaggedStruct("None", {}),
    ])
    return through(
      this.of(parts.ast, place),
      (option) =>
        Option.isOption(option) && Option.isSome(option) ? { _tag: "Some", value: option.value } : { _tag: "None" },
      (fields) => Predicate.hasProperty(fields, "value") ? Option.some(fields.value) : Option.none(),
    )
  }

  private ofClass({ encoding }: AST, fields: AST, place: Place): Codec | undefined {
    if (encoding === undefined) return undefined
    const link = new SchemaAST.Link(Schema.Any.ast, encoding[0].transformation)
    const construct = Schema.decodeUnknownSync(schemaOf(new SchemaAST.Any(undefined, undefined, [link])))
    return through(this.of(fields, place), identity, (loaded) => {
      try {
        return construct(loaded)
      } catch (error) {
        throw new NotStorable(`does not match its Schema (${messageOf(error)})`)
      }
    })
  }

  private table(ast: AST, definition: Definition, { isChecked, mayGo = false, path }: Place, whole: Whole): Codec {
    const row = withBoundedDepth(this.of(definition.row, { isChecked, path: undefined }), definition.row, "row")
    const validateAndFreeze = isChecked ? Storable.make(schemaOf(definition.row), { bareRecords: true }) : identity
    const hasOlderForm = ast.encoding?.[0].to._tag === "Union" || !addedLinks(ast).every(isDefault)
    const hasInnerTables = contains(definition.row, (part) => definitionOf(part) !== undefined)
    const codec = new TableCodec({ definition, row, validateAndFreeze, whole, hasOlderForm, hasInnerTables, path })
    if (path !== undefined) this.tables.push({ path, codec, isOptional: mayGo })
    return codec
  }
}
