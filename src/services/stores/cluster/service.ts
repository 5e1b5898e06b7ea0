/**
 * The runners, locks and messages of Effect Cluster. They are one replicated service, so that the entry of the log that
 * saves a reply also checks the lock of its shard.
 *
 * @module
 */
import { Clock, Iterable, Option, Record, Schema, Struct } from "effect"
import type { RpcGroup } from "effect/rpc"
import * as Table from "../../../model/Table.ts"
import { ReplicatedService } from "../../../replicated/mod.ts"
import { letIn } from "../letIn.ts"
import { find, keyOf, sweep, without } from "../rows.ts"
import { foreverMs } from "../time.ts"
import { acquired, held, isFenced, Locks, release } from "./locks.ts"
import { isPending, keyOfAddress, Mail, type Message, noMail } from "./Mail.ts"
import * as Mailing from "./mailing.ts"
import { AlreadyAnswered, type Delivery, OfMessages, OfRunners, RequestIdTaken, ShardLost } from "./procedures.ts"
import { amend, machineIdAfter, Runners } from "./runners.ts"

const State = Schema.Struct({ runners: Runners, lastMachineId: Schema.Natural, locks: Locks, mail: Mail })
type Handlers<Group> = ReplicatedService.Handlers<RpcGroup.Rpcs<Group>, typeof State.Type, never>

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
    return [{ ...state, runners: Table.remove(state.runners, address) }, undefined]
  },
  *SetHealth(state, { address, isHealthy }) {
    return [{ ...state, runners: amend(state.runners, address, { isHealthy }) }, undefined]
  },
  *Runners(state) {
    return [state, Array.from(state.runners, ({ isHealthy, json }) => [json, isHealthy] as const)]
  },
  *Acquire(state, asked) {
    const nowMs = yield* Clock.currentTimeMillis
    const granted = acquired(state.locks, asked, nowMs)
    const locks = Table.setMany(state.locks, granted)
    // The former holder will not handle the messages that it has read.
    const mail = Mailing.unclaimShards(state.mail, granted.map(({ shard }) => shard))
    const others = asked.shards.filter((shard) => isFenced(locks, shard, asked.holder.process))
    const freeAtMs = others.reduce((first, shard) => Math.min(first, find(locks, shard)?.expiresAtMs ?? 0), foreverMs)
    return [{ ...state, locks, mail }, {
      granted: granted.map(({ fencingToken, shard }) => ({ shard, fencingToken })),
      freeInMs: freeAtMs - nowMs,
    }]
  },
  *Refresh(state, asked) {
    const nowMs = yield* Clock.currentTimeMillis
    const kept = held(state.locks, asked)
    const locks = Table.setMany(state.locks, kept.map((lock) => ({ ...lock, expiresAtMs: nowMs + asked.leaseMs })))
    const runners = amend(state.runners, asked.holder.address, { expiresAtMs: nowMs + asked.listedMs })
    return [{ ...state, locks, runners }, kept.map(({ shard }) => shard)]
  },
  *Release(state, { call, holder, shard }) {
    const shards = shard === null ? Array.from(state.locks, ({ shard }) => shard) : [shard]
    return [{ ...state, locks: release(state.locks, { holder, shards }, call) }, undefined]
  },
}

const deliveryOf = (mail: Mail, message: Message): Delivery => ({
  json: message.json,
  lastReply: Mailing.lastReplyOf(mail, message)?.json ?? null,
})

const requestsOf = (mail: Mail, requestIds: ReadonlyArray<string>): ReadonlyArray<Message> =>
  requestIds.flatMap((requestId) => Mailing.requestOf(mail, requestId) ?? [])

