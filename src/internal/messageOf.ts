/**
 * The text of what a program has thrown. That can be any value, and reading it may run the program's code. So nothing here throws.
 *
 * @module
 */
import { Cause, Formatter, Result } from "effect"
import { trimmedCause } from "./trimmed.ts"
import { problemWithVariable } from "./variables.ts"

export const unprintable = "its error cannot be printed; look for a getter or a toJSON that throws"

/** Runs code that reads a thrown value. */
export const orUnprintable = (print: () => string): string => Result.getOrElse(Result.try(print), () => unprintable)

/** A program may have copied the body of an API's error onto its own. */
const messageIn = ({ message }: { readonly message: unknown }): string =>
  typeof message === "string" ? message : Formatter.format(message)

/** The message of an `Error`. Any other value is converted to a string. */
export const messageOf = (thrown: unknown): string =>
  orUnprintable(() => {
    if (thrown instanceof Error) return messageIn(thrown)
    const ofVariable = problemWithVariable(thrown)
    if (ofVariable !== undefined) return ofVariable
    if (typeof thrown !== "object" || thrown === null || typeof thrown.toString === "function") return String(thrown)
    // Vitest copies an error's cause into an object without a prototype.
    return String("message" in thrown ? thrown.message : {})
  })

/** Stands in for the message of a defect that has none. An error of a contract seldom has one. */
export const thrownWithoutMessage =
  'it has thrown an error without a message. To fail with a declared error, write "return yield*" in place of "throw"'

/** The message of an `Error`. Any other value is shown with its fields. */
export const textOfDefect = (defect: unknown): string =>
  orUnprintable(() =>
    defect instanceof Error ? messageIn(defect) : problemWithVariable(defect) ?? Formatter.format(defect)
  )

/** A cause that is quick to print, and names a missing variable plainly. */
export const printable = (cause: Cause.Cause<unknown>): Cause.Cause<unknown> =>
  Cause.fromReasons(
    trimmedCause(cause).reasons.map((reason) => {
      if (Cause.isInterruptReason(reason)) return reason
      const message = problemWithVariable(Cause.isFailReason(reason) ? reason.error : reason.defect)
      return message === undefined ? reason : Cause.makeDieReason({ name: "ConfigError", message })
    }),
  )

/** A cause with its stacks. */
export const textOfCause = (cause: Cause.Cause<unknown>): string => orUnprintable(() => Cause.pretty(printable(cause)))
