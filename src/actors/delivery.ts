/**
 * Moves the entries of an outbox on: when they are due, and when an operator asks.
 *
 * A handler that fails has answered, so its message leaves its lane, and is kept for an operator. A handler that dies has a
 * bug, or cannot read its message. That message keeps its place, and is tried again until a deploy has mended it.
 *
 * @module
 */
import { Effect, Exit } from "effect"
import { invariant } from "../internal/invariant.ts"
import * as Table from "../model/Table.ts"
import type * as Wire from "../replicated/wire/calls.ts"
import { type Call, dispatch, type Program, reenter } from "../replicated/ReplicatedService.ts"
import type { Channel } from "../partitions/letters.ts"
import * as Channels from "./Channels.ts"
import * as ChannelTurns from "./channelTurns.ts"
import { Current } from "./Current.ts"
import { isOldTimer } from "./deletion/Deletions.ts"
import * as Faults from "./faults.ts"
import * as Holds from "./holds.ts"
import * as Jobs from "./jobs/handlers.ts"
import * as Lifecycle from "./jobs/lifecycle.ts"
import * as limits from "./limits.ts"
import { type Now, nowOf } from "./Now.ts"
import * as Outbox from "./Outbox.ts"
import { Room } from "./Room.ts"
import * as Timers from "./timers.ts"
import { type State, type Type, withSystem } from "./Type.ts"

const change = (state: State, f: (outbox: Outbox.Outbox) => Outbox.Outbox): State =>
  withSystem(state, { outbox: f(state.system.outbox) })

function* backOff(state: State, entry: Outbox.Entry, error: string, now: Now): Program<State> {
  return withSystem(state, { outbox: yield* Faults.backOff(state.system.outbox, entry, error, now) })
}

const handle = (type: Type, entry: Outbox.Entry, room: Room, call: Call): Effect.Effect<Wire.Exit> =>
  Effect.suspend(() => {
    const provided = entry.provided === undefined ? undefined : type.decodeCaller(entry.provided, entry.service, call)
    if (typeof provided === "string") return Effect.die(new Error(provided))
    const called = dispatch(entry.service, entry.procedure, type.migrationsOf(entry).read(entry))
    const delivered = Effect.provideService(called, Current, { _tag: "Delivery", room })
    return provided === undefined ? delivered : Effect.provideContext(delivered, provided)
  })

/** The entries that a handler of an actor takes. */
type Handled = Extract<Outbox.Variant, { readonly _tag: "Message" | "Timer" }>

function* run(type: Type, state: State, { _tag, entry }: Handled, now: Now, call: Call): Program<State> {
  const isTimer = _tag === "Timer"
  const given = isTimer ? change(state, (outbox) => Timers.fired(outbox, entry, now)) : state
  const room = new Room(entry.hops + 1, { type: type.contract.name, entry })
  const [handled, ended] = yield* reenter(given, handle(type, entry, room, call))
  if (Exit.isFailure(ended)) return yield* backOff(state, entry, Faults.reasonOf(ended.cause), now)
  const exit = ended.value
  if (exit._tag === "Died") {
    const listAsFaulty = room.hasRefused ? Faults.refused : Faults.backOff
    return withSystem(state, { outbox: yield* listAsFaulty(state.system.outbox, entry, exit.defect, now) })
  }
  const next = isTimer ? handled : change(handled, (outbox) => Outbox.remove(outbox, entry, now))
  if (exit._tag === "Success") return next
  const error = JSON.stringify(exit.error)
  const outbox = isTimer
    ? Timers.park(next.system, entry, error, now)
    : Outbox.park(next.system.outbox, Holds.afterFailure(entry), error, now.nowMs)
  if (outbox === undefined) return yield* backOff(state, entry, error, now)
  yield* Faults.warn(entry, `has failed with ${error}`)
  return withSystem(next, { outbox })
}

const misplaced = "this version expects its actor in another partition; go back to the earlier partitionKey"

const undeclared = ({ contract }: Type, { service }: Outbox.Entry): string =>
  `"${service}" is no longer in the option "uses" of "${contract.name}"; add it there again, or discard the message`