const ofMessages: Handlers<typeof OfMessages> = {
  *Save(state, envelope) {
    const { json, kind, requestId } = envelope
    const namesake = kind._tag === "Request" ? Mailing.requestOf(state.mail, requestId) : undefined
    if (namesake !== undefined && namesake.json !== json) return yield* new RequestIdTaken({ requestId })
    const original = Mailing.originalOf(state.mail, envelope)
    if (original === undefined) return [{ ...state, mail: Mailing.save(state.mail, envelope) }, null]
    return [state, { originalId: original.requestId, lastReply: deliveryOf(state.mail, original).lastReply }]
  },
  *SaveReplies(state, { process, replies }) {
    let { mail } = state
    for (const reply of replies) {
      const request = Mailing.requestOf(mail, reply.requestId)
      if (request === undefined || Mailing.lastReplyOf(mail, request)?.id === reply.id) continue
      if (isFenced(state.locks, request.shard, process)) return yield* new ShardLost({ shard: request.shard })
      if (request.endedAtMs !== null) return yield* new AlreadyAnswered({ requestId: reply.requestId })
      mail = Mailing.saveReply(mail, request, reply)
    }
    return [{ ...state, mail }, undefined]
  },
  *Reopen(state, { expected, requestId }) {
    return [{ ...state, mail: Mailing.reopen(state.mail, requestId, expected) }, undefined]
  },
  *Claim(state, asked) {
    const [shards, entities] = [new Set(asked.shards), asked.entities && new Set(asked.entities)]
    const isWanted = (message: Message) =>
      shards.has(message.shard) && !isFenced(state.locks, message.shard, asked.process) &&
      (entities === null || entities.has(keyOfAddress(message)))
    const [mail, claimed] = Mailing.claim(state.mail, isWanted, asked)
    return [{ ...state, mail }, claimed.map((message) => deliveryOf(mail, message))]
  },
  *UnclaimShards(state, { shards }) {
    return [{ ...state, mail: Mailing.unclaimShards(state.mail, shards) }, undefined]
  },
  *UnclaimEntities(state, { entities }) {
    const claimed = Iterable.flatMap(
      entities,
      ({ entityId, entityType, shard }) =>
        Table.range(state.mail.messages, { index: "claimed", equals: [shard, entityType, entityId] }),
    )
    return [{ ...state, mail: Mailing.unclaim(state.mail, claimed) }, undefined]
  },
  *UnclaimRequests(state, { requestIds }) {
    return [{ ...state, mail: Mailing.unclaim(state.mail, requestsOf(state.mail, requestIds)) }, undefined]
  },
  *SweepEntity(state, { entityId, entityType }) {
    const requests = sweep(Table.range(state.mail.messages, { index: "entity", prefix: keyOf(entityType, entityId) }))
    return [{ ...state, mail: Mailing.discard(state.mail, requests) }, requests.length]
  },
  *SweepEnded(state, { beforeMs, entityType, limit }) {
    const ended = Table.range(state.mail.messages, { index: "ended", prefix: [entityType], lt: [entityType, beforeMs] })
    const requests = sweep(Iterable.take(ended, limit))
    return [{ ...state, mail: Mailing.discard(state.mail, requests) }, requests.length]
  },
  *Pending(state, { nowMs, requestIds }) {
    const pending = requestsOf(state.mail, requestIds).filter((one) => isPending(one) && one.deliverAtMs <= nowMs)
    return [state, pending.sort((a, b) => a.order - b.order).map((request) => deliveryOf(state.mail, request))]
  },
  *RequestId(state, { primaryKey }) {
    return [state, Option.getOrUndefined(Table.getBy(state.mail.messages, "primaryKey", primaryKey))?.requestId ?? null]
  },
  *Requests(state, { entityId, entityType, tag }) {
    const requests = Table.range(state.mail.messages, { index: "entity", equals: keyOf(entityType, entityId, tag) })
    return [state, Array.from(requests, ({ json }) => json)]
  },
  *Replies(state, { requestIds, which }) {
    const { mail } = state
    const repliesOf = (request: Message) =>
      which === "all" ? Mailing.repliesOf(mail, request.requestId) : Mailing.openRepliesOf(mail, request)
    return [state, Array.from(Iterable.flatMap(requestsOf(mail, requestIds), repliesOf), ({ json }) => json)]
  },
}

/** The service behind `RunnerStorage` and `MessageStorage`. */
export const Shards = ReplicatedService.make("EffectShards", {
  rpcs: OfRunners.merge(OfMessages),
  state: State,
  initial: { runners: Table.empty(Runners), lastMachineId: 0, locks: Table.empty(Locks), mail: noMail },
  handlers: { ...ofRunners, ...ofMessages },
  onDue: {
    *runners(state, { address }) {
      return [{ ...state, runners: Table.remove(state.runners, address) }]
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
  // Only new messages must wait for room.
  whenFull: Record.map(Struct.omit({ ...ofRunners, ...ofMessages }, ["Save"]), () => letIn),
})
