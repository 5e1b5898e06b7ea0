/** Messages that never end, at a node with little room. */
import { expect } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly, ReplicatedClient, Table } from "@synod/synod"
import { replicaOn, world } from "../replicated/fixture.ts"

const Echo = Actor.make("Echo", {
  key: Schema.Boolean,
  rpcs: RpcGroup.make(Rpc.make("Shout"), Rpc.make("Heard", { success: Schema.Int }).annotate(ReadOnly, true)),
})

const echo = Actor.implement(Echo, {
  tables: { heard: Table.schema(Schema.Struct({ id: Schema.Int, text: Schema.String }), { key: ({ id }) => id }) },
  handlers: {
    *Shout(_, self) {
      yield* self.heard.set({ id: yield* self.heard.count(), text: "a".repeat(1000) })
      yield* Echo.send(!self.key).Shout()
    },
    Heard: (_, self) => self.heard.count(),
  },
})

world("two actors that keep all their answers stop when the node is full", (log) =>
  Effect.gen(function* () {
    const a = yield* replicaOn(log, { services: [echo], mostBytes: 100_000 })
    const at = yield* Effect.provide(Echo.client, yield* Layer.build(ReplicatedClient.layerMemory({ a })))
    yield* at(true).Shout()
    const heard = Effect.delay(at(true).Heard(), "30 seconds")
    const [first, second] = [yield* heard, yield* heard]
    expect(first).toBeGreaterThan(40)
    expect(second).toBe(first)
  }))
