/**
 * The handlers of the procedures that every type of actor has besides its own. Each sees only what its partition owns.
 *
 * @module
 */
import { Option, Schema } from "effect"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import { contains } from "../model/Partition.ts"
import * as Table from "../model/Table.ts"
import type { Call, Handlers } from "../replicated/ReplicatedService.ts"
import * as Letters from "../services/partitions/letters.ts"
import * as Admin from "./admin.ts"
import * as Channels from "./Channels.ts"
import type { Contract } from "./contract.ts"
import { finish, nowOf, retry } from "./delivery.ts"
import * as Outbox from "./Outbox.ts"
import { type State, type Type, withSystem } from "./Type.ts"
import { BucketOf } from "../replicated/machine/partitions/Placement.ts"

type Procedures = Admin.Procedures | Letters.Procedures

const senderIn = Schema.decodeUnknownOption(
  Schema.Struct({ entry: Schema.TupleWithRest(Schema.Tuple([Schema.fromJsonString(Schema.Any)]), [Schema.Unknown]) }),
)

/** The end of a job goes to its actor, which may have moved while the job ran. */
export const proceduresOf = ({ bucketOf }: Contract): RpcGroup.RpcGroup<Procedures> =>
  Admin.Procedures.merge(Letters.Procedures).add(
    Admin.Finish.annotate(BucketOf, (payload) => bucketOf(Option.getOrUndefined(senderIn(payload))?.entry[0])),
  )

export const handlersOf = (type: Type): Handlers<Procedures, State, never> => {
  const entryAt = ({ system }: State, key: Outbox.EntryKey, { partition }: Call) =>
    Option.getOrUndefined(Option.filter(Table.get(system.outbox, key), (entry) => type.isOwned(entry, partition)))
  return {
    *_list(state, query, { partition }) {
      // The types of a range depend on those of its keys, which are erased here.
      const page = Table.page(state.actors, query as Table.Query<Table.Key, Table.Indexes> & Table.Paging)
      const rows = page.rows.filter(({ actor }) => !partition || contains(partition, type.contract.bucketOf(actor)))
      const positions = rows.map((row) => type.positionOf(row, query.index))
      return [state, { ...page, rows: rows.map(({ actor }) => actor), positions }]
    },
    *_messages(state, { onlyFaulty, ...paging }, { partition }) {
      const page = Table.page(state.system.outbox, onlyFaulty ? { ...paging, index: "faulty" } : paging)
      return [state, {
        ...page,
        rows: page.rows.filter((one) => !partition?.isSweeping || type.isOwned(one, partition)),
      }]
    },
    *_retry(state, { entry: key }, call) {
      const entry = entryAt(state, key, call)
      const next = entry && retry(state, entry, yield* nowOf(call))
      return next === undefined ? [state, false] : [next, true]
    },
    *_discard(state, { entry: key }, call) {
      const [entry, { nowMs }] = [entryAt(state, key, call), yield* nowOf(call)]
      if (entry === undefined) return [state, false]
      return [withSystem(state, { outbox: Outbox.remove(state.system.outbox, entry, nowMs) }), true]
    },
    *_isRunning(state, { entry, id }, call) {
      return [state, entryAt(state, entry, call)?.id === id]
    },
    *_finish(state, ending, call) {
      return [yield* finish(type, state, ending, yield* nowOf(call)), undefined]
    },
    *"~letters.Waiting"(state, { after, limit, range }) {
      return [state, Channels.waiting(state.system, range, after, limit)]
    },
    *"~letters.Accept"(state, { letters }, call) {
      if (call.partition?.mode !== "serving") return [state, []]
      const [channels, received] = Channels.accept(state.system, letters, call.partition, (yield* nowOf(call)).nowMs)
      return [withSystem(state, channels), received]
    },
    *"~letters.Counters"(state, range, { partition }) {
      return [state, Channels.counters(state.system, range, partition ?? range)]
    },
    *"~letters.Realign"(state, { counters }) {
      return [withSystem(state, Channels.realign(state.system, counters)), undefined]
    },
    *"~letters.Drop"(state, { received }) {
      const { letters } = Channels.drop(state.system, received)
      return [
        withSystem(state, { letters }),
        Table.size(Table.unlocked(state.system.letters)) - Table.size(Table.unlocked(letters)),
      ]
    },
  }
}
