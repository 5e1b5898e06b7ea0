/** A table of amounts, for witnesses that need a service of their own. */
import { Array as Arr, Number, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { type Migration, ReadOnly, ReplicatedService, Table } from "@synod/synod"

export const Amount = Schema.Struct({ id: Schema.Int, amount: Schema.Int })
const table = Table.schema(Amount, { key: ({ id }) => id })

/** A version of the service. */
export const amountsAfter = (...migrations: ReadonlyArray<Migration.Migration>) =>
  ReplicatedService.make("Amounts", {
    rpcs: RpcGroup.make(
      Rpc.make("Set", { payload: Amount }),
      Rpc.make("Sum", { payload: { ids: Schema.Array(Schema.Int) }, success: Schema.Int }).annotate(ReadOnly, true),
    ),
    migrations,
    state: table,
    initial: Table.empty(table),
    handlers: {
      *Set(amounts, row) {
        return [Table.set(amounts, row), undefined]
      },
      *Sum(amounts, { ids }) {
        const rows = Arr.getSomes(ids.map((id) => Table.get(amounts, id)))
        return [amounts, Number.sumAll(rows.map(({ amount }) => amount))]
      },
    },
  })

export const Amounts = amountsAfter()
