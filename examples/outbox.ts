/**
 * An outbox: a singleton ships each order at least once, although the carrier fails. Run it with
 * `deno run examples/outbox.ts`.
 *
 * @module
 */
import { Console, Effect, References, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService } from "@synod/synod"
import type { Singleton } from "@synod/synod/cli"
import { Simulation, TestCluster } from "@synod/synod/testing"

const Order = Schema.Struct({ id: Schema.Int, item: Schema.String })
type Order = typeof Order.Type

const Orders = ReplicatedService.make("Orders", {
  rpcs: RpcGroup.make(
    Rpc.make("Place", { payload: { item: Schema.String } }),
    Rpc.make("Shipped", { payload: { id: Schema.Int } }),
    Rpc.make("Unshipped", { success: Schema.Struct({ orders: Schema.Array(Order), next: Schema.Int }) })
      .annotate(ReadOnly, true),
  ),
  state: Schema.Array(Order),
  initial: [],
  changes: Order,
  handlers: {
    *Place(orders, { item }, { index }) {
      const order = { id: index, item }
      return [[...orders, order], undefined, [order]]
    },
    *Shipped(orders, { id }) {
      return [orders.filter((order) => order.id !== id), undefined]
    },
    *Unshipped(orders, _, { index }) {
      return [orders, { orders, next: index }]
    },
  },
})

const known = new Set<number>()

/** The carrier knows orders by their ids. Its first answer about the desk is lost. */
const ship = Effect.fn(function* ({ id, item }: Order, token: number) {
  if (known.has(id)) {
    return yield* Console.log(`With token ${token}, the carrier ignores the ${item}: it has it already`)
  }
  known.add(id)
  yield* Console.log(`With token ${token}, the carrier takes the ${item}`)
  if (item === "desk") return yield* Effect.fail(new Error("the carrier's answer was lost"))
})

const outbox: Singleton = Effect.fn(function* ({ token }) {
  const { Shipped, Unshipped } = yield* Orders.client
  const { next, orders } = yield* Unshipped()
  const later = Stream.flatMap(Orders.watch({ from: next }), ({ changes }) => Stream.fromIterable(changes))
  yield* Stream.runForEach(
    Stream.concat(Stream.fromIterable(orders), later),
    (order) => Effect.andThen(ship(order, token), Shipped({ id: order.id })),
  )
})

const visit = Effect.gen(function* () {
  const { Place, Unshipped } = yield* Orders.client
  for (const item of ["chair", "desk", "lamp"]) yield* Place({ item })
  yield* Effect.sleep("5 seconds")
  yield* Console.log(`${(yield* Unshipped()).orders.length} orders are left`)
})

const cluster = TestCluster.layer({ services: [Orders], singletons: { outbox } })
const quietly = Effect.provideService(References.CurrentLoggers, new Set())

await Effect.runPromise(Simulation.run(quietly(Effect.provide(visit, cluster)), { seed: 1 }))
