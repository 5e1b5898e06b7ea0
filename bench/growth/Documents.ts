/**
 * A user's service with two indexes, and the program that serves it. It uses only public entries.
 *
 * @module
 */
import { Clock, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { LimitExceeded, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

const Draft = Schema.Struct({ id: Schema.String, folder: Schema.String, text: Schema.String })
const Document = Schema.Struct({ ...Draft.fields, savedMs: Schema.Finite })
const Rows = Table.schema(Document, {
  key: ({ id }) => id,
  indexes: { folder: ({ folder }) => folder, saved: ({ savedMs }) => savedMs },
})

/** Documents by their id, by their folder, and by the time at which they were last saved. */
export const Documents = ReplicatedService.make("Documents", {
  rpcs: RpcGroup.make(
    Rpc.make("Save", { payload: Draft, error: LimitExceeded }),
    Rpc.make("Open", { payload: { id: Schema.String }, success: Schema.NullOr(Document) }).annotate(ReadOnly, true),
    Rpc.make("List", { payload: { folder: Schema.String }, success: Schema.Array(Document) }).annotate(ReadOnly, true),
  ),
  state: Rows,
  initial: Table.empty(Rows),
  handlers: {
    *Save(rows, draft) {
      return [Table.set(rows, { ...draft, savedMs: yield* Clock.currentTimeMillis }), undefined]
    },
    *Open(rows, { id }) {
      return [rows, Option.getOrNull(Table.get(rows, id))]
    },
    *List(rows, { folder }) {
      return [rows, [...Table.range(rows, { index: "folder", equals: folder })]]
    },
  },
  whenFull: {
    Save: (_, { keptBytes: given, mostBytes: most, node }) =>
      new LimitExceeded({
        what: `the data of ${node}, in bytes,`,
        least: 0,
        most,
        given,
        cure: "give it a larger disk",
      }),
  },
})

if (import.meta.main) main({ services: [Documents] })
