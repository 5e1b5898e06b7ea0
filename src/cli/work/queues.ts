/**
 * The jobs of queues, for `synod queues`.
 *
 * @module
 */
import { Effect } from "effect"
import * as All from "../../services/stores/queue/all.ts"
import { mayBeOfActors } from "../../services/stores/queue/ofActors.ts"
import type { Job, JobState } from "../../services/stores/queue/operators.ts"
import { ageOf, fieldsOf, nameOfActor, print, printError, startOf } from "../output.ts"
import type { Filter, Store } from "./Store.ts"

const withQueue = <F extends Filter<JobState>>({ name, ...rest }: F) => ({
  ...rest,
  ...name !== undefined && { queue: name },
})

const cellsOf = ({ actor, ageMs, attempts, id, lastError, queue, state }: Job): ReadonlyArray<string> => [
  queue,
  id,
  state,
  ageOf(ageMs),
  `${attempts}`,
  startOf(lastError),
  ...actor === undefined ? [] : [startOf(nameOfActor(actor))],
]

const startsOver = "the job starts over, after any that wait with the same orderBy"

const laterJobs = "If these had an orderBy, the next of each order begins now. " +
  '"synod messages purge" deletes all jobs of an actor.'

/** The service of queues, and the jobs of actors. */
export const store: Store<JobState> = {
  head: ["queue", "id", "state", "age", "attempts", "last error", "actor"],
  count: Effect.fnUntraced(function* (filter) {
    const { next, tallies } = yield* All.count(withQueue(filter))
    return { items: tallies.map(({ queue: name, ...rest }) => ({ name, ...rest })), next }
  }),
  list: Effect.fnUntraced(function* (filter) {
    const { jobs, next } = yield* All.list(withQueue(filter))
    return { items: jobs.map((value) => ({ name: value.queue, id: value.id, value, cells: cellsOf(value) })), next }
  }),
  show: Effect.fnUntraced(function* (queue, id) {
    const { json, ...job } = yield* All.show({ queue, id })
    const { actor = null, ageMs, attempts, lastError, state } = job
    const fields = { queue, id, actor: nameOfActor(actor), state, age: ageOf(ageMs), attempts: `${attempts}` }
    yield* print(
      { ...job, value: json && JSON.parse(json) },
      fieldsOf({ ...fields, value: json, "last error": lastError }),
    )
  }),
  retry: Effect.fnUntraced(function* (queue, id) {
    const wasSetAside = mayBeOfActors(queue) && (yield* All.show({ queue, id })).state === "failed"
    yield* All.retry({ queue, id })
    yield* print({ queue, id }, wasSetAside ? startsOver : "the job is ready")
  }),
  cancel: Effect.fnUntraced(function* (queue, id) {
    const hadFailed = mayBeOfActors(queue) && (yield* All.show({ queue, id })).state === "failed"
    yield* All.cancel({ queue, id })
    yield* print({ queue, id }, hadFailed ? "the job has failed already, and stays listed" : "the job is cancelled")
  }),
  purge: Effect.fnUntraced(function* (filter) {
    const portion = yield* All.purge(withQueue(filter))
    const mayHaveLater = filter.name !== undefined && mayBeOfActors(filter.name) && filter.state !== "failed"
    if (mayHaveLater && !portion.hasMore) yield* printError(laterJobs)
    return portion
  }),
}
