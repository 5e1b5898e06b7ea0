/**
 * Moves the entries of an outbox on: when they are due, and when an operator asks.
 *
 * A handler that fails has answered, so its message leaves its lane, and is kept for an operator. A handler that dies has a
 * bug, or cannot read its message. That message keeps its place, and is tried again until a deploy has mended it.
 *
 * @module
 */
import { Context, Effect, Exit } from "effect"
import { contains, type Range } from "../model/Partition.ts"
import * as Table from "../model/Table.ts"
import type * as Wire from "../replicated/wire/calls.ts"
import { type Call, dispatch, type Program, reenter } from "../replicated/ReplicatedService.ts"
import type { Channel } from "../services/partitions/letters.ts"
import * as Channels from "./Channels.ts"
import { Current } from "./Current.ts"
import * as Faults from "./faults.ts"
import * as Jobs from "./jobs/handlers.ts"
import * as Lifecycle from "./jobs/lifecycle.ts"
import * as limits from "./limits.ts"
import { type Now, nowOf } from "./Now.ts"
import * as Outbox from "./Outbox.ts"
import { type State, type Type, withSystem } from "./Type.ts"

const change = (state: State, f: (outbox: Outbox.Outbox) => Outbox.Outbox): State =>
  withSystem(state, { outbox: f(state.system.outbox) })

function* backOff(state: State, entry: Outbox.Entry, error: string, now: Now): Program<State> {
  return withSystem(state, { outbox: yield* Faults.backOff(state.system.outbox, entry, error, now) })
}

/** A timer is gone, or set for its next time, before its handler runs. So that can set or cancel it. */
const fired = (outbox: Outbox.Outbox, { fault: _, ...timer }: Outbox.Timer, { dateMs }: Now): Outbox.Outbox => {
  if (timer.everyMs === undefined) return Table.remove(outbox, Outbox.keyOf(timer))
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

function* run(type: Type, state: State, { _tag, entry }: Outbox.Variant, now: Now): Program<State> {
  const isTimer = _tag === "Timer"
  const given = isTimer ? change(state, (outbox) => fired(outbox, entry, now)) : state
  const [handled, ended] = yield* reenter(given, handle(type, entry))
  if (Exit.isFailure(ended)) return yield* backOff(state, entry, Faults.reasonOf(ended.cause), now)
  const exit = ended.value
  if (exit._tag === "Died") return yield* backOff(state, entry, exit.defect, now)
  const next = isTimer ? handled : change(handled, (outbox) => Outbox.remove(outbox, entry, now.nowMs))
  if (exit._tag === "Success") return next
  const error = JSON.stringify(exit.error)
  // Only a timer adds weight by failing, and one that repeats could do so without end.
  const lack = isTimer ? Outbox.lackOfRoom(state.system.outbox, { ...entry, kind: "failed", hops: 1 }) : undefined
  if (lack !== undefined) return yield* backOff(state, entry, error, now)
  yield* Faults.warn(entry, `has failed with ${error}`)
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
export function* deliver(type: Type, state: State, entry: Outbox.Entry, call: Call): Program<State> {
  const now = yield* nowOf(call)
  const variant = Outbox.variantOf(entry)
  const without = () => Table.remove(state.system.outbox, Outbox.keyOf(entry))
  const { partition } = call
  if (!type.isOwned(entry, partition)) {
    return partition?.isSweeping ? change(state, without) : yield* backOff(state, entry, misplaced, now)
  }
  if (variant._tag === "Scheduled") {
    return change(state, () => Outbox.append(without(), { ...entry, kind: "message", dateMs: null }, now.nowMs))
  }
  if (variant._tag === "Timer" && Table.has(state.system.deletions, entry.actor)) return change(state, without)
  if (call.isFull === true && (entry.hops >= limits.maxHopsWhenFull || entry.everyMs !== undefined)) {
    return change(state, Table.set(Faults.postponed(entry, limits.fullPauseMs, now)))
  }
  const channel = partition && channelOf(type, entry, partition)
  if (channel !== undefined) {
    if (entry.bucket !== undefined) return yield* backOff(state, entry, misplaced, now)
    return withSystem(state, Channels.post(state.system, channel, entry, now.nowMs))
  }
  if (variant._tag !== "Job") return yield* run(type, state, variant, now)
  return withSystem(state, { outbox: yield* Jobs.onDue(type, state.system, variant.entry, call) })
}

/** Tries an entry again at once. Returns `undefined` for one that only waits for its turn or its date. */
export const retry = (outbox: Outbox.Outbox, entry: Outbox.Entry, now: Now): Outbox.Outbox | undefined => {
  const variant = Outbox.variantOf(entry)
  switch (variant._tag) {
    case "FailedJob":
    case "FailedMessage": {
      const { fault: _fault, progress: _progress, ...draft } = entry
      const again = { ...draft, kind: variant._tag === "FailedJob" ? "job" : "message", hops: 0 } as const
      return Outbox.append(Table.remove(outbox, Outbox.keyOf(entry)), again, now.nowMs)
    }
    case "Job":
      return Lifecycle.hasten(outbox, variant.entry, now)
    default:
      return entry.fault === undefined ? undefined : Table.set(outbox, Faults.postponed(entry, 0, now))
  }
}
