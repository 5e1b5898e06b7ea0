/**
 * Makes a change to a state throw. Newcomers and answers get older states, so such a change would corrupt them unnoticed.
 *
 * @module
 */
import { Predicate } from "effect"

const refuse = (): never => {
  throw new TypeError("the state is read-only")
}

const readOnly = { set: { value: refuse }, add: { value: refuse }, delete: { value: refuse }, clear: { value: refuse } }

/** Freezes plain objects, arrays, maps and sets, at any depth. Other classes may need to change their own fields. */
export const frozen = <A>(value: A): A => {
  if (!Predicate.isObjectKeyword(value) || Object.isFrozen(value)) return value
  if (value instanceof Map || value instanceof Set) {
    Object.freeze(Object.defineProperties(value, readOnly))
    for (const part of value.values()) frozen(part)
  } else if (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype) {
    Object.freeze(value)
    for (const part of Object.values(value)) frozen(part)
  }
  return value
}
