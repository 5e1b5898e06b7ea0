/**
 * Converts values by their Schemas where they enter or leave a role's memory.
 *
 * @module
 */
import { Cause, Exit, Schema, type SchemaAST } from "effect"
import { compiled } from "../internal/compiled.ts"
import { Copier } from "./plain.ts"

/** Converts values to and from the JSON that their Schema describes. */
export interface SchemaCodec<A> {
  /** Whether the value matches the Schema. */
  readonly admits: (value: unknown) => boolean
  /** Throws if the value does not match the Schema: the caller has a bug. */
  readonly encode: (value: A) => unknown
  /** Fails if the input does not match the Schema: the sender is at fault. */
  readonly decode: (input: unknown) => Exit.Exit<A, Schema.SchemaError>
}

/** A codec that really encodes: its output is JSON. */
export interface JsonCodec<A> extends SchemaCodec<A> {
  readonly encode: (value: A) => Schema.Json
}

/** Effect's codec, which takes all values of a Schema. */
const wholeOf = <A>(schema: Schema.Codec<A, unknown>, options?: SchemaAST.ParseOptions): JsonCodec<A> => {
  const json = compiled(Schema.toCodecJson(schema))
  return {
    admits: Schema.is(compiled(schema)),
    encode: Schema.encodeSync(json, options),
    decode: Schema.decodeUnknownExit(json, options),
  }
}

/**
 * Makes the codec of a Schema. Only values that are not plain, and errors, need Effect's own. A node has hundreds of codecs
 * that it never uses, so each part is built at its first use.
 */
export const make = <A>(schema: Schema.Codec<A, unknown>, options?: SchemaAST.ParseOptions): JsonCodec<A> => {
  let whole: JsonCodec<A> | undefined
  const plain = new Copier<A>(schema.ast, options)
  const withoutOptions = options === undefined ? plain : new Copier(schema.ast)
  return {
    admits: (value) => withoutOptions.copy(value) !== undefined || (whole ??= wholeOf(schema, options)).admits(value),
    encode: (value) => {
      const copied = plain.copy(value)
      return copied === undefined ? (whole ??= wholeOf(schema, options)).encode(value) : copied
    },
    decode: (input) => {
      const copied = plain.copy(input)
      return copied === undefined ? (whole ??= wholeOf(schema, options)).decode(input) : Exit.succeed(copied)
    },
  }
}

/** Copies a value by encoding and decoding it. The copy shares nothing with the original. */
export const copy = <A>({ decode, encode }: JsonCodec<A>, value: A): A => {
  const copied = decode(structuredClone(encode(value)))
  if (Exit.isFailure(copied)) throw Cause.squash(copied.cause)
  return copied.value
}
