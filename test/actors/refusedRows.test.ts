/** A row that a new version refuses fails only the calls that ask for it. */
import { expect, it } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { defectOf } from "./fixture.ts"

const Item = Schema.Struct({ id: Schema.Int, count: Schema.Int })
const Lax = Table.schema(Item, { key: "id" })
const Strict = Table.schema(Schema.Struct({ ...Item.fields, count: Schema.Natural }), { key: "id" })
const rpcs = RpcGroup.make(
  Rpc.make("Put", { payload: Item }),
  Rpc.make("List", { payload: Table.Paging, success: Table.Page(Item) }).annotate(ReadOnly, true),
)
const Shelf = Actor.make("Shelf", { key: Schema.String, rpcs })

const versionWith = (items: typeof Lax) => ({
  actor: Actor.implement(Shelf, {
    tables: { items },
    handlers: { Put: (item, shelf) => shelf.items.set(item), List: (paging, shelf) => shelf.items.page(paging) },
  }),
  service: ReplicatedService.make("Stock", {
    rpcs,
    state: items,
    initial: Table.empty(items),
    handlers: {
      Put: (table, item) => Effect.succeed([Table.set(table, item), undefined]),
      List: (table, paging) => Effect.succeed([table, Table.page(table, paging)]),
    },
  }),
})

for (const kind of ["actor", "service"] as const) {
  const [before, after] = [versionWith(Lax), versionWith(Strict)]
  it.effect(`a page ends before a refused row, and says that more follow: ${kind}`, () =>
    Effect.gen(function* () {
      const { List, Put } = kind === "actor" ? (yield* Shelf.client)("a") : yield* before.service.client
      for (const id of [1, 2, 3]) yield* Put({ id, count: 2 - id })
      yield* (yield* TestCluster).deploy([after[kind]])
      const { next, rows } = yield* List({ limit: 2 })
      expect(rows.map(({ id }) => id)).toEqual([1, 2])
      expect(yield* defectOf(List({ limit: 2, after: Option.getOrThrow(next) }))).toContain("cannot read a stored row")
    }).pipe(Effect.provide(TestCluster.layer({ services: [before[kind]] }))))
}
