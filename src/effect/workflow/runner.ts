/**
 * Claims the executions of a workflow that are ready, and runs them in this process.
 *
 * @module
 */
import { Cause, Effect, Exit, FiberSet } from "effect"
import { Workflow, type WorkflowEngine } from "effect/workflow"
import { insist } from "../calls.ts"
import { keepRenewing } from "../renewing.ts"
import type { Signals } from "../Signals.ts"
import { signal } from "../../services/stores/workflow/Execution.ts"
import * as Json from "./json.ts"
import type { Assignment } from "../../services/stores/workflow/procedures.ts"
import { Run } from "./Run.ts"
import type { Group } from "../../services/stores/workflow/service.ts"

/** What all workflows of an engine share. */
export interface Shared {
  readonly group: Group
  readonly signals: Signals
  readonly leaseMs: number
  readonly keptMs: number
}

/** A runner claims few executions at a time, so that the others get their share. */
const claimedAtOnce = 32

/** Saves the result of a run. If that is impossible, the execution ends with the reason as its defect. */
const report = ({ group, keptMs }: Shared, workflow: Workflow.Any, run: Run) => {
  const { ticket } = run
  const save = (outcome: Workflow.Result<unknown, unknown>) =>
    Effect.flatMap(Json.ofWorkflow(workflow).result.write(outcome), (result) =>
      run.call(
        outcome._tag === "Complete"
          ? group.End({ ticket, result, keptMs })
          : group.Suspend({ ticket, result, hasFailed: outcome.failed === true }),
      ))
  return (outcome: Workflow.Result<unknown, unknown>) =>
    Effect.catchDefect(save(outcome), (defect) => save(new Workflow.Complete({ exit: Exit.die(defect) })))
}

/** Runs executions of a workflow until the scope closes. */
export const serve = Effect.fnUntraced(
  function* (shared: Shared, ...[workflow, code]: Parameters<WorkflowEngine.Encoded["register"]>) {
    const { group, leaseMs, signals } = shared
    const runs = new Set<Run>()
    const renew = (some: ReadonlyArray<Run>) =>
      Effect.flatMap(
        group.Renew({ tickets: some.map(({ ticket }) => ticket), leaseMs }),
        (news) => Effect.forEach(some, (run, index) => run.hear(news[index] ?? null), { discard: true }),
      )
    yield* keepRenewing(leaseMs, () => runs, renew)

    const perform = Effect.fnUntraced(
      function* (assignment: Assignment) {
        const run = new Run(group, workflow, assignment)
        yield* Effect.acquireRelease(Effect.sync(() => runs.add(run)), () => Effect.sync(() => runs.delete(run)))
        const news = yield* signals.latch(signal.news(run.ticket))
        yield* Effect.forkScoped(Effect.forever(Effect.all([news.await, news.close, Effect.ignore(renew([run]))])))
        const payload = yield* Json.ofWorkflow(workflow).payload.read(assignment.payload)
        yield* run.perform(code(payload, assignment.id), report(shared, workflow, run))
      },
      Effect.scoped,
      (performed, { id }) =>
        Effect.catchCauseIf(
          performed,
          Cause.hasDies,
          (cause) =>
            Effect.logError(`execution ${id} of ${workflow._tag} died, and runs again when its lease expires`, cause),
        ),
    )

    const fibers = yield* FiberSet.make()
    const claim = Effect.gen(function* () {
      const { assignments, hasMore } = yield* insist(
        group.Claim({ workflow: workflow._tag, most: claimedAtOnce, leaseMs }),
      )
      for (const assignment of assignments) yield* FiberSet.run(fibers, perform(assignment))
      return hasMore || null
    })
    yield* signals.until(signal.ready(workflow._tag), claim).pipe(
      Effect.catchDefect(Effect.fail),
      Effect.catch((cause) =>
        Effect.andThen(Effect.logError(`cannot claim executions of ${workflow._tag}`, cause), Effect.sleep("5 seconds"))
      ),
      Effect.forever,
      Effect.forkScoped,
    )
  },
)
