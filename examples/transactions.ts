/**
 * Transfers between accounts in two clusters, one of which crashes. Run it with `deno run examples/transactions.ts`.
 *
 * @module
 */
import { ReadOnly, ReplicatedService, Table, Transaction } from "@synod/synod"
import { Simulation, TestCluster } from "@synod/synod/testing"
import { Console, Effect, Option, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

class Overdrawn extends Schema.TaggedError<Overdrawn>()("Overdrawn", {}) {}

const account = Schema.String
const payment = { account, amount: Schema.Natural }
const Accounts = Table.schema(Schema.Struct({ account, balance: Schema.Natural }), { key: "account" })

const balanceOf = (accounts: typeof Accounts.Type, account: string) =>
  Option.getOrUndefined(Table.get(accounts, account))?.balance ?? 0

/** An ordinary service. It knows nothing of transactions. */
const Bank = ReplicatedService.make("Bank", {
  rpcs: RpcGroup.make(
    Rpc.make("Deposit", { payload: payment }),
    Rpc.make("Withdraw", { payload: payment, error: Overdrawn }),
    Rpc.make("Balance", { payload: { account }, success: Schema.Natural }).annotate(ReadOnly, true),
  ),
  state: Accounts,
  initial: Table.empty(Accounts),
  handlers: {
    *Deposit(accounts, { account, amount }) {
      return [Table.set(accounts, { account, balance: balanceOf(accounts, account) + amount }), undefined]
    },
    *Withdraw(accounts, { account, amount }) {
      const balance = balanceOf(accounts, account) - amount
      if (balance < 0) return yield* new Overdrawn()
      return [Table.set(accounts, { account, balance }), undefined]
    },
    *Balance(accounts, { account }) {
      return [accounts, balanceOf(accounts, account)]
    },
  },
})

type Branch = Effect.Success<typeof Bank.client>

const transfer = (paris: Branch, tokyo: Branch, amount: number) =>
  Transaction.run(Effect.gen(function* () {
    yield* tokyo.Deposit({ account: "bob", amount })
    yield* paris.Withdraw({ account: "ada", amount })
  }))

const clusters = TestCluster.layer({ services: [Bank], others: { tokyo: { services: [Bank], protocol: "raft" } } })

const day = Effect.gen(function* () {
  const { crash, nodes, other, restart } = yield* TestCluster
  const paris = yield* Bank.client
  const tokyo = yield* Effect.provide(Bank.client, other("tokyo"))
  const report = Effect.fnUntraced(function* (news: string) {
    const both = Effect.all([paris.Balance({ account: "ada" }), tokyo.Balance({ account: "bob" })])
    const [ada, bob] = yield* Transaction.run(both)
    yield* Console.log(`${news}: Ada has ${ada} in Paris, and Bob ${bob} in Tokyo`)
  })

  yield* paris.Deposit({ account: "ada", amount: 100 })
  yield* transfer(paris, tokyo, 30)
  yield* report("30 sent")

  // The deposit succeeds, and is rolled back.
  const refusal = yield* Effect.flip(transfer(paris, tokyo, 500))
  yield* report(`500 refused as ${refusal._tag}`)

  // All of Paris crashes between its answer and the commit, and learns the outcome after its restart.
  yield* Transaction.run(Effect.andThen(transfer(paris, tokyo, 20), Effect.forEach(nodes, crash)))
  yield* Console.log("20 sent, although Paris has crashed")
  yield* Effect.forEach(nodes, restart)
  yield* report("Paris is back")
})

const quietly = Effect.provideService(Effect.provide(day, clusters), References.MinimumLogLevel, "Error")
await Effect.runPromise(Simulation.run(quietly, { seed: 1 }))
