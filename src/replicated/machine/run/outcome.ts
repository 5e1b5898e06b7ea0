/**
 * Checks the form of what a handler returns. Deno and Node run a program without checking its types.
 *
 * @module
 */
import { Formatter, Predicate, type Schema } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import { TableValue } from "../../../model/table/value.ts"
import type { Procedure } from "../service/Procedure.ts"

/** Throws for a bare state, or for nothing. Other iterables than arrays have always worked, so they still do. */
export const checkOutcome = <A>(outcome: A, forms: string): A => {
  if (Array.isArray(outcome) || (Predicate.isIterable(outcome) && !(outcome instanceof TableValue))) return outcome
  throw new Error(`it returned no array; return ${forms}`)
}

/** Throws if the result of a handler does not match its Schema. */
export const encodeResult = ({ success }: Procedure, result: unknown): Schema.Json => {
  try {
    return success.encode(result)
  } catch (cause) {
    throw new Error(`its result does not match its Schema: ${messageOf(cause)}`, { cause })
  }
}

/** Throws if the error of a handler does not match its Schema. */
export const encodeError = ({ error: errors }: Procedure, error: unknown): Schema.Json => {
  try {
    return errors.encode(error)
  } catch (cause) {
    const problem = `it failed with an error that its procedure does not declare in "error": ${Formatter.format(error)}`
    throw new Error(`${problem} (${messageOf(cause)})`, { cause })
  }
}
