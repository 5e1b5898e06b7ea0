/**
 * The procedures and gauges with which operators see and mend the jobs of queues.
 *
 * @module
 */
import { Iterable, Option, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Table from "../../../model/Table.ts"
import { Bounded } from "../../../replicated/machine/service/annotations.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { ReadOnly } from "../../../replicated/ReplicatedService.ts"
import { maxReasonLength, maxRowsPerCall } from "../../limits.ts"
import { ageGauge, count, type Counter, countGauge, countRpc, PageSize, purgeRpc } from "../admin.ts"
import { Portion } from "../Portion.ts"
import { Embedded, find, keyOf, without } from "../rows.ts"
import {
  dateMsOf,
  type Element,
  enqueue,
  giveUp,
  type Now,
  nowOf,
  placeOf,
  sinceMsOf,
  type State,
  stateOf,
  store,
} from "./Element.ts"
import { Filter, Job, JobNotFound, JobState, Named, Tally, WrongJobState } from "./operators.ts"

/** The queues that have jobs, after a given one. */
const queuesOf = ({ elements }: State, after?: string): Iterable<string> =>
  Iterable.unfold(after, (last) =>
    Option.map(
      Table.first(elements, { index: "queue", gt: last === undefined ? undefined : [last] }),
      ({ queue }) => [queue, queue],
    ))

/** Counts the jobs of a queue that are in a state, up to the date `latestMs`. */
const tallyOf = (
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

const counter: Counter<State, JobState, Tally> = {
  label: "queue",
  clock: "dateMs",
  statuses: JobState.literals,
  namesOf: queuesOf,
  tallyOf,
}

/** The gauges of any service that keeps jobs. */
export const gaugesOf = <S>(counter: Counter<S, JobState, Tally>): ReplicatedService.Gauges<S> => ({
  synod_queue_jobs: countGauge(counter, "jobs of a queue in a state"),
  synod_queue_oldest_seconds: ageGauge(counter, "how long the oldest job has waited for a worker, or 0", ["ready"]),
})

export const gauges: ReplicatedService.Gauges<State> = gaugesOf(counter)

export const jobOf = (element: Element, now: Now): Job => ({
  queue: element.queue,
  id: element.id,
  state: stateOf(element),
  ageMs: sinceMsOf(element) === 0 ? null : dateMsOf(now) - sinceMsOf(element),
  attempts: element.attempts,
  lastError: element.lastError ?? null,
})

const failsByState = { payload: Named.fields, error: Schema.Union([JobNotFound, WrongJobState]) }

export const Cancel = Rpc.make("Cancel", failsByState)

export const Purge = purgeRpc({ queue: Filter.fields.queue, state: JobState })

/** The procedures for operators. If an answer has a `next`, pass it as `after` to get more. */
export const Procedures = RpcGroup.make(
  countRpc(Filter.fields, Tally),
  /** A page of jobs. Those of one queue and state come oldest first. Pass `next` as `after`, with the same filter. */
  Rpc.make("List", {
    payload: { ...Filter.fields, after: Schema.optionalKey(Table.Cursor), limit: PageSize },
    success: Schema.Struct({ jobs: Schema.Array(Job), next: Schema.NullOr(Table.Cursor) }),
  }).annotate(ReadOnly, true),
  /** A job with the JSON of its value, which a completed job no longer has. */
  Rpc.make("Show", {
    payload: Named.fields,
    success: Schema.Struct({ ...Job.fields, json: Schema.NullOr(Embedded) }),
    error: JobNotFound,
  }).annotate(ReadOnly, true),
  /** Makes a delayed or failed job ready now. A failed one gets all its attempts again. */
  Rpc.make("Retry", failsByState),
  /** Makes a job fail. A worker that runs it is not interrupted, but its outcome no longer counts. */
  Cancel,
  Purge,
).annotateRpcs(Bounded, true)
export type Procedures = RpcGroup.Rpcs<typeof Procedures>

interface Selection {
  readonly queue?: string | undefined
  readonly state: JobState
  readonly latestMs?: number | undefined
  readonly after?: Table.Cursor | undefined
}

const lengthOf = ({ id, json }: Element): number => id.length + json.length

/** A page of the jobs in a state, up to a date: of one queue, or of one queue after another. */
const pageOf = (
  all: State,
  { after, latestMs = Number.MAX_SAFE_INTEGER, queue, state }: Selection,
  portion: Portion,
): Table.Page<Element> => {
  const selected = Iterable.flatMap(
    queue === undefined ? queuesOf(all) : [queue],
    (name) => Table.range(all.elements, { index: "queue", prefix: [name, state], lte: [name, state, latestMs], after }),
  )
  const [rows, hasMore] = portion.page(selected, lengthOf)
  const last = hasMore ? rows.at(-1) : undefined
  return {
    rows,
    next: last === undefined ? Option.none() : Option.some([placeOf(last), Table.keyOf(all.elements, last)]),
  }
}

function* named({ elements }: State, { id, queue }: { readonly queue: string; readonly id: string }) {
  return find(elements, keyOf(queue, id)) ?? (yield* new JobNotFound({ queue, id }))
}

export const handlers: ReplicatedService.Handlers<RpcGroup.Rpcs<typeof Procedures>, State, string> = {
  *Count(state, asked, call) {
    return [state, count(counter, state, asked.queue, asked, dateMsOf(yield* nowOf(call)))]
  },
  *List(state, { after, limit = 100, queue, state: wanted }, call) {
    const now = yield* nowOf(call)
    const portion = new Portion(limit, call)
    const all = { index: "queue", prefix: queue === undefined ? undefined : [queue] as const, after } as const
    const { next, rows } = wanted === undefined
      ? Table.page(state.elements, { ...all, limit: portion.limitFor(Table.range(state.elements, all), lengthOf) })
      : pageOf(state, { queue, state: wanted, after }, portion)
    return [state, { jobs: rows.map((element) => jobOf(element, now)), next: Option.getOrNull(next) }]
  },
  *Show(state, name, call) {
    const element = yield* named(state, name)
    const json = element.stage._tag === "Completed" ? null : element.json
    return [state, { ...jobOf(element, yield* nowOf(call)), json }]
  },
  *Retry(state, name, call) {
    const element = yield* named(state, name)
    const was = stateOf(element)
    if (was === "ready") return [state, undefined]
    if (was === "running" || was === "completed") return yield* new WrongJobState({ ...name, state: was })
    const attempts = was === "failed" ? 0 : element.attempts
    return store(state, enqueue(state.elements, { ...element, attempts }, 0, yield* nowOf(call)))
  },
  *Cancel(state, name, call) {
    const element = yield* named(state, name)
    const was = stateOf(element)
    if (was === "failed") return [state, undefined]
    if (was === "completed") return yield* new WrongJobState({ ...name, state: was })
    const lastError = element.lastError === undefined ? "cancelled" : `cancelled after ${element.lastError}`
    return store(state, giveUp({ ...element, lastError: lastError.slice(0, maxReasonLength) }, yield* nowOf(call)))
  },
  *Purge(state, { olderThanMs, queue, state: wanted }, call) {
    const latestMs = olderThanMs === undefined ? undefined : dateMsOf(yield* nowOf(call)) - olderThanMs
    const { next, rows } = pageOf(state, { queue, state: wanted, latestMs }, new Portion(maxRowsPerCall, call))
    return [{ ...state, elements: without(state.elements, rows) }, {
      purged: rows.length,
      hasMore: Option.isSome(next),
    }]
  },
}
