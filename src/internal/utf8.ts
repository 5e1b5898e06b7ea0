/**
 * Decodes UTF-8.
 *
 * @module
 */

const decoder = new TextDecoder("utf-8", { ignoreBOM: true })

/** Gives what `Buffer`'s `toString` does. On Deno 2.9.6, that takes up to six times as long. */
export const decodeUtf8 = (bytes: Uint8Array): string => decoder.decode(bytes)
