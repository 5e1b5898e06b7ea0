/** Which services a node runs. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { KeyValueStore } from "effect/persistence"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "@synod/synod"
import * as Synod from "@synod/synod/effect"
import { founder, machines, simulate } from "./simulated.ts"

const setAndGet = Effect.gen(function* () {
  const store = yield* KeyValueStore.KeyValueStore
  yield* store.set("key", "value")
  return yield* store.get("key")
}).pipe(Effect.provide(Synod.KeyValueStore.layer))

describe("The services of Effect's stores", () => {
  it.effect("run on a plain node, and beside it on one whose program lists them", () =>
    simulate(Effect.gen(function* () {
      const { on, status } = yield* machines({
        a: founder("a"),
        b: founder("b", "abc", { services: Synod.services }),
        c: founder("c"),
      })
      expect(yield* on("a")(setAndGet)).toBe("value")
      expect((yield* status("a")).services).toEqual((yield* status("b")).services)
    })))

  it.effect("give way to a program's own service of the same name", () =>
    simulate(Effect.gen(function* () {
      const Own = ReplicatedService.make("EffectQueues", {
        rpcs: RpcGroup.make(Rpc.make("Greet", { success: Schema.String })),
        state: Schema.Null,
        initial: null,
        handlers: { Greet: () => Effect.succeed([null, "hello"]) },
      })
      const { on } = yield* machines({ a: founder("a", "a", { services: [Own] }) })
      expect(yield* (yield* on("a")(Own.client)).Greet()).toBe("hello")
    })))
})
