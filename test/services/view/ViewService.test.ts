import { expect, it } from "@effect/vitest"
import { Effect, Layer, type Scope, Stream } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { Network } from "../../../src/network/mod.ts"
import { ReplicatedLog } from "../../../src/protocols/mod.ts"
import * as PrimaryBackup from "../../../src/protocols/primary-backup/mod.ts"
import { Replica, ReplicatedClient } from "../../../src/replicated/mod.ts"
import { ViewService } from "../../../src/services/view/mod.ts"
import { makeDisk, Storage } from "../../../src/storage/mod.ts"
import { live } from "../../support/seeds.ts"

const id = NodeId.make("views")
const { format } = PrimaryBackup.View

/** A client of a new view service. */
const start = Effect.suspend(() =>
  Layer.unwrap(Effect.map(Replica, (views) => ReplicatedClient.layerMemory({ views }))).pipe(
    Layer.provide(Replica.layer({ id, services: [ViewService] })),
    Layer.provide(ReplicatedLog.layerMemory(id)),
    Layer.build,
  )
)

/** A ping of a server that is in step in `view`. Only `a` serves. */
const ping = (node: string, view: number, { disk = 1, group = "g", missedPings = 2 } = {}) =>
  Effect.flatMap(ViewService.client, ({ Ping }) => {
    const server = { node: NodeId.make(node), disk }
    const ping = PrimaryBackup.Ping({ server, view, viewstamp: { view, slot: Slot.make(0) }, serves: node === "a" })
    return Effect.map(Ping({ group, ping, backups: 1, missedPings }), format)
  })

const second = "view 2: primary a, backup b"
const thrice = Effect.replicateEffect(3)

/** A test that begins with the second view decided. */
const test = (name: string, body: () => Effect.fn.Return<void, unknown, ReplicatedClient | Scope.Scope>) => {
  const program = Effect.andThen(Effect.all([ping("a", 0), ping("b", 0), ping("a", 1)]), Effect.gen(body))
  it.effect(`ViewService: ${name}`, () => live(Effect.flatMap(start, (client) => Effect.provide(program, client)), 1))
}

test("a primary that has missed N pings is taken for dead, and no sooner", function* () {
  expect(yield* thrice(ping("b", 2))).toEqual([second, second, "view 3: primary b"])
})

test("nobody is taken for dead after a time in which no ping arrived", function* () {
  yield* Effect.sleep("10 seconds")
  expect([yield* ping("b", 2), yield* ping("a", 2)]).toEqual([second, second])
})

test("a dead backup is dropped, and a dead idle server is not recruited", function* () {
  yield* Effect.all([ping("c", 2), ping("b", 2)])
  expect(yield* thrice(ping("a", 2))).toEqual([second, second, "view 3: primary a"])
})

test("no idle server is promoted, nor a backup that still copies, nor one on a new disk", function* () {
  for (const one of [ping("c", 2), ping("b", 1), ping("b", 2, { disk: 2 })]) {
    expect(yield* thrice(one)).toEqual([second, second, second])
  }
})

test("groups have their own views, and a watch delivers each new one", function* () {
  yield* thrice(ping("b", 0, { group: "other" }))
  yield* thrice(ping("b", 2))
  const seen = yield* Stream.runCollect(Stream.take(ViewService.watch({ from: 1 }), 4))
  expect(seen.flatMap(({ changes }) => changes.map(({ group, view }) => `${group} ${format(view)}`)))
    .toEqual(["g view 1: primary a", `g ${second}`, "other view 1: primary b", "g view 3: primary b"])
})

test("refuses a server of another view service, an empty name, and too many missed pings", function* () {
  const refusal = (changed: Parameters<typeof ping>[2]) => Effect.map(Effect.flip(ping("a", 2, changed)), String)
  expect(yield* refusal({ group: "h" })).toContain('has not decided view 2 of the group "h"')
  expect(yield* refusal({ group: "" })).toContain("must be 1 to 1024, not 0")
  expect(yield* refusal({ missedPings: 101 })).toContain("missedPings must be 1 to 100, not 101")
})

test("groups are partitioned over two services, in the same way in every release", function* () {
  const services = [yield* start, yield* start] as const
  const groups = ["orders", "users", "carts", "stock", "mail", "bills"]
  for (const group of groups) {
    const server = PrimaryBackup.layer({ id, members: [id] }).pipe(
      Layer.provide([ViewService.layer(group), Network.layerMemory(), Storage.layerMemory()]),
      Layer.provide(Layer.succeedContext(ViewService.partitionOf(group, services))),
    )
    yield* Effect.provide(Effect.flatMap(ReplicatedLog, (log) => log.propose(group)), server)
  }
  const known = Effect.flatMap(
    ViewService.client,
    ({ Get }) => Effect.filter(groups, (group) => Effect.map(Get({ group }), ({ number }) => number > 0)),
  )
  expect(yield* Effect.forEach(services, (client) => Effect.provide(known, client))).toEqual([[
    "orders",
    "carts",
    "stock",
    "mail",
    "bills",
  ], ["users"]])
})

test("another service does not found a group again for a server on an empty disk", function* () {
  const members = [NodeId.make("a"), NodeId.make("b")] as const
  const [network, disk] = [yield* Layer.build(Network.layerMemory()), makeDisk()]
  const server = (id: NodeId, storage: Layer.Layer<Storage>) =>
    Layer.provide(PrimaryBackup.layer({ id, members }), [
      ViewService.layer("orders"),
      storage,
      Layer.succeedContext(network),
    ])
  const viewAfterRun = (headStartMs: number) =>
    Effect.scoped(Effect.gen(function* () {
      yield* Layer.build(server(members[0], Storage.layerMemory()))
      yield* Effect.sleep(headStartMs)
      yield* Layer.build(server(members[1], Storage.layerMemory(disk)))
      yield* Effect.sleep("2 seconds")
      return format(yield* (yield* ViewService.client).Get({ group: "orders" }))
    }))
  // The first server to ping becomes the primary. Before that, it waits up to half a second for the others.
  expect(yield* viewAfterRun(1000)).toBe(second)
  expect(yield* Effect.provide(viewAfterRun(200), yield* start)).toBe("no view yet")
})
