/**
 * Tells a job's declared error from Synod's own errors. Those have a `message`, which is all that an error without a tag may ask for.
 *
 * @module
 */
import { Cause, Exit, Result, Schema, SchemaAST } from "effect"
import { once } from "../../internal/memoize.ts"
import { reachableFrom } from "../../replicated/machine/service/schemaParts.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"
import { JobFailed } from "../JobFailed.ts"

type Declared = Schema.Codec<unknown, unknown>

const hasTagOfJobFailed = ({ ast }: Declared): boolean =>
  reachableFrom(ast).some((part) => SchemaAST.isLiteral(part) && part.literal === "JobFailed")

/** The Schema of a job's failures. The first member that fits a value decodes it. */
export const failureOf = (error: Declared | undefined): Schema.Top =>
  error === undefined ? JobFailed : Schema.Union(hasTagOfJobFailed(error) ? [error, JobFailed] : [JobFailed, error])

/** Whether an attempt has failed with the declared error. A timeout counts only if the Schema asks for more than its message. */
export const isAnswerOf = (error: Declared): (failure: unknown) => boolean => {
  const is = Schema.is(error)
  return (failure) => is(failure) && !(Cause.isTimeoutError(failure) && is({ message: failure.message }))
}

/** What `onResult` gets. */
export interface Ended {
  readonly result: Result.Result<unknown, unknown>
}

const ofJobFailed = once(() => SchemaCodec.make(JobFailed))

/** In a log of commands the declared error comes first, since an old entry must keep its outcome. */
export const asReplayed = (error: Declared): (ended: Ended) => Ended => {
  const declared = once(() => SchemaCodec.make(error))
  const reread = (failure: unknown) => {
    const decoded = failure instanceof JobFailed ? declared().decode(ofJobFailed().encode(failure)) : undefined
    return decoded !== undefined && Exit.isSuccess(decoded) ? decoded.value : failure
  }
  return (ended) => ({ ...ended, result: Result.mapError(ended.result, reread) })
}
