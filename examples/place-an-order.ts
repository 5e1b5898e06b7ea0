/**
 * An order takes goods from a stock, money from an account and a place on a lorry: all three, or none. Each is on a
 * simulated machine of its own, and the bank's crashes in the middle. Run it with `deno run examples/place-an-order.ts`.
 *
 * @module
 */
import { Console, Effect, Fiber, Layer, Schema } from "effect"
import { AtomicCommit, Resource, TwoPhaseCommit } from "@synod/synod/protocols"
import { NodeId } from "@synod/synod/role"
import { Link } from "@synod/synod/serve"
import { Cluster, Simulation } from "@synod/synod/testing"

/** Stands for a database: it outlives the crash of its node. */
interface Store {
  free: number
  readonly held: Map<string, number>
}

const resourceOf = (store: Store) =>
  Resource.layer(Schema.Natural, {
    prepare: (transaction, amount) =>
      Effect.sync(() => {
        if (amount > store.free) return "no"
        store.free -= amount
        store.held.set(transaction, amount)
        return "yes"
      }),
    commit: (transaction) => Effect.sync(() => store.held.delete(transaction)),
    abort: (transaction) =>
      Effect.sync(() => {
        store.free += store.held.get(transaction) ?? 0
        store.held.delete(transaction)
      }),
    prepared: Effect.sync(() => [...store.held.keys()]),
  })

const [shop, bank] = [NodeId.NodeId.make("shop"), NodeId.NodeId.make("bank")]
const stores = new Map([
  [NodeId.NodeId.make("stock"), { unit: "chairs", free: 20, held: new Map<string, number>() }],
  [bank, { unit: "euros", free: 500, held: new Map<string, number>() }],
  [NodeId.NodeId.make("lorry"), { unit: "places", free: 4, held: new Map<string, number>() }],
])
const members = [shop, ...stores.keys()]

const node = (id: NodeId.NodeId) => {
  const store = stores.get(id)
  const resource = store === undefined ? Resource.layerEmpty : resourceOf(store)
  return TwoPhaseCommit.layer({ id, members, coordinator: shop }).pipe(Layer.provide(resource))
}

const order = Effect.fnUntraced(function* (name: string, chairs: number) {
  const { commit } = yield* AtomicCommit
  const outcome = yield* commit(name, { shop: null, stock: chairs, bank: 50 * chairs, lorry: 1 })
  yield* Console.log(`${name}, for ${chairs} chairs, is ${outcome}`)
})

const takeStock = Effect.suspend(() => {
  const lines = [...stores.values()].map(({ free, held, unit }) =>
    [`${free} ${unit}`, ...[...held].map(([transaction, amount]) => `(${amount} held for ${transaction})`)].join(" ")
  )
  return Console.log(`  free: ${lines.join(", ")}`)
}).pipe(Effect.delay("3 seconds"))

const program = Effect.gen(function* () {
  const links = { ...Link.perfect, delay: Link.constant(10) }
  const cluster = yield* Cluster.make({ nodes: members, layer: node, links })
  const atShop = cluster.on(shop)
  yield* Effect.andThen(Console.log("The shop opens"), takeStock)

  yield* Console.log("The account is too low")
  yield* Effect.andThen(atShop(order("order-1", 12)), takeStock)

  for (const [name, crashMs, when] of [["order-2", 5, "before it votes"], ["order-3", 25, "after its yes"]] as const) {
    const ordering = yield* Effect.forkChild(atShop(order(name, 4)))
    yield* Console.log(`The bank crashes ${when}`)
    yield* Effect.delay(cluster.crash(bank), crashMs)
    yield* Effect.andThen(Fiber.join(ordering), takeStock)
    yield* Console.log("The bank restarts")
    yield* Effect.andThen(cluster.restart(bank), takeStock)
  }
})

await Effect.runPromise(Simulation.run(program, { seed: 1 }))