const crowded =
  'too many messages wait for other partitions; one has no room for them, or "synod partitions" shows that it is down'

/** A message that its channel does not take waits in its lane, and counts against the room of its sender. */
function* forward(type: Type, state: State, entry: Outbox.Entry, channel: Channel, now: Now): Program<State> {
  const { system } = state
  if (entry.bucket !== undefined) return yield* backOff(state, entry, misplaced, now)
  if (!Channels.hasRoom(system, channel, entry)) {
    return withSystem(state, { outbox: yield* Faults.awaitRoom(system.outbox, entry, crowded, now) })
  }
  const pauseMs = ChannelTurns.pauseMsOf(system, channel, entry)
  if (pauseMs !== undefined) {
    return withSystem(state, { outbox: yield* Faults.awaitRoom(system.outbox, entry, crowded, now, pauseMs) })
  }
  const refusal = Channels.refusalOf(type.contract.name, system, channel, entry)
  if (refusal !== undefined) return yield* backOff(state, entry, refusal, now)
  return withSystem(state, Channels.post(system, channel, entry, now))
}

/** Handles an entry that is due. */
export function* deliver(type: Type, state: State, entry: Outbox.Entry, call: Call): Program<State> {
  const now = yield* nowOf(call)
  const variant = Outbox.variantOf(entry)
  invariant(variant._tag !== "FailedMessage" && variant._tag !== "FailedJob", "an entry that is set aside is due")
  const without = () => Table.remove(state.system.outbox, Outbox.keyOf(entry))
  const { partition } = call
  if (!type.isOwned(entry, partition)) {
    return partition?.isSweeping ? change(state, without) : yield* backOff(state, entry, misplaced, now)
  }
  if (variant._tag === "Scheduled") {
    return change(state, () => Outbox.append(without(), { ...entry, kind: "message", dateMs: null }, now.nowMs))
  }
  if (variant._tag === "Timer" && isOldTimer(state.system.deletions, entry.actor, entry.lane)) {
    return change(state, without)
  }
  if (call.isFull === true && (entry.hops >= limits.maxHopsWhenFull || entry.everyMs !== undefined)) {
    return change(state, Table.set(Faults.postponed(entry, limits.fullPauseMs, now)))
  }
  // The error is part of the state, so a call that runs again keeps the one from `dispatch`.
  if (!now.isReplayed && !type.receivers.has(entry.service)) {
    return yield* backOff(state, entry, undeclared(type, entry), now)
  }
  const unplaced = partition && call.whyUnplaced?.(entry.service)
  if (unplaced !== undefined) return yield* backOff(state, entry, unplaced, now)
  const channel = partition && type.channelOf(entry, partition)
  if (channel !== undefined) return yield* forward(type, state, entry, channel, now)
  if (variant._tag !== "Job") return yield* run(type, state, variant, now, call)
  return withSystem(state, { outbox: yield* Jobs.onDue(type, state.system, variant.entry, call) })
}

/** Tries an entry again at once. Returns `undefined` for one that only waits for its turn or its date. */
export const retry = (
  outbox: Outbox.Outbox,
  entry: Outbox.Entry,
  now: Now,
  asNew: boolean,
): Outbox.Outbox | undefined => {
  const variant = Outbox.variantOf(entry)
  switch (variant._tag) {
    case "FailedJob":
    case "FailedMessage": {
      const { fault: _fault, overfills: _overfills, progress: _progress, wasTimer, ...draft } = entry
      const lane = wasTimer ? Outbox.laneTo(entry.service, entry.actor) : entry.lane
      const again = { ...draft, lane, kind: variant._tag === "FailedJob" ? "job" : "message", hops: 0 } as const
      return Outbox.append(Table.remove(outbox, Outbox.keyOf(entry)), again, now.nowMs)
    }
    case "Job":
      return Lifecycle.hasten(outbox, variant.entry, now)
    default:
      if (entry.fault === undefined) return undefined
      return Table.set(outbox, Faults.postponed(now.isReplayed ? entry : Faults.forRetry(entry, asNew), 0, now))
  }
}
