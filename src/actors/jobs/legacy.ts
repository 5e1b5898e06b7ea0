/**
 * Older versions copy each due job into the queue `job/NAME`, which keeps its attempts, and from which their workers take it.
 *
 * A worker calls `_adopt` whenever that queue has elements, and each job then takes over the attempts of its element. An older
 * version may lead again, and fill the queue anew. So a job also looks for an element before each attempt. While a worker of that
 * version runs it, the job has a lease in that worker's name.
 *
 * Under Mencius every replica runs old entries again, and must get the same outcome. So there, a type of actor goes on offering its
 * jobs to the queue until its state has the mark `keepsJobs`. Only `_adopt` sets that, which is refused until all nodes know it.
 *
 * @module
 */
import { Effect, Exit, Schema, Stream } from "effect"
import { violated } from "../../internal/invariant.ts"
import * as Table from "../../model/Table.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Call, Program, Uses } from "../../replicated/ReplicatedService.ts"
import { queueOf } from "../../services/stores/queue/ofActors.ts"
import { Queues } from "../../services/stores/queue/service.ts"
import { backOff, reasonOf } from "../faults.ts"
import { keptError } from "../keptError.ts"
import { type Now, nowOf } from "../Now.ts"
import * as Outbox from "../Outbox.ts"
import { isReplayed } from "../replayed.ts"
import { type State, type System, type Type, withSystem } from "../Type.ts"
import type { PayloadMigrations } from "../PayloadMigrations.ts"
import { faultOfJob } from "../unreadable.ts"
import * as Lifecycle from "./lifecycle.ts"
import type { Source } from "./procedures.ts"
import { type Ending, leaseOf } from "./Progress.ts"
import { type Offer, type Worker, works } from "./Work.ts"

type Outbox = Outbox.Outbox

const Element = Schema.Struct({ service: Schema.String, entry: Outbox.EntryKey, payload: Schema.Json })
const decodeElement = Schema.decodeUnknownOption(Schema.fromJsonString(Element))

/** The services that a type of actor with jobs uses. */
export const uses: Worker["uses"] = [Queues]

const inQueues = <A, E>(call: Effect.Effect<A, E, Uses<"EffectQueues">>) =>
  // See `uses`.
  Effect.orDie(call) as Effect.Effect<A>

/** The ticket of every attempt that an older worker runs. */
const ticket = "queue"

const elementsPerCall = 32

export const offerTo = (name: string, migrations: PayloadMigrations): Offer => (job) => {
  const element: typeof Element.Type = {
    service: job.service,
    entry: Outbox.keyOf(job),
    payload: migrations.read(job),
  }
  const id = job.id ?? violated("a job has no id")
  const added = { queue: queueOf(name), id, json: JSON.stringify(element), isNamed: false, delayMs: 0 }
  return Effect.asVoid(inQueues(Queues.local.Add({ ...added, replacesEnded: true })))
}

/** Whether jobs must still go through the queue. */
export const mustOffer = ({ keepsJobs }: System, call: Call): boolean => isReplayed(call) && !keepsJobs

/** Handles a due job in the old way. It is offered again and again until it ends. */
export function* offer(type: Type, outbox: Outbox, job: Outbox.Job, now: Now): Program<Outbox> {
  const worker = type.jobs.get(job.procedure)
  const fault = faultOfJob(worker, job)
  const offered = yield* Effect.exit(
    worker === undefined || fault !== undefined ? Effect.die(new Error(fault)) : worker.offer(job),
  )
  if (Exit.isFailure(offered)) return yield* backOff(outbox, job, reasonOf(offered.cause), now)
  const { fault: _, ...running } = job
  return Table.set(outbox, { ...running, dueMs: Outbox.recheckMsOf(job, now.nowMs) })
}

/** Whether an older worker may begin an attempt. */
export const mayRun = ({ progress }: Outbox.Job): boolean =>
  progress?.stage._tag !== "Stopping" && (leaseOf(progress)?.ticket ?? ticket) === ticket

