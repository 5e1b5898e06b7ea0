/**
 * Tells whether two programs have the same partition key. Samples would miss a special case for one key, so this covers the
 * function's code, and the helpers and constants that it uses. The program could still change those, so nodes place actors with
 * a frozen copy of just what the fingerprint covers.
 *
 * @module
 */
import { Iterable, Record, Result } from "effect"
import { memoize } from "effect/Function"
import { closureOf, isName, withConstants } from "../../../internal/closure.ts"
import { Sha256 } from "../../../internal/hashes.ts"
import { violated } from "../../../internal/invariant.ts"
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
  return isByName && next.length > 0
    ? Record.fromIterableWith(next, (one) => [one.slice(1), value[one.slice(1)]])
    : value
}

const isCollection = (value: unknown): value is Iterable<unknown> =>
  Array.isArray(value) || value instanceof Map || value instanceof Set

const isUnfilled = (value: unknown): boolean =>
  isPlain(value) ? Record.isEmptyRecord(value) : isCollection(value) && Iterable.isEmpty(value)

type Callable = (...args: Array<unknown>) => unknown

/** A value as JSON, and a copy of it that nothing can change. */
interface Captured<A = unknown> {
  readonly json: unknown
  readonly copy: A
}

/** The functions that were met, with their copies once those are complete. */
type Seen = Map<object, Callable | undefined>

/** The outer variables of a function, in the order of their use. Throws if one of them is no constant. */
const constantsOf = (fn: object, names: ReadonlyArray<string>, outline: ReadonlyArray<string | number>) => {
  // Most are arrow functions that name nothing but their parameter.
  const head = outlineOf(/^\(?[\w\s{},:]*\)?\s*=>/.exec(String(fn))?.[0] ?? "")
  if (names.every((_, variable) => head.includes(variable))) return []
  const { globals, values } = closureOf(fn)
  const unstable = globals.find((global) => !standard.test(global))
  if (unstable !== undefined) throw new Error(`it uses "${unstable}"`)
  return [...values].sort(([a], [b]) => names.indexOf(a) - names.indexOf(b)).map(([name, value]) => {
    if (isUnfilled(value)) throw new Error(`it uses "${name}", which is empty at the start, and so no constant`)
    return [name, usedOf(value, names.indexOf(name), outline)] as const
  })
}

const captureFunction = (fn: object, name: string, seen: Seen): Captured<Callable> => {
  const forward: Callable = (...args) => (seen.get(fn) ?? violated(`${name} has no copy`))(...args)
  if (seen.has(fn)) return { json: [...seen.keys()].indexOf(fn), copy: Object.freeze(forward) }
  const prefix = seen.size === 0 ? "" : `${name} > `
  if (seen.set(fn, undefined).size > maxFunctions) throw new Error(`it uses more than ${maxFunctions} functions`)
  const names: Array<string> = []
  const outline = outlineOf(String(fn), names)
  if (/\[native code\]|^\[/.test(String(fn))) throw new Error(`it uses "${name}", which has no source`)
  const varying = outline.find((one) => unstableToken.test(`${one}`))
  if (varying !== undefined) throw new Error(`it uses "${varying}" in ${name}`)
  const used = constantsOf(fn, names, outline).map(([own, value]) => ({ own, ...capture(value, prefix + own, seen) }))
  const copy = withConstants(fn, new Map(used.map(({ copy, own }) => [own, copy])))
  seen.set(fn, copy)
  return { json: [outline, used.map(({ json }) => json)], copy }
}

/** `Object.freeze` does not stop these methods of a Map or a Set. */
const withoutWrites = {
  add: undefined,
  clear: undefined,
  delete: undefined,
  set: undefined,
  getOrInsert: undefined,
  getOrInsertComputed: undefined,
}

/** A collection or a record like this one, with other items or entries. */
const refilled = (like: object, items: ReadonlyArray<unknown>): object => {
  if (Array.isArray(like)) return items
  if (like instanceof Set) return Object.assign(new Set(items), withoutWrites)
  const entries = items.filter(Array.isArray).map(([key, value]) => [key, value] as const)
  return like instanceof Map
    ? Object.assign(new Map(entries), withoutWrites)
    : Object.setPrototypeOf(Object.fromEntries(entries), Object.getPrototypeOf(like))
}

/** Throws if the value could change without showing in its JSON. */
const capture = (value: unknown, name: string, seen: Seen): Captured => {
  if (typeof value === "function") return captureFunction(value, name, seen)
  if (value instanceof RegExp && (value.global || value.sticky)) {
    throw new Error(`it uses "${name}", which remembers its last match unless you write it within the function`)
  }
  if (typeof value !== "object" || value === null || value instanceof RegExp) {
    return { json: `${typeof value} ${String(value)}`, copy: value }
  }
  const parts = isPlain(value) ? Object.entries(value) : value
  if (!isCollection(parts)) throw new Error(`it uses "${name}", which is not plain data`)
  const items = Array.from(parts, (item) => capture(item, name, seen))
  return { json: items.map(({ json }) => json), copy: Object.freeze(refilled(value, items.map(({ copy }) => copy))) }
}

const captureOnce = memoize((fn: object) =>
  Result.try({ try: () => captureFunction(fn, "partitionKey", new Map()), catch: messageOf })
)

/** The fingerprint of a function as it was when this module first saw it, or why it has none. */
export const fingerprintOf: (fn: object) => Result.Result<string, string> = memoize((fn: object) =>
  Result.map(captureOnce(fn), ({ json }) => {
    const hash = new Sha256()
    hash.add(JSON.stringify(json))
    return hash.hex()
  })
)

/** The function that has this fingerprint for good. It throws where the original would change what it uses. */
export const frozenCopyOf = (fn: object): Callable | undefined => Result.getOrUndefined(captureOnce(fn))?.copy
