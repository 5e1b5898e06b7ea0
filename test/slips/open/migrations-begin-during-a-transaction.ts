import { Effect, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Migration, ReplicatedService, Table, Transaction } from "@synod/synod"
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
  mistake: "A migration does not convert the rows of open transactions.",
  hint: { service: "deploys" },
  edits: [{
    file: "src/replicated/machine/deploy/OpenTransactions.ts",
    from: "this.transactions.grant(open, { lockSet: new LockSet(), uncommitted: [done] })",
    to: "void [open, done]",
  }],
  witness: Effect.gen(function* () {
    const [prices, cluster] = [yield* version().client, yield* TestCluster]
    yield* prices.Set({ id: 1, amount: 3 })
    yield* Effect.gen(function* () {
      yield* prices.Set({ id: 1, amount: 5 })
      yield* cluster.deploy([version(100)])
      yield* Effect.sleep("10 seconds")
    }).pipe(Transaction.run({ timeout: "1 minute" }))
    const [price] = yield* prices.All()
    return price?.amount === 500 ? undefined : `5 euros have become ${price?.amount} cents`
  }).pipe(Effect.provide(TestCluster.layer({ services: [version()] })), Effect.provide(Logger.layer([]))),
}
