/**
 * The executions of workflows, for `synod workflows`.
 *
 * @module
 */
import { Effect } from "effect"
import { counted } from "../../internal/counted.ts"
import type { Details, Named, Status, Summary } from "../../services/stores/workflow/operators.ts"
import { Workflows } from "../../services/stores/workflow/service.ts"
import { ageOf, fieldsOf, print, startOf } from "../output.ts"
import { tableOf } from "../table.ts"
import type { Filter, Store } from "./Store.ts"

const withWorkflow = <F extends Filter<Status>>({ name, ...rest }: F) => ({
  ...rest,
  ...name !== undefined && { workflow: name },
})

const stateOf = ({ isInterrupted, state }: Summary): string =>
  isInterrupted && state !== "cancelled" ? `${state}, told to cancel` : state

const cellsOf = (execution: Summary): ReadonlyArray<string> => {
  const { ageMs, id, lastError, workflow } = execution
  return [workflow, id, stateOf(execution), ageOf(ageMs), startOf(lastError)]
}

const waitOf = ({ name, untilMs }: Details["waitsFor"][number]): string =>
  untilMs === null ? name : `${name} until ${new Date(untilMs).toISOString()}`

const stepsOf = Effect.fnUntraced(function* (named: Named) {
  const { Steps } = yield* Workflows.client
  const steps: Array<{ readonly name: string; readonly json: string }> = []
  for (let hasMore = true; hasMore;) {
    const last = steps.at(-1)
    const page = yield* Steps({ ...named, ...last && { after: last.name } })
    steps.push(...page.steps)
    hasMore = page.hasMore
  }
  return steps.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }))
})

const show = Effect.fnUntraced(function* (workflow: string, id: string) {
  const execution = yield* (yield* Workflows.client).Show({ workflow, id })
  const { ageMs, lastError, payload, result, setbacks, waitsFor } = execution
  const steps = yield* stepsOf({ workflow, id })
  const fields = fieldsOf({
    workflow,
    id,
    state: stateOf(execution),
    age: ageOf(ageMs),
    setbacks: setbacks === 0 ? null : `${setbacks}`,
    "waits for": waitsFor.length === 0 ? null : waitsFor.map(waitOf).join(", "),
    payload,
    result: execution.state === "suspended" ? null : result,
    "last error": lastError,
  })
  const rows = steps.map(({ json, name }) => [name, startOf(json)])
  yield* print(
    {
      ...execution,
      payload: payload && JSON.parse(payload),
      result: result && JSON.parse(result),
      steps: steps.map(({ json, name }) => ({ name, result: JSON.parse(json) })),
    },
    rows.length === 0 ? fields : `${fields}\n\n${tableOf([["step", "result"], ...rows])}`,
  )
})

/** The service of workflows. */
export const store: Store<Status> = {
  head: ["workflow", "id", "state", "age", "last error"],
  count: Effect.fnUntraced(function* (filter) {
    const { next, tallies } = yield* (yield* Workflows.client).Count(withWorkflow(filter))
    return { items: tallies.map(({ workflow: name, ...rest }) => ({ name, ...rest })), next }
  }),
  list: Effect.fnUntraced(function* (filter) {
    const { executions, next } = yield* (yield* Workflows.client).List(withWorkflow(filter))
    return {
      items: executions.map((value) => ({ name: value.workflow, id: value.id, value, cells: cellsOf(value) })),
      next,
    }
  }),
  show,
  retry: Effect.fnUntraced(function* (workflow, id) {
    yield* (yield* Workflows.client).Retry({ workflow, id })
    yield* print({ workflow, id }, "the execution will run again")
  }),
  cancel: Effect.fnUntraced(function* (workflow, id, force) {
    const { Cancel, Show } = yield* Workflows.client
    const wasCancelled = (yield* Show({ workflow, id })).state === "cancelled"
    yield* Cancel({ workflow, id, force })
    yield* print(
      { workflow, id },
      wasCancelled
        ? "the execution was cancelled already"
        : force
        ? "the execution is cancelled, without its compensations"
        : "the execution is told to cancel: a runner waits for its running activities, and then runs its compensations. " +
          "To end it at once without them, add --force",
    )
  }),
  purge: (filter) => Effect.flatMap(Workflows.client, ({ Purge }) => Purge(withWorkflow(filter))),
}

/** Deletes the deferreds that were completed for executions which have not started. */
export const purgeUnstarted = Effect.gen(function* () {
  const { PurgeUnstarted } = yield* Workflows.client
  let portion = yield* PurgeUnstarted({})
  let { purged } = portion
  while (portion.next !== null) {
    portion = yield* PurgeUnstarted({ after: portion.next })
    purged += portion.purged
  }
  yield* print({ purged }, `${counted(purged, "deferred")} deleted`)
})
