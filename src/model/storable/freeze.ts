/**
 * Freezes values, with or without a check of their new parts. A later attempt to mutate one throws at that very place.
 *
 * @module
 */
import { Equal, Formatter } from "effect"
import { type Kind, kinds } from "./collections.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Makes frozen collections reject changes, and recognizes the resulting errors.

/** Thrown when code tries to change a frozen Map, Set or Date. */
class Frozen extends TypeError {}

type Methods = ReadonlyArray<readonly [name: string, PropertyDescriptor]>

/**
 * Replacements for the mutating methods, which `Object.freeze` does not disable. Each throws. As accessors they take no room in
 * the object, so a date has 104 bytes and not 264.
 */
const refusing = (methods: ReadonlyArray<string>): Methods =>
  methods.map((method) => {
    const refuse = () => {
      throw new Frozen(`Cannot ${method}: the object is frozen`)
    }
    return [method, { get: () => refuse, set: refuse }]
  })

const guards: ReadonlyArray<readonly [kind: typeof Map | typeof Set | typeof Date, methods: Methods]> = [
  [Map, refusing(["set", "delete", "clear", "getOrInsert", "getOrInsertComputed"])],
  [Set, refusing(["add", "delete", "clear"])],
  [Date, refusing(Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith("set")))],
]

/** Freezes a Map, Set or Date: its mutating methods throw from now on. */
const freezeBuiltIn = (value: object): void => {
  if (Object.isFrozen(value)) return
  const guard = guards.find(([kind]) => value instanceof kind)
  if (guard === undefined) return
  for (const [name, descriptor] of guard[1]) Object.defineProperty(value, name, descriptor)
  Object.freeze(value)
}

const refusal = /^Cannot (add|assign to read only|define|delete|redefine) property|is not extensible$/

/** Whether an error comes from an attempt to change a frozen value. */
export const isChangeInPlace = (error: unknown): error is TypeError =>
  error instanceof Frozen || (error instanceof TypeError && refusal.test(error.message))

// ---------------------------------------------------------------------------------------------------------------------
// Checks and freezes the new parts of an object, an array or a collection.

const isName = (key: unknown): key is string => typeof key === "string" && /^[\p{L}_$][\p{L}\p{N}_$]*$/u.test(key)

const step = (key: unknown): string => isName(key) ? `.${key}` : `[${Formatter.format(key)}]`

/** The Schema would reject or lose part of a state when storing it. */
export class NotStorable extends Error {
  override readonly name = "NotStorable"
  /** The keys and indices that lead to that part. */
  readonly path: ReadonlyArray<unknown>
  /** What is wrong with it, as in "is not in the Schema". */
  readonly problem: string

  constructor(problem: string, path: ReadonlyArray<unknown> = []) {
    super(`state${path.map(step).join("")} ${problem}`)
    this.path = path
    this.problem = problem
  }

  /** Adds the key of the surrounding value to the path. */
  within(key: unknown): NotStorable {
    return new NotStorable(this.problem, [key, ...this.path])
  }
}

/**
 * Checks and freezes a value that replaces `before`. Parts that both share were checked before. Returns the value, or
 * an equivalent that its Schema prefers. Throws `NotStorable` if it cannot be stored without loss.
 */
export type Validate = (now: unknown, before: unknown) => unknown

export type Properties = { readonly [name: string]: unknown }

const nothing: Properties = Object.freeze({})

export const isObject = (value: unknown): value is Properties =>
  typeof value === "object" && value !== null && !Array.isArray(value)

/** Whether an object has no class. */
export const isPlain = (value: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null
}

/** Whether a part is unchanged. A part that is undefined may be new: before, it may have been absent. */
const isKnown = (now: unknown, before: unknown): boolean => Object.is(now, before) && now !== undefined

/** Checks the part at `key`, and adds the key to the path of any error. */
const validatePart = (
  container: object,
  key: string | number,
  now: unknown,
  before: unknown,
  validate: Validate,
): void => {
  try {
    const validated = validate(now, before)
    if (!Object.is(validated, now)) Reflect.set(container, key, validated)
  } catch (error) {
    throw error instanceof NotStorable ? error.within(key) : error
  }
}

