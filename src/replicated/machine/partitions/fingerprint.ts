/**
 * Tells whether two programs have the same partition key. Samples would miss a special case for one key, so this covers the
 * function's code, and the helpers and constants that it uses.
 *
 * @module
 */
import { Iterable, Record, Result } from "effect"
import { memoize } from "effect/Function"
import { closureOf, isName } from "../../../internal/closure.ts"
import { Sha256 } from "../../../internal/hashes.ts"
import { messageOf } from "../../../internal/messageOf.ts"

/** The globals that are the same in every process. */
const standard =
  /^(Array|BigInt|Boolean|\w*Error|Infinity|JSON|Map|Math|NaN|Number|Object|RegExp|Set|String|TextEncoder|URL|(de|en)codeURI\w*|isFinite|isNaN|parseFloat|parseInt|undefined)$/

/** What depends on a receiver, on chance, or on the machine. */
const unstableToken = /^(this|import|\.random|\.toLocale\w*|\.localeCompare)$/

/** More would be a library, whose next version nobody could deploy. */
const maxFunctions = 16

const token = new RegExp(
  [
    /\/\/.*|\/\*[^]*?\*\//,
    /(["'])(?<text>(?:\\.|.)*?)\1/,
    /`(?<template>(?:\\.|\$\{(?:[^{}]|\{[^{}]*\})*\}|[^])*?)`/,
    // A regular expression, or a property.
    /(?<literal>(?<=(?:[(,=:?&|!>]|return)\s*)\/(?:\\.|.)+?\/\w*|(?<!\.)\.\w+)/,
    /(?<=[{,]\s*)(?<key>\w+)(?=\s*:)/,
    /(?<digits>\d\w*)/,
    /(?<word>[\w$\u0080-\uffff]+)/,
    /(?<sign>[^\s(),;])/,
  ].map(({ source }) => source).join("|"),
  "g",
)

/** Writes `{ team }` as `{ team: team }`, as a compiler does when it renames the variable. */
const withoutShorthands = (source: string): string =>
  source.replaceAll(/(?<!\$)\{[\w\s,:]*\}/g, (object) => object.replaceAll(/(?<=[{,]\s*)\w+(?=\s*[,}])/g, "$&: $&"))

/** The tokens of some code, with its variables numbered. Compilers change their names, the layout, quotes and parentheses. */
const outlineOf = (source: string, names: Array<string> = []): ReadonlyArray<string | number> =>
  Array.from(withoutShorthands(source).matchAll(token)).flatMap(({ groups }) => {
    const { digits, key, literal, sign, template, text = key, word } = { ...groups }
    if (text !== undefined) return `"${text}"`
    if (digits !== undefined) return `${Number(digits.replaceAll("_", "")) || digits}`
    if (template !== undefined) {
      return template.split(/\$\{((?:[^{}]|\{[^{}]*\})*)\}/).flatMap((part, at) =>
        at % 2 === 0 ? [`"${part}"`] : outlineOf(part, names)
      )
    }
    if (word === undefined || standard.test(word) || !isName(word)) return literal ?? sign ?? word ?? []
    return names.includes(word) ? names.indexOf(word) : names.push(word) - 1
  })

const isPlain = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && [null, Object.prototype].includes(Object.getPrototypeOf(value))

/** Of a module or a configuration, only the members count that the code names. */
const usedOf = (value: unknown, variable: number, outline: ReadonlyArray<string | number>): unknown => {
  const next = outline.flatMap((one, at) => one === variable ? [String(outline[at + 1])] : [])
  const isByName = isPlain(value) && next.every((one) => one.startsWith(".") && Object.hasOwn(value, one.slice(1)))
  return isByName && next.length > 0 ? next.map((one) => value[one.slice(1)]) : value
}

const isCollection = (value: unknown): value is Iterable<unknown> =>
  Array.isArray(value) || value instanceof Map || value instanceof Set

const isUnfilled = (value: unknown): boolean =>
  isPlain(value) ? Record.isEmptyRecord(value) : isCollection(value) && Iterable.isEmpty(value)

const describeFunction = (fn: object, name: string, seen: Array<unknown>): unknown => {
  if (seen.includes(fn)) return seen.indexOf(fn)
  if (seen.push(fn) > maxFunctions) throw new Error(`it uses more than ${maxFunctions} functions`)
  const names: Array<string> = []
  const outline = outlineOf(String(fn), names)
  if (/\[native code\]|^\[/.test(String(fn))) throw new Error(`it uses "${name}", which has no source`)
  const varying = outline.find((one) => unstableToken.test(`${one}`))
  if (varying !== undefined) throw new Error(`it uses "${varying}" in ${name}`)
  // Most are arrow functions that name nothing but their parameter.
  const head = outlineOf(/^\(?[\w\s{},:]*\)?\s*=>/.exec(String(fn))?.[0] ?? "")
  if (names.every((_, variable) => head.includes(variable))) return [outline, []]
  const { globals, values } = closureOf(fn)
  const unstable = globals.find((global) => !standard.test(global))
  if (unstable !== undefined) throw new Error(`it uses "${unstable}"`)
  const used = [...values].sort(([a], [b]) => names.indexOf(a) - names.indexOf(b))
  const [unfilled] = used.find(([, value]) => isUnfilled(value)) ?? []
  if (unfilled !== undefined) throw new Error(`it uses "${unfilled}", which is empty at the start, and so no constant`)
  return [
    outline,
    used.map(([own, value]) =>
      describe(usedOf(value, names.indexOf(own), outline), fn === seen[0] ? own : `${name} > ${own}`, seen)
    ),
  ]
}

/** A value as JSON. Throws if it could change without showing there. */
const describe = (value: unknown, name: string, seen: Array<unknown>): unknown => {
  if (typeof value === "function") return describeFunction(value, name, seen)
  if (typeof value !== "object" || value === null || value instanceof RegExp) return `${typeof value} ${String(value)}`
  if (isPlain(value)) return describe(Object.entries(value), name, seen)
  if (!isCollection(value)) {
    throw new Error(`it uses "${name}", which is not plain data`)
  }
  return Array.from(value, (item) => describe(item, name, seen))
}

/** The fingerprint of a function as it was when this was first asked, or why it has none. */
export const fingerprintOf: (fn: object) => Result.Result<string, string> = memoize((fn: object) =>
  Result.try({
    try: () => {
      const hash = new Sha256()
      hash.add(JSON.stringify(describe(fn, "partitionKey", [])))
      return hash.hex()
    },
    catch: messageOf,
  })
)
