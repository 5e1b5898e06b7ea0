/**
 * Counts jobs by queue and state, for operators and for metrics. Each count costs O(log n).
 *
 * @module
 */
import { Iterable, Option } from "effect"
import * as Table from "../../../model/Table.ts"
import type { ReplicatedService } from "../../../replicated/mod.ts"
import { secondsOf } from "../counting.ts"
import { sinceMsOf, type State } from "./Element.ts"
import { JobState, type Tally } from "./operators.ts"

/** The queues that have jobs, after a given one. */
export const queuesOf = ({ elements }: State, after?: string): Iterable<string> =>
  Iterable.unfold(after, (last) =>
    Option.map(
      Table.first(elements, { index: "queue", gt: last === undefined ? undefined : [last] }),
      ({ queue }) => [queue, queue],
    ))

/** Counts the jobs of a queue that are in a state, up to the date `latestMs`. */
export const tallyOf = (
  { elements }: State,
  queue: string,
  state: JobState,
  dateMs: number,
  latestMs = Number.MAX_SAFE_INTEGER,
): Tally => {
  const range = { index: "queue", prefix: [queue, state], lte: [queue, state, latestMs] } as const
  // Jobs of unknown age come first.
  const oldest = Option.getOrUndefined(Table.first(elements, { ...range, gt: [queue, state, 0] }))
  return { queue, state, count: Table.count(elements, range), ageMs: oldest ? dateMs - sinceMsOf(oldest) : null }
}

/** One series for each queue and each of these states. */
const gaugeOf = (
  description: string,
  states: ReadonlyArray<JobState>,
  measure: (tally: Tally) => number,
): ReplicatedService.Gauge<State> => ({
  description,
  read: (all, { dateMs }) =>
    Iterable.flatMap(
      queuesOf(all),
      (queue) => states.map((state) => [{ queue, state }, measure(tallyOf(all, queue, state, dateMs))]),
    ),
})

export const gauges: ReplicatedService.Gauges<State> = {
  synod_queue_jobs: gaugeOf("jobs of a queue in a state", JobState.literals, ({ count }) => count),
  synod_queue_oldest_seconds: gaugeOf(
    "how long the oldest job has waited for a worker, or 0",
    ["ready"],
    ({ ageMs }) => secondsOf(ageMs),
  ),
}