/** Checks the properties of an object. `validatorOf` returns the check for each name. */
export const validateProperties = (now: Properties, before: unknown, validatorOf: (name: string) => Validate): void => {
  const known = isObject(before) ? before : nothing
  const inherits = !isPlain(now)
  // This loop takes half the time of one over an array of the names, and a record may have very many.
  for (const name in now) {
    const part = now[name]
    const last = known[name]
    if (isKnown(part, last) || (inherits && !Object.hasOwn(now, name))) continue
    validatePart(now, name, part, last, validatorOf(name))
  }
  Object.freeze(now)
}

/** Checks the elements of an array. Elements that only moved, after a removal or a sort, are skipped. */
export const validateElements = (now: ReadonlyArray<unknown>, before: unknown, validate: Validate): void => {
  const known: ReadonlyArray<unknown> = Array.isArray(before) ? before : []
  const longer = now.length - known.length
  let start = 0
  while (start < now.length && start < known.length && Object.is(now[start], known[start])) start++
  let end = now.length
  while (end > start && end - longer > start && Object.is(now[end - 1], known[end - 1 - longer])) end--
  const moved = new Set(end - start > 1 ? known.slice(start, end - longer) : [])
  for (let index = start; index < end; index++) {
    const value = now[index]
    if (!moved.has(value) && !isKnown(value, known[index])) validatePart(now, index, value, known[index], validate)
  }
  Object.freeze(now)
}

/** Checks the keys and values of a collection. */
export const validateParts = (
  now: object,
  before: unknown,
  kind: Kind,
  validateKey: Validate,
  validateValue: Validate,
): void => {
  for (const { at, before: known, isKey, value } of kind.news(now, before)) {
    try {
      void (isKey ? validateKey : validateValue)(value, known)
    } catch (error) {
      throw error instanceof NotStorable ? error.within(at) : error
    }
  }
  freezeBuiltIn(now)
}

// ---------------------------------------------------------------------------------------------------------------------
// Freezes values without looking at their Schema.

/** Classes with this symbol of Immer's, such as those that `Schema.Class` makes, are plain data. */
export const isData = (value: object): boolean =>
  Reflect.get(value.constructor ?? {}, Symbol.for("immer-draftable")) === true

const kindOf = (value: object): Kind | undefined => kinds.find(({ is }) => is(value))

/** A property or an element of a value, if it has one. */
export const partOf = (value: unknown, name: string | number): unknown =>
  typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined

/**
 * Freezes a value and everything in it, and returns it. Skips the parts that `before` has in the same place, since they
 * are already frozen. Leaves instances of classes alone, unless the class is plain data.
 */
export const freeze = (value: unknown, before?: unknown): unknown => {
  if (typeof value !== "object" || value === null || value === before || Object.isFrozen(value)) return value
  if (Array.isArray(value)) {
    for (const element of value) freeze(element)
    return Object.freeze(value)
  }
  if (isPlain(value) || isData(value)) {
    for (const name in value) {
      const part = partOf(value, name)
      // JSON has no -0: after a restart it would be 0.
      if (Object.is(part, -0)) Reflect.set(value, name, 0)
      else freeze(part, partOf(before, name))
    }
    return Object.freeze(value)
  }
  const kind = kindOf(value)
  for (const part of kind?.news(value, before) ?? []) freeze(part.value, part.before)
  freezeBuiltIn(value)
  return value
}

/**
 * Whether no part of a value can change unnoticed. Each part must be frozen, or of a class with `Equal`, whose
 * instances do not change. Byte arrays, for example, cannot be frozen.
 */
export const isSolid = (value: unknown): boolean => {
  if (typeof value !== "object" || value === null) return true
  const kind = isPlain(value) || Array.isArray(value) ? undefined : kindOf(value)
  if (kind !== undefined) return Array.from(kind.news(value, undefined)).every((part) => isSolid(part.value))
  return Equal.isEqual(value) ||
    (Object.isFrozen(value) && !ArrayBuffer.isView(value) && Object.values(value).every(isSolid))
}
