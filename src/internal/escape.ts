/**
 * Makes the text of others safe to show on a terminal or a page.
 *
 * @module
 */

/**
 * Characters that control a terminal instead of showing: controls, other line breaks, and changes of the text's
 * direction.
 */
const commands = /[\p{Cc}\u2028\u2029\u202A-\u202E\u2066-\u2069]/gu

const names = new Map([["\n", "\\n"], ["\r", "\\r"], ["\t", "\\t"]])

const codeOf = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`

/** A text in one line, with an escape such as `\u001b` in place of each character that a terminal would obey. */
export const escape = (text: string): string =>
  text.replace(commands, (character) => names.get(character) ?? codeOf(character))

/** Escapes each character that a terminal would obey, except line breaks and tabs. */
export const escapeLines = (text: string): string =>
  text.replace(commands, (character) => /[\n\t]/.test(character) ? character : escape(character))

/** Quotes a word for a shell, if necessary. */
export const shellWord = (word: string): string =>
  /^[\w./:=-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`

const entities: Record<string, string> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;" }

/** A text as it can stand in HTML or SVG, between tags or in an attribute. */
export const escapeHtml = (text: string): string =>
  text.replace(/[&<>"']/g, (character) => entities[character] ?? character)
