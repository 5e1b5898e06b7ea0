/**
 * A checkout that changes two other services, both or neither. Run it with `deno run examples/composing.ts`.
 *
 * @module
 */
import { Console, Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService } from "@synod/synod"
import { Simulation, TestCluster } from "@synod/synod/testing"

class OutOfStock extends Schema.TaggedError<OutOfStock>()("OutOfStock", {}) {}
class TooPoor extends Schema.TaggedError<TooPoor>()("TooPoor", {}) {}

const Inventory = ReplicatedService.make("Inventory", {
  rpcs: RpcGroup.make(
    Rpc.make("Take", { payload: { count: Schema.Natural }, error: OutOfStock }),
    Rpc.make("Left", { success: Schema.Natural }).annotate(ReadOnly, true),
  ),
  state: Schema.Natural,
  initial: 10,
  handlers: {
    Take: (left, { count }) => count > left ? new OutOfStock() : Effect.succeed([left - count, undefined]),
    Left: (left) => Effect.succeed([left, left]),
  },
})

const Account = ReplicatedService.make("Account", {
  rpcs: RpcGroup.make(Rpc.make("Charge", { payload: { euros: Schema.Natural }, error: TooPoor })),
  state: Schema.Natural,
  initial: 100,
  handlers: {
    Charge: (balance, { euros }) => euros > balance ? new TooPoor() : Effect.succeed([balance - euros, undefined]),
  },
})

const Shop = ReplicatedService.make("Shop", {
  rpcs: RpcGroup.make(
    Rpc.make("Checkout", {
      payload: { count: Schema.Natural },
      success: Schema.Natural,
      error: Schema.Union([OutOfStock, TooPoor]),
    }),
  ),
  state: Schema.Natural,
  initial: 0,
  uses: [Inventory, Account],
  handlers: {
    Checkout: Effect.fn(function* (orders, { count }) {
      yield* Inventory.local.Take({ count })
      yield* Account.local.Charge({ euros: 30 * count })
      return [orders + 1, orders + 1]
    }),
  },
})

const buy = Effect.fn(function* (count: number) {
  const [shop, inventory] = [yield* Shop.client, yield* Inventory.client]
  const outcome = yield* Effect.match(shop.Checkout({ count }), {
    onSuccess: (order) => `order ${order}`,
    onFailure: ({ _tag }) => _tag,
  })
  yield* Console.log(`${count} chairs: ${outcome}, and ${yield* inventory.Left()} are left`)
})

const cluster = TestCluster.layer({ services: [Shop, Inventory, Account] })
await Effect.runPromise(Simulation.run(Effect.provide(Effect.forEach([2, 5], buy), cluster), { seed: 1 }))
