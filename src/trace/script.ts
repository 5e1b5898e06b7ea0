/**
 * Builds a page's script from functions of this program, as text. So the script is type-checked and published with
 * everything else, and needs no bundler.
 *
 * @module
 */

const declared = ([name, value]: readonly [string, unknown]): string =>
  `const ${name} = ${typeof value === "function" ? String(value) : JSON.stringify(value)}`

/** A bundler may have renamed a function, and its uses with it. */
const bindingsOf = (parts: ReadonlyArray<object>): ReadonlyMap<string, unknown> => {
  const exported = parts.flatMap((part) => Object.entries(part))
  const functions = exported.flatMap(([, value]) => typeof value === "function" ? [[value.name, value] as const] : [])
  return new Map([...exported, ...functions])
}

/**
 * A script that declares the exports of these modules, and then runs the statement `start`. All parts share one scope,
 * so whatever a part uses must be exported by a part.
 */
export const scriptOf = (parts: ReadonlyArray<object>, start: string): string =>
  `"use strict"
${Array.from(bindingsOf(parts), declared).join("\n")}
${start}
`
