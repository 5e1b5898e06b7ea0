/**
 * Moves the entries of an outbox on: when they are due, when a job has ended, and when an operator asks.
 *
 * A handler that fails has answered, so its message leaves its lane, and is kept for an operator. A handler that dies has a
 * bug, or cannot read its message. That message keeps its place, and is tried again until a deploy has mended it.
 *
 * @module
 */
import { Cause, Clock, Context, Effect, Exit, Number, Option } from "effect"
import { contains, type Range } from "../model/Partition.ts"
import * as Table from "../model/Table.ts"
import type * as Wire from "../replicated/wire/calls.ts"
import { type Call, dispatch, type Program, reenter } from "../replicated/ReplicatedService.ts"
import type { Channel } from "../services/partitions/letters.ts"
import { resultProcedureOf } from "./admin.ts"
import * as Channels from "./Channels.ts"
import { Current } from "./Current.ts"
import * as limits from "./limits.ts"
import * as Outbox from "./Outbox.ts"
import { type State, type Type, withSystem } from "./Type.ts"

/** The present, by the service's time and by the date. */
interface Now {
  readonly nowMs: number
  readonly dateMs: number
}

/** The present of a call. */
export const nowOf = ({ dateMs }: Call): Effect.Effect<Now> =>
  Effect.map(Clock.currentTimeMillis, (nowMs) => ({ nowMs, dateMs: dateMs ?? nowMs }))

/** Hands a job to its queue. */
export type Offer = (entry: Outbox.Entry) => Effect.Effect<void>

const change = (state: State, f: (outbox: Outbox.Outbox) => Outbox.Outbox): State =>
  withSystem(state, { outbox: f(state.system.outbox) })

const postponed = (entry: Outbox.Entry, waitMs: number, { dateMs, nowMs }: Now): Outbox.Entry =>
  entry.kind === "timer" ? { ...entry, dateMs: dateMs + waitMs } : { ...entry, dueMs: nowMs + waitMs }

function* backOff(state: State, entry: Outbox.Entry, error: string, now: Now): Program<State> {
  const faulty = Outbox.withFault(entry, error)
  const waitMs = Math.min(limits.firstRetryMs * 2 ** (faulty.fault.attempts - 1), limits.maxRetryMs)
  if (entry.fault === undefined) yield* warn(entry, `is stuck, and will be tried again: ${error}`)
  return change(state, Table.set(postponed(faulty, waitMs, now)))
}

const warn = ({ actor, kind, procedure, service }: Outbox.Entry, problem: string) =>
  Effect.logWarning(`the ${kind} ${service}.${procedure} from ${actor} ${problem}; see "synod messages list"`)

/** A timer is gone, or set for its next time, before its handler runs. So that can set or cancel it. */
const fired = (outbox: Outbox.Outbox, { fault: _, ...timer }: Outbox.Entry, { dateMs }: Now): Outbox.Outbox => {
  if (timer.everyMs === undefined || timer.dateMs === null) return Table.remove(outbox, Outbox.keyOf(timer))
  const missed = Math.max(0, Math.floor((dateMs - timer.dateMs) / timer.everyMs))
  return Table.set(outbox, { ...timer, hops: 0, dateMs: timer.dateMs + (missed + 1) * timer.everyMs })
}

const handle = ({ provided: schemas }: Type, entry: Outbox.Entry): Effect.Effect<Wire.Exit> =>
  Effect.suspend(() => {
    const provided = entry.provided === undefined ? Context.empty() : schemas.decode(JSON.parse(entry.provided))
    if (typeof provided === "string") return Effect.die(new Error(provided))
    const context = Context.add(provided, Current, { _tag: "Delivery", hops: entry.hops + 1 })
    return Effect.provideContext(dispatch(entry.service, entry.procedure, JSON.parse(entry.payload)), context)
  })

const reasonOf = (cause: Cause.Cause<unknown>): string => Cause.prettyErrors(cause).map(({ message }) => message).join()

function* run(type: Type, state: State, entry: Outbox.Entry, now: Now): Program<State> {
  const isTimer = entry.kind === "timer"
  const given = isTimer ? change(state, (outbox) => fired(outbox, entry, now)) : state
  const [handled, ended] = yield* reenter(given, handle(type, entry))
  if (Exit.isFailure(ended)) return yield* backOff(state, entry, reasonOf(ended.cause), now)
  const exit = ended.value
  if (exit._tag === "Died") return yield* backOff(state, entry, exit.defect, now)
  const next = isTimer ? handled : change(handled, (outbox) => Outbox.remove(outbox, entry, now.nowMs))
  if (exit._tag === "Success") return next
  const error = JSON.stringify(exit.error)
  // Only a timer adds weight by failing, and one that repeats could do so without end.
  const lack = isTimer ? Outbox.lackOfRoom(state.system.outbox, { ...entry, kind: "failed", hops: 1 }) : undefined
  if (lack !== undefined) return yield* backOff(state, entry, error, now)
  yield* warn(entry, `has failed with ${error}`)
  return change(next, (outbox) => Outbox.park(outbox, entry, error, now.nowMs))
}

