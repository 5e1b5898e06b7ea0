/**
 * Tells whether two programs have the same partition key. Samples would miss a special case for one key, so this covers the
 * function's code, and the helpers and constants that it uses. The program could still change those, so nodes place actors with
 * a frozen copy of just what the fingerprint covers.
 *
 * @module
 */
import { Iterable, Predicate, Record, Result } from "effect"
import { memoize } from "effect/Function"
import { closureOf, withConstants } from "../../internal/closure.ts"
import { hexDigestOf } from "../../internal/hashes.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { type Pinned, placementOf } from "../../replicated/machine/service/Placement.ts"
import type { AnyContract } from "../../replicated/machine/service/Service.ts"
import { type Naming, Outline } from "./outline.ts"

/** The globals that are the same in every process. */
const standard =
  /^(Array|BigInt|Boolean|\w*Error|Infinity|JSON|Map|Math|NaN|Number|Object|RegExp|Set|String|TextEncoder|URL|(de|en)codeURI\w*|isFinite|isNaN|parseFloat|parseInt|undefined)$/

/** More would be a library, whose next version nobody could deploy. */
const maxFunctions = 16

const isPlain = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && [null, Object.prototype].includes(Object.getPrototypeOf(value))

/** Of a module or a configuration, only the members count that the code names. */
const usedOf = (value: unknown, members: ReadonlySet<string | null>): unknown => {
  if (!isPlain(value)) return value
  const own = [...members].filter((one) => one !== null).filter((one) => Object.hasOwn(value, one))
  return own.length === members.size ? Record.fromIterableWith(own, (one) => [one, value[one]]) : value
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

/** The functions and objects that were met. Each has one copy, since code may compare them. */
type Seen = Map<object, Captured>

interface Pass {
  readonly seen: Seen
  readonly naming: Naming
}

const remember = <A>(seen: Seen, value: object, copy: A): A => {
  seen.set(value, { json: seen.size, copy: Object.freeze(copy) })
  return copy
}

/** The globals and other outer variables of a function, with their numbers in its outline. Throws if one is no constant. */
const surroundingsOf = (fn: object, { isClosed, variables }: Outline) => {
  const { globals, values } = isClosed
    ? { globals: new Array<string>(), values: new Map<string, unknown>() }
    : closureOf(fn)
  const unstable = globals.find((global) => !standard.test(global))
  if (unstable !== undefined) throw new Error(`it uses "${unstable}"`)
  const constants = [...variables].flatMap(([name, members], number) => {
    if (isUnfilled(values.get(name))) {
      throw new Error(`it uses "${name}", which is empty at the start, and so no constant`)
    }
    return values.has(name) ? [{ name, number, value: usedOf(values.get(name), members) }] : []
  })
  return { constants, globals: Array.from(variables.keys(), (name) => globals.includes(name) ? name : null) }
}

const captureFunction = (fn: object, name: string, pass: Pass): Captured<Callable> => {
  const { naming, seen } = pass
  const prefix = seen.size === 0 ? "" : `${name} > `
  // This stands for a function that calls itself, too. It hides the name and the source, which may change.
  const copy = remember<Callable>(
    seen,
    fn,
    Object.assign((...args: Array<unknown>) => inner(...args), { toString: () => "" }),
  )
  if ([...seen.keys()].filter(Predicate.isFunction).length > maxFunctions) {
    throw new Error(`it uses more than ${maxFunctions} functions`)
  }
  if (/\[native code\]|^\[/.test(String(fn))) throw new Error(`it uses "${name}", which has no source`)
  const outline = new Outline(String(fn), naming)
  if (outline.unstable !== undefined) throw new Error(`it uses "${outline.unstable}" in ${name}`)
  const { constants, globals } = surroundingsOf(fn, outline)
  const used = constants.map((one) => ({ ...one, ...capture(one.value, prefix + one.name, pass) }))
  const inner: Callable = withConstants(fn, new Map(used.map(({ copy, name }) => [name, copy])))
  return { json: [outline.text, globals, used.map(({ json, number }) => [number, json])], copy }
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
const capture = (value: unknown, name: string, pass: Pass): Captured => {
  const { seen } = pass
  const known = Predicate.isObjectKeyword(value) ? seen.get(value) : undefined
  if (known !== undefined) return known
  if (typeof value === "function") return captureFunction(value, name, pass)
  if (value instanceof RegExp && (value.global || value.sticky)) {
    throw new Error(`it uses "${name}", which remembers its last match unless you write it within the function`)
  }
  if (typeof value !== "object" || value === null || value instanceof RegExp) {
    return { json: `${typeof value} ${String(value)}`, copy: value }
  }
  const parts = isPlain(value) ? Object.entries(value) : value
  if (!isCollection(parts)) throw new Error(`it uses "${name}", which is not plain data`)
  const items = Array.from(parts, (item) => capture(item, name, pass))
  const kind = isPlain(value) ? "Object" : parts.constructor.name
  return {
    json: [kind, ...items.map(({ json }) => json)],
    copy: remember(seen, value, refilled(value, items.map(({ copy }) => copy))),
  }
}

const captured = (fn: object, naming: Naming): Captured<Callable> =>
  captureFunction(fn, "partitionKey", { seen: new Map(), naming })

/** A function as it was when this was first asked, or why it has no fingerprint. */
export const pinnedOf: (fn: object) => Result.Result<Pinned, string> = memoize((fn: object) =>
  Result.try({
    try: () => {
      const { copy, json } = captured(fn, "by spelling")
      const exact = hexDigestOf(JSON.stringify(captured(fn, "by scope").json))
      return { copy, fingerprint: hexDigestOf(JSON.stringify(json)), exact }
    },
    catch: messageOf,
  })
)

export const pinAll = (services: ReadonlyArray<AnyContract>): void => {
  for (const placement of services.map(placementOf)) {
    if (placement?.code !== undefined) placement.pin(pinnedOf(placement.code))
  }
}
