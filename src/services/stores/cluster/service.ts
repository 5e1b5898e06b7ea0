/**
 * The runners, locks and messages of Effect Cluster. They are one replicated service, so that the entry of the log that
 * saves a reply also checks the lock of its shard.
 *
 * @module
 */
import { Clock, Effect, Iterable, Metric, Record, Struct } from "effect"
import * as Table from "../../../model/Table.ts"
import { NonTransactional } from "../../../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { foreverMs } from "../../limits.ts"
import { find, fromReserve, letIn, sweep, whileReserveIsAmple, without } from "../rows.ts"
import * as Admin from "./admin.ts"
import { noMail } from "./Mail.ts"
import { claimedIn, ofMessages, unclaim } from "./messages.ts"
import * as Older from "./older.ts"
import { OfMessages, OfRunners } from "./procedures.ts"
import {
  acquiredLocks,
  expireRunner,
  type Handlers,
  heldLocks,
  type Holder,
  isFenced,
  keepListed,
  type Lock,
  Locks,
  machineIdAfter,
  releaseLocks,
  Runners,
  State,
  takenOver,
} from "./State.ts"

const lostLocks = Metric.counter("synod_shard_lost_locks_total", {
  description: "Locks of shards that were taken from a silent runner.",
  incremental: true,
})

function* reportLosses(lost: ReadonlyArray<Lock>, successor: Holder) {
  yield* Metric.update(lostLocks, lost.length)
  for (const [address, { length }] of Map.groupBy(lost, ({ holder }) => holder.address)) {
    yield* Effect.logWarning(`runner ${address} fell silent, and lost ${length} of its shards to ${successor.address}`)
  }
}

/** The handlers behind `RunnerStorage`. */
const ofRunners: Handlers<typeof OfRunners> = {
  *Register(state, { listedMs, ...runner }) {
    const machineId = find(state.runners, runner.address)?.machineId ??
      machineIdAfter(state.runners, state.lastMachineId)
    const runners = Table.set(state.runners, {
      ...runner,
      machineId,
      expiresAtMs: (yield* Clock.currentTimeMillis) + listedMs,
    })
    return [{ ...state, runners, lastMachineId: Math.max(machineId, state.lastMachineId) }, machineId]
  },
  *Unregister(state, { address }) {
    const gone = Iterable.filter(state.runners, (runner) => runner.address === address || runner.isSilent === true)
    return [{ ...state, runners: without(state.runners, gone) }, undefined]
  },
  *SetHealth(state, { address, isHealthy }) {
    return [
      { ...state, runners: Table.modify(state.runners, address, (runner) => ({ ...runner, isHealthy })) },
      undefined,
    ]
  },
  *Runners(state) {
    const listed = Array.from(state.runners).filter(({ isSilent }) => !isSilent)
    return [state, listed.map(({ isHealthy, json }) => [json, isHealthy] as const)]
  },
  *Acquire(state, asked, { dateMs, restoreIndex }) {
    const nowMs = yield* Clock.currentTimeMillis
    const granted = acquiredLocks(state.locks, asked, nowMs, restoreIndex)
    const locks = Table.setMany(state.locks, granted)
    yield* reportLosses(granted.flatMap((lock) => takenOver(state.locks, lock) ?? []), asked.holder)
    // The former holder will not handle the messages that it has read. The new one frees those beyond the first portion.
    const claimed = claimedIn(state.mail, granted.map(({ shard }) => shard))
    const mail = unclaim(state.mail, dateMs === undefined ? claimed : sweep(claimed))
    const others = asked.shards.filter((shard) => isFenced(locks, shard, asked.holder.process))
    const freeAtMs = others.reduce((first, shard) => Math.min(first, find(locks, shard)?.expiresAtMs ?? 0), foreverMs)
    return [{ ...state, locks, mail }, {
      granted: granted.map(({ fencingToken, shard }) => ({ shard, fencingToken })),
      freeInMs: freeAtMs - nowMs,
    }]
  },
  *Refresh(state, asked) {
    const nowMs = yield* Clock.currentTimeMillis
    const kept = heldLocks(state.locks, asked)
    const locks = Table.setMany(state.locks, kept.map((lock) => ({ ...lock, expiresAtMs: nowMs + asked.leaseMs })))
    const runners = keepListed(state.runners, asked.holder.address, nowMs + asked.listedMs)
    return [{ ...state, locks, runners }, kept.map(({ shard }) => shard)]
  },
  *Release(state, { call, holder, shard }) {
    const shards = shard === null ? Array.from(state.locks, ({ shard }) => shard) : [shard]
    return [{ ...state, locks: releaseLocks(state.locks, { holder, shards }, call) }, undefined]
  },
}

const handlers = { ...ofRunners, ...ofMessages, ...Admin.handlers, ...Older.handlers }

/** The service behind `RunnerStorage` and `MessageStorage`. */
export const Shards = ReplicatedService.make("EffectShards", {
  rpcs: OfRunners.merge(OfMessages, Admin.Procedures, Older.Procedures).annotateRpcs(NonTransactional, true),
  state: State,
  initial: { runners: Table.empty(Runners), lastMachineId: 0, locks: Table.empty(Locks), mail: noMail },
  handlers,
  onDue: {
    *runners(state, runner) {
      return [{ ...state, runners: expireRunner(state.runners, runner) }]
    },
  },
  deadlines: {
    isReplaced: true,
    next: ({ runners }) => Table.nextDueMs(runners),
    *onDue(state) {
      return [{
        ...state,
        runners: without(state.runners, Iterable.take(Table.range(state.runners, { index: "due" }), 1)),
      }]
    },
  },
  // New messages wait for room.
  whenFull: {
    ...Record.map(Struct.omit(handlers, ["Post", "Save"]), () => letIn),
    Answer: fromReserve,
    SaveReplies: fromReserve,
    Deliver: whileReserveIsAmple,
    Claim: whileReserveIsAmple,
  },
})
