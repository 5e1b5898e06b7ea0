/**
 * Texts and bytes by key, as a replicated service. Unlike `KeyValue`, it keeps no revisions and no history of changes, and
 * `clear` cannot reach the keys of other programs.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { unchecked } from "../../model/storable/Storable.ts"
import * as Table from "../../model/Table.ts"
import { Bounded } from "../../replicated/machine/service/annotations.ts"
import * as IdempotencyCache from "../../replicated/machine/sessions/IdempotencyCache.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { ReadOnly } from "../../replicated/ReplicatedService.ts"
import { maxRowsPerCall } from "../limits.ts"
import { Purged } from "./admin.ts"
import { Portion } from "./Portion.ts"
import { find, fitting, letIn, sweep, without } from "./rows.ts"

/** A text, or bytes in base64. */
export const Value = Schema.Struct({ text: Schema.String, isBase64: Schema.Boolean })
export type Value = typeof Value.Type

/** Stands for a value in a call, which may have no room for two. */
export const digestOf = ({ isBase64, text }: Value): string => IdempotencyCache.digestOf([text, isBase64])

const Entry = Schema.Struct({ key: Schema.String, value: Value })
const Entries = Table.schema(Entry, { key: ({ key }) => key, protected: true }).annotate(unchecked)

/** The service behind `KeyValueStore`. */
export const Values = ReplicatedService.make("EffectValues", {
  rpcs: RpcGroup.make(
    Rpc.make("Get", { payload: { key: Schema.String }, success: Schema.NullOr(Value) }).annotate(ReadOnly, true),
    Rpc.make("Page", {
      payload: { after: Schema.NullOr(Schema.String) },
      success: Schema.Struct({ keys: Schema.Array(Schema.String), hasMore: Schema.Boolean }),
    }).annotate(ReadOnly, true),
    Rpc.make("Size", { success: Schema.Natural }).annotate(ReadOnly, true),
    Rpc.make("Set", { payload: Entry }),
    Rpc.make("Replace", { payload: { ...Entry.fields, digest: Schema.String }, success: Schema.Boolean }),
    Rpc.make("Remove", { payload: { key: Schema.String } }),
    Rpc.make("Purge", { payload: { prefix: Schema.String }, success: Purged }).annotate(Bounded, true),
    // The older forms of `Purge`, `Page` and `Replace`.
    Rpc.make("Sweep", { payload: { prefix: Schema.String }, success: Schema.Natural }),
    Rpc.make("Keys", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
    Rpc.make("Swap", { payload: { ...Entry.fields, expected: Value }, success: Schema.Boolean }),
  ),
  state: Entries,
  initial: Table.empty(Entries),
  handlers: {
    *Get(entries, { key }) {
      return [entries, find(entries, key)?.value ?? null]
    },
    *Page(entries, { after }) {
      const rest = { gt: after ?? undefined }
      const keys = fitting(sweep(Table.keys(entries, rest)), (key) => key.length)
      return [entries, { keys, hasMore: keys.length < Table.count(entries, rest) }]
    },
    *Size(entries) {
      return [entries, Table.size(entries)]
    },
    *Set(entries, entry) {
      return [Table.set(entries, entry), undefined]
    },
    *Replace(entries, { digest, key, value }) {
      const found = find(entries, key)?.value
      const isExpected = found !== undefined && digestOf(found) === digest
      return [isExpected ? Table.set(entries, { key, value }) : entries, isExpected]
    },
    *Remove(entries, { key }) {
      return [Table.remove(entries, key), undefined]
    },
    *Purge(entries, { prefix }, call) {
      const portion = new Portion(maxRowsPerCall, call)
      const rows = portion.take(Table.range(entries, { prefix }), ({ key, value }) => key.length + value.text.length)
      return [without(entries, rows), { purged: rows.length, hasMore: portion.isFull }]
    },
    *Sweep(entries, { prefix }) {
      const swept = sweep(Table.range(entries, { prefix }))
      return [without(entries, swept), swept.length]
    },
    *Keys(entries) {
      return [entries, Array.from(Table.keys(entries))]
    },
    *Swap(entries, { expected, key, value }) {
      const found = find(entries, key)?.value
      const isExpected = found?.text === expected.text && found.isBase64 === expected.isBase64
      return [isExpected ? Table.set(entries, { key, value }) : entries, isExpected]
    },
  },
  whenFull: { Remove: letIn, Purge: letIn, Sweep: letIn },
})
