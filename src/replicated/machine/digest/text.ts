/**
 * The hash of a text of any length.
 *
 * @module
 */
import { crc32 } from "../../../internal/crc32.ts"
import * as Hash from "../../../model/digest/hash.ts"

/** From this length on, a call into the runtime is faster than a loop. */
const longText = 40

/** Hashes a text. */
export const ofText = (text: string): number =>
  text.length < longText ? Hash.ofText(text) : Hash.mix(crc32(text, text.length))
