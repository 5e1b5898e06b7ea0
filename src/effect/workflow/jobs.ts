/**
 * The jobs that workflows offer with `DurableQueue`.
 *
 * @module
 */
import { Effect } from "effect"
import { stepName } from "../../services/stores/workflow/Execution.ts"
import type { Run } from "./Run.ts"

/**
 * Offers a job for a run. `add` says whether the job was completed before.
 *
 * A worker completes the job's deferred first. So if only the job is completed, it belongs to an earlier start of the
 * execution, which was retried or purged since. Then it must run again, or the execution would wait for ever.
 */
export const offerFor = <E extends Error>(
  run: Run,
  { id, queue }: { readonly queue: string; readonly id: string },
  add: (replacesEnded: boolean) => Effect.Effect<boolean, E>,
): Effect.Effect<void> =>
  run.unlessLost(Effect.gen(function* () {
    const [{ lease }, deferred] = [run, stepName.deferred(`${queue}/${id}`)]
    if (lease.steps.has(deferred)) return
    const wasCompleted = yield* lease.call(add(false))
    if (!wasCompleted) return
    yield* lease.lookUp(deferred)
    if (!lease.steps.has(deferred)) yield* lease.call(add(true))
  }))