/** Ends a job for a worker that has no ticket. Such a worker gets payloads in this version's form, and answers in it too. */
export const finish = (type: Type, outbox: Outbox, job: Outbox.Job, given: Ending, now: Now): Program<Outbox> => {
  const worker = type.jobs.get(job.procedure)
  const work = worker && works.get(worker.offer)
  const ending = work === undefined ? given : { ...given, result: work.resultMigrations.stamped(given.result) }
  return Lifecycle.isBegun(job) && leaseOf(job.progress)?.ticket === ticket
    ? Lifecycle.settle(type, outbox, job, { _tag: "Ended", ending }, now)
    : Lifecycle.stop(type, outbox, job, ending, now)
}

/** Moves what the element of a job knows into its entry. Returns `undefined` if it has none. */
export function* takeOver(type: Type, outbox: Outbox, entry: Outbox.Job, call: Call): Program<Outbox | undefined> {
  if (type.jobs.size === 0) return undefined
  const element = yield* inQueues(Queues.local.Withdraw({ queue: queueOf(entry.procedure), id: entry.id }))
  if (element === null) return undefined
  const now = yield* nowOf(call)
  const known = Lifecycle.begun(entry, now)
  const { attempts, history, stage } = known.progress
  const job = Lifecycle.changed(known, {
    attempts: Math.max(attempts, element.attempts),
    history: history?.steps ? history : { steps: 0, marks: [], uncounted: element.attempts },
    ...element.lastError !== null && { error: keptError(element.lastError) },
  })
  if (element.state === "running") {
    const lease = { ticket, partition: call.partition?.number ?? 0, node: null, renewals: 0, isAlone: false }
    return Table.set(outbox, Lifecycle.leased(job, lease, now))
  }
  if (stage._tag === "Stopping") return yield* Lifecycle.end(type, outbox, job, stage.ending, now)
  return yield* Lifecycle.pause(type, outbox, job, now.dateMs - (element.ageMs ?? 0), now)
}

/** Sets the mark, and takes over a page of a queue. It drops the elements whose jobs have ended, or have moved. */
export function* adopt(
  type: Type,
  state: State,
  job: string,
  after: Table.Cursor | null,
  call: Call,
): Program<readonly [State, Table.Cursor | null]> {
  if (!type.jobs.has(job)) return [state, null]
  const queue = queueOf(job)
  const page = yield* inQueues(Queues.local.List({ queue, limit: elementsPerCall, ...after && { after } }))
  let next = mustOffer(state.system, call) ? withSystem(state, { keepsJobs: true }) : state
  for (const { id } of page.jobs) {
    const element = decodeElement((yield* inQueues(Queues.local.Show({ queue, id }))).json)
    if (element._tag === "None" || element.value.service !== type.contract.name) continue
    const entry = type.entryAt(next, element.value.entry, call.partition)
    if (entry !== undefined && Outbox.isJob(entry) && entry.id === id) {
      const outbox = yield* takeOver(type, next.system.outbox, entry, call)
      next = withSystem(next, { outbox: outbox ?? violated("an element has gone within a call") })
    } else yield* inQueues(Queues.local.Withdraw({ queue, id }))
  }
  return [next, page.next]
}

/**
 * An older follower refuses a worker's queries, and does not say that a newer node leads. So the worker makes a write that all
 * versions know, and that changes nothing. Its client then moves to the leader.
 */
export const findLeader: Effect.Effect<void, Error, ReplicatedClient> = Effect.flatMap(
  Queues.client,
  ({ Renew }) => Renew({ tickets: [], leaseMs: 0 }),
)

/** In a worker: has a type of actor take over its elements whenever there are new ones, until a call fails. */
export const keepAdopting = (job: string, source: Source): Effect.Effect<void, Error, ReplicatedClient> =>
  Queues.live.Backlog({ queue: queueOf(job) }).pipe(
    Stream.filter((backlog) => backlog.length > 0),
    Stream.runForEach(Effect.fnUntraced(function* () {
      const { _adopt } = yield* source.client
      let after: Table.Cursor | null = null
      do after = yield* _adopt({ job, after })
      while (after !== null)
    })),
  )
