/**
 * The handlers of the procedures that every type of actor has besides its own. Each sees only what its partition owns.
 *
 * @module
 */
import { Result } from "effect"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import type { ActorKey } from "../model/ActorKey.ts"
import { contains } from "../model/Partition.ts"
import * as Table from "../model/Table.ts"
import type { Call, Handlers, WhenFull } from "../replicated/ReplicatedService.ts"
import * as Letters from "../partitions/letters.ts"
import * as OfActors from "../services/stores/queue/ofActors.ts"
import { letIn } from "../services/stores/rows.ts"
import { abridged } from "./abridged.ts"
import * as Admin from "./admin.ts"
import * as Backlog from "./backlog.ts"
import * as Channels from "./Channels.ts"
import * as ChannelTurns from "./channelTurns.ts"
import type { Contract } from "./contract.ts"
import { retry } from "./delivery.ts"
import * as Holds from "./holds.ts"
import * as Jobs from "./jobs/handlers.ts"
import * as Lifecycle from "./jobs/lifecycle.ts"
import * as Workers from "./jobs/procedures.ts"
import * as Queues from "./jobs/queues.ts"
import { pageOf, pageOfPositions } from "./listing.ts"
import { type Now, nowOf } from "./Now.ts"
import { type Entry, type Outbox, variantOf, withFault } from "./Outbox.ts"
import { isReplayed } from "./replayed.ts"
import { fingerprintOf } from "./timers.ts"
import { type State, type Type, withSystem } from "./Type.ts"
import { faultOf, type Receivers } from "./unreadable.ts"

type Procedures = Admin.Procedures | Letters.Procedures | Workers.Procedures | OfActors.Procedures

export const proceduresOf = (contract: Contract): RpcGroup.RpcGroup<Procedures> =>
  Admin.Procedures.merge(Letters.Procedures, Workers.proceduresOf(contract), OfActors.Procedures)

/** These go on while a node is full: they end work that was accepted, or make room. */
export const whenFull: WhenFull<Procedures> = {
  _discard: letIn,
  _purge: letIn,
  _claim: letIn,
  _renew: letIn,
  _identify: letIn,
  _report: letIn,
  _finish: letIn,
  _adopt: letIn,
  _queueRetry: letIn,
  _queueCancel: letIn,
  _queuePurge: letIn,
  "~letters.Drop": letIn,
  "~letters.Lift": letIn,
  "~letters.Realign": letIn,
}

/** A message that this version cannot read stays aside. In its lane, it would only hold up the others. */
const retryIfReadable = (
  receivers: Receivers,
  outbox: Outbox,
  entry: Entry,
  now: Now,
  asNew: boolean,
): Outbox | undefined => {
  const variant = variantOf(entry)
  if (variant._tag !== "FailedMessage" || now.isReplayed) return retry(outbox, entry, now, asNew)
  const fault = faultOf(receivers, entry)
  if (fault === undefined) return retry(outbox, entry, now, asNew)
  const { error } = variant.entry.fault
  return Table.set(outbox, withFault(entry, error.includes(fault) ? error : `${error}; at a retry, ${fault}`))
}

/** In a log of commands, an older replica does not know fingerprints, and must reach the same outcome. */
const isAnotherTimer = (entry: Entry, fingerprint: number | undefined, call: Call): boolean =>
  fingerprint !== undefined && fingerprint !== fingerprintOf(entry) && !isReplayed(call)

/**
 * This partition may have given up a key by which another one still routes. Such a message stays with its sender, and binds the
 * key there. Here it would bind nothing, and be in the wrong place once all have agreed on the new key.
 */
const recipientOf = (type: Type, { whyUnplaced }: Call): Channels.Recipient => ({
  type: type.contract.name,
  expects: (entry, bucket) =>
    whyUnplaced?.(entry.service) === undefined ||
    Result.getOrUndefined(Result.try(() => type.targetOf(entry))) === bucket,
})

export const handlersOf = (type: Type, receivers: Receivers): Handlers<Procedures, State, never> => {
  return {
    ...Jobs.handlersOf(type),
    ...Queues.handlersOf(type),
    *_list(state, query, { partition }) {
      const page = pageOfPositions(state.actors, query)
      const isOwned = (actor: ActorKey) => !partition || contains(partition, type.contract.bucketOf(actor))
      const positions = page.rows.filter(([, key]) => isOwned(type.actorAt(key)))
      return [state, { ...page, rows: positions.map(([, key]) => type.actorAt(key)), positions }]
    },
    *_messages(state, { onlyFaulty, ...paging }, { partition }) {
      const page = pageOf(state.system.outbox, paging, onlyFaulty)
      const owned = page.rows.filter((one) => !partition?.isSweeping || type.isOwned(one, partition))
      return [state, { ...page, rows: owned.map(abridged) }]
    },
    *_retry(state, { asNew = false, entry: key }, call) {
      const entry = type.entryAt(state, key, call.partition)
      const outbox = entry && retryIfReadable(receivers, state.system.outbox, entry, yield* nowOf(call), asNew)
      return outbox === undefined ? [state, false] : [withSystem(state, { outbox }), true]
    },
    *_discard(state, { entry: key, timer }, call) {
      const entry = type.entryAt(state, key, call.partition)
      if (entry === undefined || isAnotherTimer(entry, timer, call)) return [state, false]
      const outbox = Lifecycle.discard(type, state.system.outbox, entry, yield* nowOf(call))
      return [withSystem(state, { outbox }), true]
    },
    *_backlog(state, { actor }) {
      return [state, Backlog.sizeOf(state.system.outbox, actor)]
    },
    *_purge(state, { actor }, call) {
      const { outbox, ...answer } = Backlog.purge(type, state.system.outbox, actor, call, yield* nowOf(call))
      return [withSystem(state, { outbox }), answer]
    },
    *"~letters.Waiting"(state, { after, limit, range }) {
      return [state, ChannelTurns.waiting(state.system, range, after, limit)]
    },
    *"~letters.Accept"(state, { letters }, call) {
      if (call.partition?.mode !== "serving") return [state, []]
      const now = yield* nowOf(call)
      const [channels, received] = Channels.accept(recipientOf(type, call), state.system, letters, call.partition, now)
      return [withSystem(state, channels), received]
    },
    *"~letters.Held"(state, { after, range }) {
      return [state, Channels.held(state.system, range, after)]
    },
    *"~letters.Over"(state, { held }) {
      const isOver = (hold: Letters.Hold) => Holds.isOver(state.system.outbox, hold)
      const over = held.map((one) => ({ ...one, holds: one.holds.filter(isOver) }))
      return [state, over.filter(({ holds }) => holds.length > 0)]
    },
    *"~letters.Lift"(state, { over }) {
      return [withSystem(state, { sent: over.reduce(Channels.lift, state.system.sent) }), undefined]
    },
    *"~letters.Counters"(state, range, { partition }) {
      return [state, Channels.counters(state.system, range, partition ?? range)]
    },
    *"~letters.Realign"(state, { counters }) {
      return [withSystem(state, Channels.realign(state.system, counters)), undefined]
    },
    *"~letters.Drop"(state, { received }) {
      const { letters, sent } = Channels.drop(state.system, received)
      return [
        withSystem(state, { letters, sent }),
        Table.size(Table.unlocked(state.system.letters)) - Table.size(Table.unlocked(letters)),
      ]
    },
  }
}
