/**
 * Encodes what an attempt has returned, for its report.
 *
 * @module
 */
import { Effect, Formatter, Option, Result, Schema } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { isHuge, trimmed } from "../../internal/trimmed.ts"
import { keptError } from "../keptError.ts"
import { problemOfNesting } from "../nesting.ts"
import { failure, failureOfHuge, failureOfSize } from "./failures.ts"
import { envelopeBytes, maxReportBytes } from "./limits.ts"
import type { Held } from "./procedures.ts"
import type { Ending } from "./Progress.ts"
import type { Work } from "./Work.ts"

/** A success, or an error that the job declares. */
type Answer = Result.Result<unknown, unknown>

/** The time for encoding a huge result. One that fits its limit needs far less. */
const maxEncodingMs = 500

/** Counting a result's values takes time too, and a job without `success` may return a whole connection. */
const maxUntimedValues = 5000

const partOf = (answer: Answer): string => Result.isSuccess(answer) ? "result" : "error"

const exceedsAnyReport = (answer: Answer): boolean => isHuge(Result.merge(answer), maxReportBytes)

/** A result that its Schema refuses is still no failure. As text, it stays in the outbox until an operator has seen it. */
const describeMismatch = (answer: Answer, mismatch: unknown): string => {
  // Printing all of a huge value would block the worker.
  const shown = exceedsAnyReport(answer) ? trimmed(Result.merge(answer)) : Result.merge(answer)
  const problem = keptError(messageOf(mismatch))
  return `the job's result does not match its Schema: ${problem}; it was ${Formatter.format(shown)}`
}

const encode = (work: Work, held: Held, answer: Answer, error: string | null): Ending => {
  const [encoded, part] = [Result.try(() => work.results().encode(answer)), partOf(answer)]
  // A string can be only so long.
  const hasFailedOtherwise = Result.isFailure(encoded) && !Schema.isSchemaError(encoded.failure)
  if (hasFailedOtherwise && exceedsAnyReport(answer)) return failureOfHuge(part, maxReportBytes)
  const json = Result.getOrElse(encoded, (mismatch) => describeMismatch(answer, mismatch))
  const tooDeep = problemOfNesting(`its ${part}`, json)
  if (tooDeep !== undefined) return failure(tooDeep, "TooLarge")
  const ending = { result: work.resultMigrations.stamped(JSON.stringify(json)), error }
  return failureOfSize(part, [held, ending], maxReportBytes, envelopeBytes) ?? ending
}

/** Only its encoding shows whether a huge result fits, since its Schema may drop parts. But that must not block the worker. */
export const endingOf = (work: Work, held: Held, answer: Answer, error: string | null): Effect.Effect<Ending> => {
  const run = () => encode(work, held, answer, error)
  if (!isHuge(Result.merge(answer), maxUntimedValues)) return Effect.sync(run)
  const afterStop = () => exceedsAnyReport(answer) ? failureOfHuge(partOf(answer), maxReportBytes) : run()
  return Timers.useSync(({ within }) =>
    within === undefined ? run() : Option.getOrElse(within(maxEncodingMs, run), afterStop)
  )
}
