import { Effect, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Migration, ReplicatedService, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"

const Price = Schema.Struct({ id: Schema.Int, amount: Schema.Int })
const Prices = Table.schema(Price, { key: ({ id }) => id })

const times = (factor: number) =>
  Migration.rows(`times ${factor}`, {
    table: "state",
    from: Price,
    to: Price,
    convert: ({ amount, id }) => ({ id, amount: amount * factor }),
  })

const version = (...factors: ReadonlyArray<number>) =>
  ReplicatedService.make("Prices", {
    rpcs: RpcGroup.make(Rpc.make("Set", { payload: Price }), Rpc.make("All", { success: Schema.Array(Price) })),
    migrations: factors.map(times),
    state: Prices,
    initial: Table.empty(Prices),
    handlers: {
      *Set(prices, price) {
        return [Table.set(prices, price), undefined]
      },
      *All(prices) {
        return [prices, [...prices]]
      },
    },
  })

export const slip: Slip = {
  mistake: "An outdated row gets all migrations of its table, also those that it has had.",
  hint: { service: "deploys" },
  edits: [{
    file: "src/replicated/machine/codec/TableCodec.ts",
    from: "passThrough(migrations.slice(row.version)",
    to: "passThrough(migrations",
  }],
  witness: Effect.gen(function* () {
    const [prices, cluster] = [yield* version().client, yield* TestCluster]
    yield* prices.Set({ id: 1, amount: 3 })
    yield* cluster.deploy([version(100)])
    yield* Effect.sleep("10 seconds")
    yield* cluster.deploy([version(100, 2)])
    const [price] = yield* prices.All()
    return price?.amount === 600 ? undefined : `3 times 100 times 2 has become ${price?.amount}`
  }).pipe(Effect.provide(TestCluster.layer({ services: [version()] })), Effect.provide(Logger.layer([]))),
}
