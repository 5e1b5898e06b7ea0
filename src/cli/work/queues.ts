/**
 * The jobs of queues, for `synod queues`.
 *
 * @module
 */
import { Effect } from "effect"
import type { Job, JobState } from "../../services/stores/queue/operators.ts"
import { Queues } from "../../services/stores/queue/service.ts"
import { ageOf, fieldsOf, print, startOf } from "../output.ts"
import type { Filter, Store } from "./Store.ts"

const withQueue = <F extends Filter<JobState>>({ name, ...rest }: F) => ({
  ...rest,
  ...name !== undefined && { queue: name },
})

const cellsOf = ({ ageMs, attempts, id, lastError, queue, state }: Job): ReadonlyArray<string> => [
  queue,
  id,
  state,
  ageOf(ageMs),
  `${attempts}`,
  startOf(lastError),
]

/** The service of queues. */
export const store: Store<JobState> = {
  head: ["queue", "id", "state", "age", "attempts", "last error"],
  count: Effect.fnUntraced(function* (filter) {
    const { next, tallies } = yield* (yield* Queues.client).Count(withQueue(filter))
    return { items: tallies.map(({ queue: name, ...rest }) => ({ name, ...rest })), next }
  }),
  list: Effect.fnUntraced(function* (filter) {
    const { jobs, next } = yield* (yield* Queues.client).List(withQueue(filter))
    return { items: jobs.map((value) => ({ value, cells: cellsOf(value) })), next }
  }),
  show: Effect.fnUntraced(function* (queue, id) {
    const { json, ...job } = yield* (yield* Queues.client).Show({ queue, id })
    const { ageMs, attempts, lastError, state } = job
    yield* print(
      { ...job, value: json && JSON.parse(json) },
      fieldsOf({ queue, id, state, age: ageOf(ageMs), attempts: `${attempts}`, value: json, "last error": lastError }),
    )
  }),
  retry: Effect.fnUntraced(function* (queue, id) {
    yield* (yield* Queues.client).Retry({ queue, id })
    yield* print({ queue, id }, "the job is ready")
  }),
  cancel: Effect.fnUntraced(function* (queue, id) {
    yield* (yield* Queues.client).Cancel({ queue, id })
    yield* print({ queue, id }, "the job is cancelled, and counts as failed")
  }),
  purge: (filter) => Effect.flatMap(Queues.client, ({ Purge }) => Purge(withQueue(filter))),
}
