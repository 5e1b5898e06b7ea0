/**
 * Encodes plain data as text in V8's structured clone format. Unlike JSON, it keeps `undefined`, `NaN`, dates and Maps.
 *
 * @module
 */
import { builtin } from "./builtin.ts"

const { Buffer } = builtin("node:buffer")
const { deserialize, serialize } = builtin("node:v8")

/** Encodes a value as base64. Throws if it contains functions or symbols. */
export const toText = (value: unknown): string => serialize(value).toString("base64")

/** Decodes the output of `toText`. */
export const fromText = (text: string): unknown => deserialize(Buffer.from(text, "base64"))
