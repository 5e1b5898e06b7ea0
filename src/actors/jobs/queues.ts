/**
 * Shows operators the jobs of a type of actor as those of the queues `job/NAME`, and lets them mend those.
 *
 * @module
 */
import { Iterable, Option, Record } from "effect"
import { violated } from "../../internal/invariant.ts"
import * as Table from "../../model/Table.ts"
import type { Call, Gauge, Gauges, Handlers } from "../../replicated/ReplicatedService.ts"
import { count, type Counter, latestMsOf } from "../../services/stores/admin.ts"
import { Portion } from "../../services/stores/Portion.ts"
import * as Admin from "../../services/stores/queue/admin.ts"
import { type Procedures, queueOf } from "../../services/stores/queue/ofActors.ts"
import {
  type Job,
  JobNotFound,
  JobState,
  type Named,
  type Tally,
  WrongJobState,
} from "../../services/stores/queue/operators.ts"
import { lengthOf } from "../abridged.ts"
import { retry } from "../delivery.ts"
import { type Now, nowOf } from "../Now.ts"
import * as Outbox from "../Outbox.ts"
import { type State, type Type, withSystem } from "../Type.ts"
import { failure } from "./failures.ts"
import { cancel, discard, isDiscarded } from "./lifecycle.ts"
import { maxJobsPerCall } from "./limits.ts"
import { placeOf, type Progress, stateOf } from "./Progress.ts"

const index = "jobStates"

const jobsIn = ({ system }: State): Outbox.Outbox => Outbox.ofBegunJobs(system.outbox)

const progressOf = ({ progress }: Outbox.Entry): Progress => progress ?? violated("a listed job has not begun")

/** The queues that have jobs, after a given one. */
const queuesOf = (state: State, after?: string): Iterable<string> =>
  Iterable.unfold(after, (last) =>
    Option.map(
      Table.first(jobsIn(state), { index, gt: last === undefined ? undefined : [last] }),
      ({ procedure }) => [queueOf(procedure), queueOf(procedure)],
    ))

const rangeOf = (queue: string, state: JobState, latestMs = Number.MAX_SAFE_INTEGER) =>
  ({ index, prefix: [queue, state], lte: [queue, state, latestMs] }) as const

const counter: Counter<State, JobState, Tally> = {
  label: "queue",
  clock: "dateMs",
  statuses: JobState.literals,
  namesOf: queuesOf,
  tallyOf: (all, queue, state, dateMs, latestMs) => {
    const outbox = jobsIn(all)
    const range = rangeOf(queue, state, latestMs)
    const oldest = Option.getOrUndefined(Table.first(outbox, range))
    return {
      queue,
      state,
      count: Table.count(outbox, range),
      ageMs: oldest ? dateMs - progressOf(oldest).sinceMs : null,
    }
  },
}

/** The gauges of queues, with the type of actor as a further label. */
export const gaugesOf = (actor: string): Gauges<State> =>
  Record.map(Admin.gaugesOf(counter), ({ description, read }): Gauge<State> => ({
    description,
    read: (state, now) => {
      const series = read(state, now)
      return typeof series === "number"
        ? series
        : Iterable.map(series, ([labels, value]) => [{ ...labels, actor }, value])
    },
  }))

const jobOf = (type: Type, entry: Outbox.Entry, { dateMs }: Now): Job => {
  const progress = progressOf(entry)
  return {
    queue: queueOf(entry.procedure),
    id: entry.id ?? violated("a job has no id"),
    state: stateOf(progress),
    ageMs: dateMs - progress.sinceMs,
    attempts: progress.attempts,
    lastError: entry.fault?.error ?? progress.error ?? null,
    actor: { type: type.contract.name, key: JSON.parse(entry.actor) },
  }
}

interface Selection {
  readonly queue?: string | undefined
  readonly state?: JobState | undefined
  readonly latestMs?: number | undefined
  readonly after?: Table.Cursor | undefined
}

/** The selected jobs that belong to the partition, in the order of their index. */
function* select(type: Type, all: State, { after, latestMs, queue, state }: Selection, { partition }: Call) {
  for (const name of queue === undefined ? queuesOf(all) : [queue]) {
    const range = state === undefined ? { index, prefix: [name] } as const : rangeOf(name, state, latestMs)
    for (const entry of Table.range(jobsIn(all), { ...range, after })) {
      if (type.isOwned(entry, partition)) yield entry
    }
  }
}

function* find(type: Type, state: State, { id, queue }: Named, { partition }: Call) {
  const entry = Option.getOrUndefined(Table.getBy(jobsIn(state), "jobIds", id))
  const isFound = entry !== undefined && queueOf(entry.procedure) === queue && type.isOwned(entry, partition)
  return isFound ? entry : yield* new JobNotFound({ queue, id })
}

export const handlersOf = (type: Type): Handlers<Procedures, State, never> => ({
  *_queueCount(state, asked, call) {
    return [state, count(counter, state, asked.queue, asked, (yield* nowOf(call)).dateMs)]
  },
  *_queueList(state, { limit = 100, ...selection }, call) {
    const now = yield* nowOf(call)
    const [found, hasMore] = new Portion(limit, call).page(select(type, state, selection, call), lengthOf)
    const last = hasMore ? found.at(-1) : undefined
    const next = last ? [placeOf(last.procedure, progressOf(last)), Outbox.keyOf(last)] as const : null
    return [state, { jobs: found.map((entry) => jobOf(type, entry, now)), next }]
  },
  *_queueShow(state, named, call) {
    const entry = yield* find(type, state, named, call)
    const json = JSON.stringify({
      service: entry.service,
      entry: Outbox.keyOf(entry),
      payload: JSON.parse(entry.payload),
    })
    return [state, { ...jobOf(type, entry, yield* nowOf(call)), json }]
  },
  *_queueRetry(state, named, call) {
    const entry = yield* find(type, state, named, call)
    if (stateOf(progressOf(entry)) === "running") return yield* new WrongJobState({ ...named, state: "running" })
    const outbox = retry(state.system.outbox, entry, yield* nowOf(call), false)
    return [withSystem(state, { outbox: outbox ?? violated("a listed job waits for another") }), undefined]
  },
  *_queueCancel(state, named, call) {
    const entry = yield* find(type, state, named, call)
    if (!Outbox.isJob(entry)) return [state, undefined]
    const ending = failure("an operator has cancelled the job", "Cancelled")
    const outbox = yield* cancel(type, state.system.outbox, entry, ending, yield* nowOf(call))
    return [withSystem(state, { outbox }), undefined]
  },
  *_queuePurge(state, { beforeMs, olderThanMs, ...filter }, call) {
    const now = yield* nowOf(call)
    const mayBeNew = beforeMs !== undefined && (filter.state === "ready" || filter.state === "running")
    const oldMs = latestMsOf(olderThanMs, now.dateMs)
    const latestMs = mayBeNew ? Math.min(beforeMs - 1, oldMs ?? Infinity) : oldMs
    const selected = select(type, state, { ...filter, latestMs }, call)
    const portion = new Portion(maxJobsPerCall, call)
    const entries = portion.take(selected.filter((entry) => !isDiscarded(entry)), lengthOf)
    const outbox = entries.reduce((outbox, entry) => discard(type, outbox, entry, now), state.system.outbox)
    const hasMore = portion.isFull
    return [withSystem(state, { outbox }), { purged: entries.length, hasMore, beforeMs: beforeMs ?? now.dateMs }]
  },
})
