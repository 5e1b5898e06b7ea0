/**
 * The digest of a value is a weighted sum over its parts, modulo 2^32. So the digest of a new version is that of the
 * old one plus a difference, to which shared parts add nothing. It does not depend on how the value came about.
 *
 * @module
 */
import { crc32 } from "../../../internal/hashes.ts"
import * as Hash from "../../../model/hash.ts"
import { isObject, type Properties } from "../../../model/storable/freeze.ts"

/** From this length on, a call into the runtime is faster than a loop. */
const longText = 40

const ofText = (text: string): number => text.length < longText ? Hash.ofText(text) : Hash.mix(crc32(text, text.length))

/** The weighted sum of the differences between the fields of two objects. */
type Sum = (next: Properties, last: Properties) => number

/** The difference for each field, by its name. */
type Fields = ReadonlyMap<string, (now: unknown, before: unknown) => number>

/** The sum as a loop. */
export const interpretedSum = (fields: Fields): Sum => {
  const weighted = Array.from(fields, ([name, difference]) => ({ name, difference, factor: Hash.weight(ofText(name)) }))
  return (next, last) => {
    let sum = 0
    for (const { difference, factor, name } of weighted) {
      const now = next[name]
      const before = last[name]
      if (now !== before) sum = sum + Math.imul(factor, difference(now, before)) | 0
    }
    return sum
  }
}

/**
 * The sum as compiled code, with a statement for each field. V8 finds a property much faster if the code names it,
 * which is also why Effect compiles Schemas. Like Effect, this falls back on the loop where a runtime forbids new code.
 */
export const compiledSum = (fields: Fields): Sum => {
  const statements = Array.from(fields.keys(), (name, index) => `
    now = next[${JSON.stringify(name)}]
    before = last[${JSON.stringify(name)}]
    if (now !== before) sum = sum + Math.imul(${Hash.weight(ofText(name))}, differences[${index}](now, before)) | 0`)
  const source = `return (next, last) => { let now, before, sum = 0; ${statements.join(";")}; return sum }`
  try {
    return new Function("differences", source)([...fields.values()])
  } catch (error) {
    if (error instanceof EvalError) return interpretedSum(fields)
    throw error
  }
}

/** The digest of `now` minus that of `before`. The digest of `undefined` is 0. */
export type Difference = (now: unknown, before: unknown) => number

/** A bigint counts as its digits, since both have the same JSON. */
const ofPrimitive = (value: unknown): number => {
  if (typeof value === "string") return ofText(value)
  if (typeof value === "number") return (value | 0) === value ? Hash.mix(value + 0x9e3779b9 | 0) : Hash.ofNumber(value)
  if (value === undefined) return 0
  return typeof value === "bigint" ? ofText(`${value}`) : ~ofText(String(value))
}

/** For primitives. With `ofLeaves`, V8 could not inline their hash. */
export const ofPrimitives: Difference = (now, before) => now === before ? 0 : ofPrimitive(now) - ofPrimitive(before) | 0

/** A container counts even if it is empty. */
export const presence = (now: unknown, before: unknown): number =>
  Number(now !== undefined) - Number(before !== undefined)

const nothing: Properties = Object.freeze(Object.create(null))

const own = (properties: Properties, name: string): unknown =>
  Object.hasOwn(properties, name) ? properties[name] : undefined

/** For the properties of two objects that are not among the fields. */
const ofOthers = (
  next: Properties,
  last: Properties,
  fields: ReadonlyMap<string, unknown>,
  others: Difference,
): number => {
  let sum = 0
  const add = (name: string, part: unknown, known: unknown) => {
    if (part !== known && !fields.has(name)) sum = sum + Math.imul(Hash.weight(ofText(name)), others(part, known)) | 0
  }
  for (const name of Object.keys(next)) add(name, next[name], own(last, name))
  for (const name of Object.keys(last)) if (!Object.hasOwn(next, name)) add(name, undefined, last[name])
  return sum
}

/** For objects with these fields. `others` handles all other properties; without it they do not count. */
export const ofObjects = (fields: ReadonlyMap<string, Difference>, others?: Difference): Difference => {
  const ofFields = compiledSum(fields)
  return (now, before) => {
    if (now === before) return 0
    const next = isObject(now) ? now : nothing
    const last = isObject(before) ? before : nothing
    const sum = presence(now, before) + ofFields(next, last) | 0
    return others === undefined ? sum : sum + ofOthers(next, last, fields, others) | 0
  }
}

const elementsOf = (value: unknown): ReadonlyArray<unknown> => Array.isArray(value) ? value : []

/** For arrays. `at` returns the difference for an index of an array of this length. An element that moves has changed. */
export const ofArrays = (at: (index: number, length: number) => Difference): Difference => (now, before) => {
  if (now === before) return 0
  const next = elementsOf(now)
  const last = elementsOf(before)
  let sum = 2 * (presence(now, before) + next.length - last.length)
  for (let index = 0; index < next.length || index < last.length; index++) {
    const part = next[index]
    const known = last[index]
    const ofNext = at(index, next.length)
    const ofLast = at(index, last.length)
    const difference = ofNext !== ofLast
      ? ofNext(part, undefined) + ofLast(undefined, known)
      : part === known
      ? 0
      : ofNext(part, known)
    if (difference !== 0) sum = sum + Math.imul(Hash.weight(index), difference) | 0
  }
  return sum
}

/** For values of several kinds. `choose` returns the difference for the kind of a value. */
export const ofEither = (choose: (value: unknown) => Difference): Difference => (now, before) => {
  if (now === before) return 0
  if (now === undefined || before === undefined) return choose(now === undefined ? before : now)(now, before)
  const ofNow = choose(now)
  const ofBefore = choose(before)
  return ofNow === ofBefore ? ofNow(now, before) : ofNow(now, undefined) + ofBefore(undefined, before) | 0
}

/** For any JSON. The order of properties does not count. */
export const ofJson: Difference = ofEither((value) =>
  Array.isArray(value) ? jsonArrays : isObject(value) ? jsonObjects : ofPrimitives
)
const jsonArrays = ofArrays(() => ofJson)
const jsonObjects = ofObjects(new Map(), ofJson)

/** What a row adds to the digest of its collection, given its key and its own digest. */
export const ofRow = (key: string, digest: number): number => Math.imul(Hash.weight(ofText(key)), digest)
