/** A list to which pages append. */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"

const Line = Schema.Struct({ number: Schema.Int, text: Schema.String })
const Rows = Table.schema(Line, { key: ({ number }) => number })

export const Lines = ReplicatedService.make("Lines", {
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { text: Schema.String } }),
    Rpc.make("Latest", { payload: Table.Paging, success: Table.Page(Line) }).annotate(ReadOnly, true),
  ),
  state: Rows,
  initial: Table.make(Rows, ...["x", "y", "z"].map((text, number) => ({ number, text }))),
  handlers: {
    Add: (rows, { text }) => Effect.succeed([Table.set(rows, { number: Table.size(rows), text }), undefined]),
    Latest: (rows, paging) => Effect.succeed([rows, Table.page(rows, { ...paging, reverse: true })]),
  },
})
