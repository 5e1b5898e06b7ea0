/**
 * The values of the ready-made models, and how to describe them.
 *
 * @module
 */
import { Schema } from "effect"

/** A string or a number; `null` means that there is no value. */
export const Value = Schema.Union([Schema.String, Schema.Finite, Schema.Null])
export type Value = typeof Value.Type

/** Describes a value. */
export const show = (value: Value): string => value === null ? "nothing" : JSON.stringify(value)

/**
 * Describes an input and its output. For a `null` output it adds `nothing`, or leaves the output out if that is absent.
 */
export const describeCall = (input: string, output: Schema.Json | undefined, nothing?: string): string => {
  if (output === undefined) return `${input}: ?`
  if (output === null) return nothing === undefined ? input : `${input}: ${nothing}`
  return `${input}: ${JSON.stringify(output)}`
}
