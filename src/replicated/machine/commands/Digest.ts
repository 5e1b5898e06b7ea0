/**
 * Digests of states, by their Schemas. Only what a Schema stores counts, so a state has the same digest after it was
 * written and read again.
 *
 * Values that can change unnoticed do not count: byte arrays, and instances of classes that Effect cannot compare.
 *
 * @module
 */
import { Chunk, Equal, Option, Schema, SchemaAST } from "effect"
import { chain, ofText } from "../../../model/digest/hash.ts"
import { rowsOf } from "../../../model/digest/rows.ts"
import { isAnyJson, kindOf, nameOf } from "../../../model/storable/collections.ts"
import { fitsOf } from "../../../model/storable/Storable.ts"
import * as Differences from "../differences.ts"
import type { Difference } from "../differences.ts"
import { partsOf, reachableFrom } from "../parts.ts"

const uncounted: Difference = () => 0

/** Applies a difference to a part of each value. */
const through = (partOf: (value: unknown) => unknown, difference: Difference): Difference => (now, before) =>
  now === before ? 0 : difference(partOf(now), partOf(before))

/** Takes the digest of a value's JSON as a whole. */
const whole = (ast: SchemaAST.AST): Difference => {
  const encode = Schema.encodeUnknownSync(Schema.toCodecJson(Schema.make<Schema.Codec<unknown, unknown>>(ast)))
  return Differences.ofLeaves((value) =>
    value instanceof Date || Equal.isEqual(value) ? Differences.ofJson(encode(value), undefined) : 0
  )
}

/** Builds the difference for each part of a Schema, and remembers it. */
class Compiler {
  private readonly known = new Map<SchemaAST.AST, Difference>()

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
        return ast.encoding === undefined ? Differences.ofJson : whole(ast)
      case "Objects":
        return this.object(ast)
      case "Arrays":
        return this.array(ast)
      case "Union":
        return this.union(ast)
      case "Declaration":
        return this.declared(ast)
      case "Suspend":
        return this.onFirstUse(ast.thunk)
      default:
        return Differences.ofPrimitives
    }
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
    return Differences.ofObjects(new Map(fields), rest)
  }

  private array({ elements, rest }: SchemaAST.Arrays): Difference {
    const first = elements.map((element) => this.of(element))
    const [middle = uncounted, ...last] = rest.map((element) => this.of(element))
    return Differences.ofArrays((index, length) =>
      first[index] ?? (last.length === 0 ? middle : last[index - length + last.length] ?? middle)
    )
  }

  private union({ types }: SchemaAST.Union): Difference {
    const members = types.map((type) => ({
      fits: fitsOf(type),
      is: Schema.is(Schema.make<Schema.Codec<unknown, unknown>>(SchemaAST.toType(type))),
      difference: this.of(type),
    }))
    if (members.every(({ difference }) => difference === Differences.ofPrimitives)) return Differences.ofPrimitives
    return Differences.ofEither((value) => {
      const fitting = members.filter(({ fits }) => fits(value))
      return (fitting.length === 1 ? fitting[0] : fitting.find(({ is }) => is(value)))?.difference ?? uncounted
    })
  }

  private declared(ast: SchemaAST.Declaration): Difference {
    const rows = rowsOf(ast)
    if (rows !== undefined) return Differences.ofRows(rows.changed, this.onFirstUse(() => rows.row))
    if (isAnyJson(ast)) return Differences.ofJson
    const [first, second = first] = ast.typeParameters
    if (first === undefined || second === undefined) return whole(ast)
    // A class that Effect made from a struct.
    if (ast.encoding?.[0]?.to === first && SchemaAST.isObjects(first)) return this.of(first)
    const kind = kindOf(ast)
    if (kind === undefined) return whole(ast)
    const elements = () => Differences.ofArrays(() => this.of(first))
    switch (nameOf(ast)) {
      case "effect/schema/ReadonlyMap":
      case "effect/schema/HashMap":
        return Differences.ofMaps(kind, this.of(first), this.of(second))
      case "effect/schema/ReadonlySet":
      case "effect/schema/HashSet":
        return Differences.ofSets(kind, this.of(first))
      case "effect/schema/Option":
        return through((value) => Option.isOption(value) ? Option.toArray(value) : undefined, elements())
      case "effect/schema/Chunk":
        return through((value) => Chunk.isChunk(value) ? Chunk.toReadonlyArray(value) : undefined, elements())
      default:
        return whole(ast)
    }
  }
}

/**
 * Makes a function that returns the digest of a state minus that of an earlier one, or of none (`undefined`). It skips
 * what both share. Neither may have been changed in place.
 */
export const differenceOf = ({ ast }: Schema.Constraint): Difference => new Compiler().of(ast)

// ---------------------------------------------------------------------------------------------------------------------
// Tells versions of a service apart by their Schemas.

/** Raise it with every change to the way in which digests are taken. Nodes then compare only with their own kind. */
const method = 3

const describe = (ast: SchemaAST.AST): string => {
  const details = SchemaAST.isObjects(ast)
    ? ast.propertySignatures.map(({ name }) => String(name))
    : SchemaAST.isLiteral(ast)
    ? [String(ast.literal)]
    : [String(nameOf(ast)), rowsOf(ast) !== undefined]
  return [ast._tag, SchemaAST.isOptional(ast), ...details].join()
}

/** A digest of the types and the JSON forms of these Schemas. */
export const shapeOf = (schemas: ReadonlyArray<Schema.Codec<unknown, unknown>>): number =>
  schemas
    .flatMap((schema) => [...reachableFrom(schema.ast), ...partsOf(Schema.toCodecJson(schema).ast)])
    .reduce((hash, part) => chain(hash, ofText(describe(part))), method)
