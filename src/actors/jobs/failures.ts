/**
 * The endings that Synod itself gives a job. Their JSON is the same under the Schemas of every job.
 *
 * @module
 */
import { Result, Schema } from "effect"
import { once } from "../../internal/memoize.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"
import { JobFailed } from "../JobFailed.ts"
import { keptError } from "../keptError.ts"
import type { Ending } from "./Progress.ts"

const codec = once(() => SchemaCodec.make(Schema.Result(Schema.Void, JobFailed)))

/** Ends a job with `JobFailed`. */
export const failure = (error: string, reason?: JobFailed["reason"]): Ending => {
  const failed = new JobFailed({ message: keptError(error), ...reason !== undefined && { reason } })
  return { result: JSON.stringify(codec().encode(Result.fail(failed))), error: failed.message }
}

const tooLarge = (problem: string): Ending =>
  failure(`${problem}; store it elsewhere, and pass a reference`, "TooLarge")

/** Ends a job whose part is too large even to be encoded. */
export const failureOfHuge = (part: string, limit: number): Ending =>
  tooLarge(`its ${part} is too large to encode, and the limit is ${limit / 2 ** 20} MiB`)

/** Ends a job whose part takes too many bytes in a request or an answer; `undefined` if this value fits. */
export const failureOfSize = (part: string, value: unknown, limit: number, besides = 0): Ending | undefined => {
  const text = JSON.stringify(value)
  // A UTF-16 unit takes at most three bytes.
  if (3 * text.length + besides <= limit) return undefined
  const bytes = new TextEncoder().encode(text).length + besides
  if (bytes <= limit) return undefined
  const problem = `its ${part} takes ${bytes} bytes to send, above the limit of ${limit / 2 ** 20} MiB (${limit} bytes)`
  return tooLarge(problem)
}

/** An ending that the nodes could not check. They set a text aside unread, so an operator still gets the result. */
export const asText = ({ error, result }: Ending, problem: string): Ending => ({
  result: JSON.stringify(`the nodes could not check the job's result: ${keptError(problem)}; it was ${result}`),
  error,
})
