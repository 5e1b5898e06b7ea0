/**
 * Computes CRC-32, for folders whose code must be pure.
 *
 * @module
 */
import { builtin } from "./builtin.ts"

const zlib = builtin("node:zlib")

/** The CRC-32 of a text in UTF-8. `before` is that of all text before it. */
export const crc32 = (text: string, before: number): number => zlib.crc32(text, before)
