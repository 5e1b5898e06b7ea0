/** Live queries across new versions of their service, and under other protocols. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Live, Migration, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { Pbft } from "@synod/synod/protocols"
import { TestCluster } from "@synod/synod/testing"
import { mencius } from "@synod/synod/variants"
import { collect } from "./Board.ts"

const Item = Schema.Struct({ id: Schema.Int, price: Schema.Int })

const shop = (band: (item: typeof Item.Type) => number, migrations: ReadonlyArray<Migration.Migration> = []) => {
  const Items = Table.schema(Item, { key: ({ id }) => id, indexes: { band } })
  return ReplicatedService.make("Shop", {
    rpcs: RpcGroup.make(
      Rpc.make("Set", { payload: { items: Schema.Array(Item) } }),
      Rpc.make("Cheap", { success: Schema.Int }).annotate(ReadOnly, true),
      Rpc.make("Last", { success: Schema.Array(Item) }).annotate(ReadOnly, true),
    ),
    state: Items,
    initial: Table.empty(Items),
    migrations,
    handlers: {
      Set: (all, { items }) => Effect.succeed([Table.setMany(all, items), undefined]),
      Cheap: (all) => Effect.succeed([all, Table.count(all, { index: "band", equals: 0 })]),
      Last: (all) => Effect.succeed([all, Table.page(all, { reverse: true, limit: 1 }).rows]),
    },
  })
}

const Shop = shop(({ price }) => Math.floor(price / 10))
const Price = Schema.Struct({ price: Schema.Int })
const double = Migration.rows("double", {
  table: "state",
  from: Price,
  to: Price,
  convert: ({ price }) => ({ price: 2 * price }),
})

const start = Effect.gen(function* () {
  const { Set } = yield* Shop.client
  yield* Set({ items: Array.from({ length: 1000 }, (_, id) => ({ id, price: id })) })
  const [cheap, last] = [yield* collect(Shop.live.Cheap()), yield* collect(Shop.live.Last())]
  const set = (id: number, price: number) => Effect.andThen(Set({ items: [{ id, price }] }), Live.caughtUp)
  yield* Effect.sleep(100)
  return { cheap, last, set }
})

it.effect("a query follows an index that is rebuilt under its old name, and then a migration", () =>
  Effect.gen(function* () {
    const [{ cheap, last, set }, { deploy, nodes }] = [yield* start, yield* TestCluster]
    const wider = ({ price }: typeof Item.Type) => Math.floor(price / 100)
    for (const node of nodes) yield* deploy([shop(wider)], [node])
    yield* set(500, 50)
    expect(cheap.at(-1)).toBe(101)
    for (const node of nodes) yield* deploy([shop(wider, [double])], [node])
    yield* Effect.sleep("5 seconds")
    expect([cheap.at(-1), last.flat().map(({ price }) => price)]).toEqual([50, [999, 1998]])
    yield* set(0, 100)
    expect(cheap.at(-1)).toBe(49)
  }).pipe(Effect.provide(TestCluster.layer({ services: [Shop] }))))

it.effect.each([{ protocol: "multi-paxos" }, { protocol: "mencius" }, { protocol: "pbft" }])(
  "under $protocol, a query never goes back while its nodes restart, and shows the client's own write",
  ({ protocol }) =>
    Effect.gen(function* () {
      const [{ last, set }, { crash, nodes, restart }] = [yield* start, yield* TestCluster]
      for (const [at, node] of nodes.entries()) {
        yield* crash(node)
        yield* set(999, 1000 + at)
        expect(last.at(-1)).toEqual([{ id: 999, price: 1000 + at }])
        yield* Effect.andThen(restart(node), Effect.sleep("1 second"))
      }
      expect(last.flat().map(({ price }) => price)).toEqual([999, ...nodes.map((_, at) => 1000 + at)])
    }).pipe(Effect.provide(TestCluster.layer({ services: [Shop], protocols: [mencius, Pbft.pbft], protocol }))),
)