const misplaced = "this version expects its actor in another partition; go back to the earlier partitionKey"

/** The channel of a message for another partition. Partitions never merge, so all later ones of its lane take it too. */
const channelOf = ({ contract, receivers }: Type, entry: Outbox.Entry, own: Range): Channel | undefined => {
  const target = entry.kind === "message"
    ? receivers.get(entry.service)?.bucketOf(JSON.parse(entry.payload).key)
    : undefined
  if (target === undefined || contains(own, target)) return undefined
  return { source: contract.bucketOf(JSON.parse(entry.actor)), target }
}

/** Handles an entry that is due. */
export function* deliver(type: Type, offer: Offer, state: State, entry: Outbox.Entry, call: Call): Program<State> {
  const now = yield* nowOf(call)
  const without = () => Table.remove(state.system.outbox, Outbox.keyOf(entry))
  const { partition } = call
  if (!type.isOwned(entry, partition)) {
    return partition?.isSweeping ? change(state, without) : yield* backOff(state, entry, misplaced, now)
  }
  if (entry.kind === "scheduled") {
    return change(state, () => Outbox.append(without(), { ...entry, kind: "message", dateMs: null }, now.nowMs))
  }
  if (entry.kind === "timer" && Table.has(state.system.deletions, entry.actor)) return change(state, without)
  if (call.isFull === true && (entry.hops >= limits.maxHopsWhenFull || entry.everyMs !== undefined)) {
    return change(state, Table.set(postponed(entry, limits.fullPauseMs, now)))
  }
  const channel = partition && channelOf(type, entry, partition)
  if (channel !== undefined) {
    if (entry.bucket !== undefined) return yield* backOff(state, entry, misplaced, now)
    return withSystem(state, Channels.post(state.system, channel, entry, now.nowMs))
  }
  if (entry.kind !== "job") return yield* run(type, state, entry, now)
  const offered = yield* Effect.exit(offer(entry))
  if (Exit.isFailure(offered)) return yield* backOff(state, entry, reasonOf(offered.cause), now)
  const { fault: _, ...running } = entry
  // It is offered again while it runs. That shows if a deploy or an operator has left it without a worker.
  const dueMs = now.nowMs + Number.clamp(now.nowMs - Outbox.appendedMs(entry), limits.reofferMs)
  return change(state, Table.set({ ...running, dueMs }))
}

/** How a job has ended, as its worker reports it. */
export interface Ending {
  readonly entry: Outbox.EntryKey
  readonly id: string
  readonly result: string
  readonly error: string | null
}

/** Ends a job, and sends its result if the actor takes that. */
export function* finish(type: Type, state: State, ending: Ending, now: Now): Program<State> {
  const job = Option.getOrUndefined(Table.get(state.system.outbox, ending.entry))
  if (job?.id !== ending.id) return state
  const outbox = Outbox.remove(state.system.outbox, job, now.nowMs)
  if (job.isAwaited === true || type.awaited.has(job.procedure)) {
    const { actor, hops, service } = job
    const payload = `{"key":${actor},"payload":{"payload":${job.payload},"result":${ending.result}}}`
    const message = { actor, service, payload, hops, procedure: resultProcedureOf(job.procedure), dateMs: null }
    const lane = Outbox.laneTo(service, actor)
    return change(state, () => Outbox.append(outbox, { ...message, kind: "message", lane }, now.nowMs))
  }
  const { error } = ending
  if (error !== null) yield* warn(job, `has failed: ${error}`)
  return change(state, () => error === null ? outbox : Outbox.park(outbox, job, error, now.nowMs))
}

/** Tries an entry again at once. Returns `undefined` for one that only waits for its turn or its date. */
export const retry = (state: State, entry: Outbox.Entry, now: Now): State | undefined => {
  const { outbox } = state.system
  if (entry.kind === "failed") {
    const { fault: _, ...draft } = entry
    const again = { ...draft, kind: entry.id === undefined ? "message" : "job", hops: 0 } as const
    return change(state, () => Outbox.append(Table.remove(outbox, Outbox.keyOf(entry)), again, now.nowMs))
  }
  // Somebody may have removed a running job from its queue.
  const isRunning = entry.kind === "job" && Outbox.isFirst(outbox, entry)
  return entry.fault === undefined && !isRunning ? undefined : change(state, Table.set(postponed(entry, 0, now)))
}
