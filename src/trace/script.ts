/**
 * Builds a page's script from functions of this program, as text. So the script is type-checked and published with
 * everything else, and needs no bundler.
 *
 * @module
 */

const declared = ([name, value]: readonly [string, unknown]): string =>
  `const ${name} = ${typeof value === "function" ? String(value) : JSON.stringify(value)}`

/**
 * A script that declares the exports of these modules, and then runs the statement `start`. All parts share one scope,
 * so whatever a part uses must be exported by a part.
 */
export const scriptOf = (parts: ReadonlyArray<object>, start: string): string =>
  `"use strict"
${parts.flatMap((part) => Object.entries(part)).map(declared).join("\n")}
${start}
`
