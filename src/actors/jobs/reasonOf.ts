/**
 * Words the error of an attempt, for the operator and for `JobFailed`.
 *
 * @module
 */
import { Cause, Formatter, Record } from "effect"
import { messageOf, orUnprintable, printable } from "../../internal/messageOf.ts"
import { keptError } from "../keptError.ts"

/** A tagged error often has no message. Its fields say what went wrong then. */
const ownTextOf = (error: Error): string => {
  if (error.message !== "") return error.message
  const fields = Record.filter<string, unknown>({ ...error }, (_, key) => key !== "_tag" && key !== "name")
  return Record.isEmptyRecord(fields) ? error.name : `${error.name} ${Formatter.format(fields)}`
}

/** A message with those of its causes. A failed `fetch` has its reason only there. */
const withCauses = (error: unknown, depth = 4): string => {
  if (!(error instanceof Error)) return messageOf(error)
  const text = ownTextOf(error)
  return error.cause !== undefined && depth > 0 ? `${text}: ${withCauses(error.cause, depth - 1)}` : text
}

/** The error of `Effect.tryPromise` says nothing without its cause. */
const textOf = (error: Error): string => error.name === "UnknownError" ? withCauses(error) : ownTextOf(error)

export const reasonOf = (cause: Cause.Cause<unknown>): string =>
  keptError(orUnprintable(() => Cause.prettyErrors(printable(cause)).map(textOf).join("; ")))
