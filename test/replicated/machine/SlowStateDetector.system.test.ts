import { expect, it } from "@effect/vitest"
import { HashMap, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import * as Table from "../../../src/model/Table.ts"
import * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import { Bench } from "../Bench.ts"

/** A node's advice on a service after 40 calls that change its state. */
const adviceOn = <State>(
  state: Schema.Codec<State, unknown>,
  initial: NoInfer<State>,
  change: (state: NoInfer<State>) => NoInfer<State>,
) => {
  const bench = new Bench(ReplicatedService.make("Shop", {
    rpcs: RpcGroup.make(Rpc.make("Change")),
    state,
    initial,
    handlers: {
      *Change(state) {
        return [change(state), undefined]
      },
    },
  }))
  const session = bench.open()
  for (let call = 0; call < 40; call++) bench.call(session, "Shop.Change")
  expect(bench.defects).toEqual([])
  return bench.advice
}

const entries = (count: number) => Array.from({ length: count }, (_, at) => [`k${at}`, at] as const)
const Prices = Schema.HashMap(Schema.String, Schema.Int)
const raise = (prices: typeof Prices.Type) => HashMap.modify(prices, "k1", (price) => price + 1)
const Shop = Schema.Struct({ prices: Schema.Record(Schema.String, Schema.Int), calls: Schema.Int })
const shopOf = (count: number) => ({ prices: Object.fromEntries(entries(count)), calls: 0 })

it("a node says once which state makes calls slow, and points to Table", () => {
  expect(adviceOn(Shop, shopOf(1000), (shop) => ({ ...shop, prices: { ...shop.prices, k1: 0 } }))).toEqual([
    "Shop: its calls go through all 1000 entries of state.prices, so they get slower as that grows; " +
    "keep the entries in a Table (docs/tables.md)",
  ])
})

it("so it does for a long array, and for a HashMap that the constructor of a class rebuilds", () => {
  const numbers = entries(10_000).map(([, at]) => at)
  expect(adviceOn(Schema.Array(Schema.Int), numbers, (all) => all.with(0, 1)))
    .toEqual([expect.stringContaining("all 10000 entries of state,")])
  class Store extends Schema.Class<Store>("Store")({ prices: Prices }) {}
  const store = new Store({ prices: HashMap.fromIterable(entries(1200)) })
  expect(adviceOn(Store, store, ({ prices }) => new Store({ prices: raise(prices) })))
    .toEqual([expect.stringContaining("all 1200 entries of state.prices,")])
})

it("it says nothing about a small record, one that calls leave alone, a plain HashMap or a table", () => {
  const Numbers = Table.schema(Schema.Int, { key: (number) => number })
  const numbers = Table.fromIterable(Numbers, entries(2000).map(([, at]) => at))
  expect([
    ...adviceOn(Shop, shopOf(100), (shop) => ({ ...shop, prices: { ...shop.prices, k1: 0 } })),
    ...adviceOn(Shop, shopOf(2000), (shop) => ({ ...shop, calls: shop.calls + 1 })),
    ...adviceOn(Prices, HashMap.fromIterable(entries(2000)), raise),
    ...adviceOn(Numbers, numbers, (all) => Table.set(all, Table.size(all))),
  ]).toEqual([])
})

it("an instance that refers to itself troubles neither the advice nor the search for tables", () => {
  class Ring extends Schema.Class<Ring>("Ring")({ turns: Schema.Int }) {
    readonly self: Ring = this
  }
  expect(adviceOn(Ring, new Ring({ turns: 0 }), ({ turns }) => new Ring({ turns: turns + 1 }))).toEqual([])
})
