/**
 * An error may hold a whole file. Effect prints every byte of that, which can block a process for half a minute.
 *
 * @module
 */
import { Cause, Result } from "effect"

/** The most values that are printed. Each byte counts as one, and so do `lengthPerValue` characters. */
const maxValues = 50_000
const lengthPerValue = 20

const maxCauses = 3
const maxFields = 32
const omitted = "[too large to print]"

/** The elements or properties of a value, without calling any getter. */
const partsOf = (value: object): Iterable<unknown> =>
  Array.isArray(value) || value instanceof Map || value instanceof Set
    ? value
    : Object.getOwnPropertyNames(value).map((name) => Object.getOwnPropertyDescriptor(value, name)?.value)

/** Returns how much of a budget a value leaves. A shared part counts each time, as it is printed each time. */
const countOff = (value: unknown, budget: number, path: Set<object>): number => {
  if (typeof value === "string") return budget - 1 - value.length / lengthPerValue
  if (typeof value !== "object" || value === null || path.has(value)) return budget - 1
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return budget - 1 - value.byteLength
  let left = budget - 1
  path.add(value)
  for (const part of partsOf(value)) {
    left = countOff(part, left, path)
    if (left < 0) break
  }
  path.delete(value)
  return left
}

/** Whether a value is too large to print or to keep. One that cannot be read is left to the code that prints it. */
export const isHuge = (value: unknown, max: number = maxValues): boolean =>
  Result.getOrElse(Result.try(() => countOff(value, max, new Set()) < 0), () => false)

const withoutHugeParts = (value: object, causes: number): unknown => {
  if (value instanceof Error) {
    const { cause, message, name, stack } = value
    const options = cause === undefined || causes === 0 ? {} : { cause: trimmed(cause, causes - 1) }
    return Object.assign(new Error(message, options), { name, stack })
  }
  if (Symbol.iterator in value) return omitted
  const fields = Object.entries(value).slice(0, maxFields)
  return Object.fromEntries(
    fields.map(([name, part]) => [name, typeof part === "object" && isHuge(part) ? omitted : part]),
  )
}

/** A thrown value, or a copy that is quick to print. An error keeps its name, its message and its stack. */
export const trimmed = (thrown: unknown, causes: number = maxCauses): unknown =>
  typeof thrown === "object" && thrown !== null && isHuge(thrown)
    ? Result.getOrElse(Result.try(() => withoutHugeParts(thrown, causes)), () => omitted)
    : thrown

/** A cause whose errors and defects are quick to print. */
export const trimmedCause = (cause: Cause.Cause<unknown>): Cause.Cause<unknown> =>
  Cause.fromReasons(cause.reasons.map((reason) => {
    if (Cause.isInterruptReason(reason)) return reason
    const thrown = Cause.isFailReason(reason) ? reason.error : reason.defect
    return isHuge(thrown) ? Cause.makeDieReason(trimmed(thrown)) : reason
  }))
