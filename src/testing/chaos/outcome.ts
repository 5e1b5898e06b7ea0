/**
 * Derives the outcome of an operation from its result.
 *
 * @module
 */
import { Cause, Exit } from "effect"
import type { Outcome } from "./Workers.ts"

/** An error with a tag and a message. */
export interface Failure {
  readonly _tag: string
  readonly message: string
}

/**
 * The outcome of an operation. An error that the callers of these services should never get is reported to `violated`,
 * and counts as refused.
 */
export const outcomeOf = (exit: Exit.Exit<unknown, Failure>, violated: (violation: string) => void): Outcome => {
  if (Exit.isSuccess(exit)) return "answered"
  const failure = exit.cause.reasons.find(Cause.isFailReason)?.error
  switch (failure?._tag) {
    case "Unavailable":
    case "TransactionAborted":
      return "refused"
    case "OutcomeUnknown":
    case "SessionExpired":
      return "unknown"
    case undefined:
      violated(`a client failed with a defect: ${Cause.pretty(exit.cause)}`)
      return "unknown"
    default:
      violated(`a client failed with ${failure?._tag}: ${failure?.message}`)
      return "refused"
  }
}
