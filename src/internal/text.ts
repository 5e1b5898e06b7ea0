/**
 * Reads text as editors on all systems save it.
 *
 * @module
 */
import { Effect, type FileSystem, type PlatformError } from "effect"
import { isUtf8 } from "node:buffer"
import { ReadFile } from "./files.ts"

/** The text of a file. */
export interface Text {
  /** Every line ends with `\n`. */
  readonly text: string
  /** The first line, from 1, with bytes that are in another encoding; `\uFFFD` stands for them in the text. */
  readonly garbledLine: number | undefined
}

/** The line, from 1, that a position in a text is on. */
export const lineAt = (text: string, position: number): number => text.slice(0, position).split("\n").length

/**
 * Guesses the encoding. The files here begin with ASCII, so UTF-16 without a byte-order mark shows by its zero bytes.
 */
export const encodingOf = ([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" => {
  if ((first === 0xFF && second === 0xFE) || second === 0) return "utf-16le"
  if ((first === 0xFE && second === 0xFF) || first === 0) return "utf-16be"
  return "utf-8"
}

/** Decodes UTF-8 and UTF-16, with or without a byte-order mark, and the line ends of all systems. */
export const decode = (bytes: Uint8Array): Text => {
  const encoding = encodingOf(bytes)
  const text = new TextDecoder(encoding).decode(bytes).replace(/\r\n?/g, "\n")
  const isSound = encoding !== "utf-8" || isUtf8(bytes)
  return { text, garbledLine: isSound ? undefined : lineAt(text, text.indexOf("\uFFFD")) }
}

/** Says that a line is in another encoding, with the cure. */
export const notUtf8 = (garbledLine: number): string =>
  `line ${garbledLine} is not in UTF-8 but in another encoding, perhaps Windows-1252: save the file as UTF-8`

export const readText = (
  file: string,
): Effect.Effect<Text, PlatformError.PlatformError, FileSystem.FileSystem> =>
  Effect.flatMap(ReadFile, (readFile) => Effect.map(readFile(file), decode))

const odd = new Map([
  ["\u00A0", "a no-break space"],
  ["\u202F", "a narrow no-break space"],
  ["\u00AD", "a soft hyphen"],
  ["\u200B", "a zero-width space"],
  ["\uFEFF", "a byte-order mark"],
  ["\r", "a carriage return"],
  ["\n", "a line break"],
  ["\t", "a tab"],
])

/** Spaces other than the ordinary one, control characters, and characters that do not show. */
const oddCharacter = /[\p{Zs}\p{Zl}\p{Zp}\p{Cc}\p{Cf}]/gu

/**
 * The first character that is invisible or looks like an ordinary space, with its name; `undefined` if there is none.
 */
export const oddCharacterIn = (text: string): string | undefined => {
  for (const [character] of text.matchAll(oddCharacter)) {
    if (character === " ") continue
    const code = `U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}`
    return `${odd.get(character) ?? "an invisible character"} (${code})`
  }
}
