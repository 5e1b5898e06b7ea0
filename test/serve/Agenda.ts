/** A service that can store a `Date` in a union with a string. */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"

const Row = Schema.Struct({ id: Schema.Int, at: Schema.Union([Schema.String, Schema.Date]) })
const Rows = Table.schema(Row, { key: ({ id }) => id })

export const Agenda = ReplicatedService.make("Agenda", {
  rpcs: RpcGroup.make(
    Rpc.make("Set", { payload: { isDate: Schema.Boolean } }),
    Rpc.make("HasDate", { success: Schema.Boolean }).annotate(ReadOnly, true),
  ),
  state: Rows,
  initial: Table.empty(Rows),
  handlers: {
    *Set(rows, { isDate }) {
      return [Table.set(rows, { id: 1, at: isDate ? new Date(5) : "soon" }), undefined]
    },
    *HasDate(rows) {
      return [rows, [...rows].some(({ at }) => at instanceof Date)]
    },
  },
})

export const set = (isDate: boolean) => Effect.flatMap(Agenda.client, ({ Set }) => Set({ isDate }))
export const hasDate = Effect.flatMap(Agenda.client, ({ HasDate }) => HasDate())
