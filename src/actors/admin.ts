/**
 * The procedures that every type of actor has besides its own: for lists and for operators.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Table from "../model/Table.ts"
import { Bounded, NeedsToken, ReadOnly } from "../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../replicated/ReplicatedService.ts"
import { reserved } from "./contract.ts"
import { List } from "./list.ts"
import { Entry, EntryKey } from "./Outbox.ts"

export const Procedures = RpcGroup.make(
  List,
  Rpc.make("_messages", {
    payload: { ...Table.Paging.fields, onlyFaulty: Schema.Boolean },
    success: Table.Page(Entry),
  }).annotate(ReadOnly, true).annotate(Bounded, true),
  // Both answer false if there is no such entry. `_retry` does so too if the entry only waits for its turn.
  // A stopped entry gets its whole time limit. `asNew` gives it only the time of a new one, since many limits would add up.
  // It checks the payload, and one command may retry thousands of entries. So an endless check must not get its limit each time.
  Rpc.make("_retry", {
    payload: { entry: EntryKey, asNew: Schema.optionalKey(Schema.Boolean) },
    success: Schema.Boolean,
  }),
  // `timer` is the fingerprint of the timer that is meant.
  Rpc.make("_discard", {
    payload: { entry: EntryKey, timer: Schema.optionalKey(Schema.Int) },
    success: Schema.Boolean,
  }).annotate(Bounded, true),
  // These two concern the messages and jobs of one actor, whose key is JSON. A purge deletes some of them.
  Rpc.make("_backlog", { payload: { actor: Schema.String }, success: Schema.Natural }).annotate(ReadOnly, true)
    .annotate(Bounded, true),
  Rpc.make("_purge", {
    payload: { actor: Schema.String },
    success: Schema.Struct({ purged: Schema.Natural, hasMore: Schema.Boolean }),
  }).annotate(Bounded, true),
).annotateRpcs(NeedsToken, true)

export type Procedures = RpcGroup.Rpcs<typeof Procedures>

/** Reaches these procedures of any type of actor, by its name. */
export const contractOf = (actor: string): ReplicatedService.Contract<Procedures> =>
  ReplicatedService.contract(actor, { rpcs: Procedures })

/** The internal procedure that takes the results of a job. */
export const resultProcedureOf = (job: string): string => `${reserved}resultOf${job}`
