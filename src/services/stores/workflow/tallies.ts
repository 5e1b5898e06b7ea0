/**
 * Counts executions by workflow and state, for operators and for metrics. Each count costs O(log n).
 *
 * @module
 */
import { Iterable, Option } from "effect"
import * as Table from "../../../model/Table.ts"
import type { ReplicatedService } from "../../../replicated/mod.ts"
import { secondsOf } from "../counting.ts"
import { keyOf } from "../rows.ts"
import { ageMsOf, type State } from "./Execution.ts"
import { Status, type Tally } from "./operators.ts"

/** The workflows that have executions, after a given one. */
export const workflowsOf = ({ executions }: State, after?: string): Iterable<string> =>
  Iterable.unfold(after, (last) =>
    Option.map(
      // In a key, the length of an id follows the workflow, and a colon comes after all digits.
      Table.first(executions, { gt: last === undefined ? undefined : `${keyOf(last)}:` }),
      ({ workflow }) => [workflow, workflow],
    ))

/** The executions of a workflow that are in a state, and have been since `latestMs` if that is given. */
export const inState = (workflow: string, state: Status, latestMs?: number) =>
  ({
    index: "status",
    prefix: [state, workflow],
    lte: latestMs === undefined ? undefined : [state, workflow, latestMs] as const,
  }) as const

export const tallyOf = (
  { executions }: State,
  workflow: string,
  state: Status,
  nowMs: number,
  latestMs?: number,
): Tally => {
  const range = inState(workflow, state, latestMs)
  const oldest = Option.getOrUndefined(Table.first(executions, range))
  return { workflow, state, count: Table.count(executions, range), ageMs: oldest ? ageMsOf(oldest, nowMs) : null }
}

/** One series for each workflow and each of these states. */
const gaugeOf = (
  description: string,
  states: ReadonlyArray<Status>,
  measure: (tally: Tally) => number,
): ReplicatedService.Gauge<State> => ({
  description,
  read: (all, { nowMs }) =>
    Iterable.flatMap(
      workflowsOf(all),
      (workflow) => states.map((state) => [{ workflow, state }, measure(tallyOf(all, workflow, state, nowMs))]),
    ),
})

export const gauges: ReplicatedService.Gauges<State> = {
  synod_workflow_executions: gaugeOf("executions of a workflow in a state", Status.literals, ({ count }) => count),
  synod_workflow_oldest_seconds: gaugeOf(
    "how long the oldest execution has waited for a runner, or 0",
    ["ready", "retrying"],
    ({ ageMs }) => secondsOf(ageMs),
  ),
}
