import { Cause, Result } from "effect"

/** The message of a failure, short enough for a letter. Reading it may run a getter of the program's, which may throw. */
export const summaryOf = (cause: Cause.Cause<unknown>): string => {
  const summary = Result.try(() => Cause.prettyErrors(cause).map(({ message }) => message).join("; "))
  return Result.getOrElse(summary, () => "an error that cannot be printed").slice(0, 1024)
}
