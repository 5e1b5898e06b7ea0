/**
 * Names runs, so that a node knows them again, and can tell other nodes about them.
 *
 * @module
 */
import { ofText } from "../../../model/hash.ts"
import type { Call } from "../../machine/Batch.ts"
import type { Run } from "../../machine/Evaluator.ts"
import type { Runnable } from "../../machine/run/Runnable.ts"
import type { LongRun } from "../../machine/WriteSet.ts"

/** Names what is put on probation if a run overruns. */
export const culpritOf = ({ actor, payload }: Runnable): string =>
  payload === undefined ? actor : `#${ofText(JSON.stringify(payload))}`

/** Describes a run for other nodes. */
export const reportOf = (
  { actor, cohort, isDue, isRetry, procedure, sender }: Runnable,
  ms: number,
  culprit?: string,
): LongRun => ({
  procedure,
  actor,
  ...sender !== undefined && { sender },
  ...isDue && { isDue },
  ...isDue && typeof cohort === "number" && culprit !== undefined && { cohort },
  ...isRetry && { isRetry },
  ms: Math.round(ms),
  ...culprit !== undefined && { culprit },
})

/** A name that all evaluations of one call share. */
export const nameOfCall = ({ request, session }: Call): string => `${session} ${request}`

/** A name that all evaluations of one run share. A row gets another one when it is due at another time. */
export const nameOfRun = ({ reason, where }: Pick<Run, "reason" | "where">): string =>
  reason._tag === "Call"
    ? nameOfCall(reason.call)
    : JSON.stringify([where, reason._tag === "Row" && reason.row.position])
