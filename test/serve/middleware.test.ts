/** Middleware on deployed nodes, in a simulated world. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { KeyValue } from "../../src/mod.ts"
import { TestCluster } from "../../src/testing/mod.ts"
import { Auth, Caller, definition as Till, Denied } from "../replicated/gate/till.ts"
import { simulate } from "../support/simulate.ts"

/** Looks the ticket up in the cluster. */
const byTicket = Layer.effect(
  Auth,
  Effect.map(KeyValue.client, ({ Get }) => (handler, { headers: { ticket = "none" } }) =>
    Effect.flatMap(
      Effect.orDie(Get({ key: ticket })),
      (entry) =>
        entry === null ? Effect.fail(new Denied({ why: ticket })) : Effect.provideService(handler, Caller, entry.value),
    )),
)

it.effect("Middleware asks the cluster, and a key outlives every node", () =>
  simulate(
    Effect.gen(function* () {
      const [cluster, { Put }, { Pay, PayBill }] = [yield* TestCluster, yield* KeyValue.client, yield* Till.client]
      const options = { headers: { ticket: "7" } }
      expect(yield* Effect.flip(Pay({ amount: 1 }, options))).toEqual(new Denied({ why: "7" }))
      yield* Put({ key: "7", value: "ann" })
      expect(yield* PayBill({ bill: "gas", amount: 5 }, options)).toBe(5)
      for (const node of cluster.nodes) {
        yield* cluster.crash(node)
        expect(yield* PayBill({ bill: "gas", amount: 5 }, options)).toBe(5)
        yield* cluster.restart(node)
        yield* Effect.sleep("2 seconds")
      }
      expect(yield* Pay({ amount: 1 }, options)).toBe("ann paid 1")
    }).pipe(Effect.provide(TestCluster.layer({ services: [Till.provide(byTicket)] }))),
    { seed: 1 },
  ))

it.effect("A node refuses a middleware whose Layer waits for the cluster", () => {
  const early = Layer.unwrap(Effect.as(Effect.flatMap(KeyValue.client, ({ Get }) => Get({ key: "k" })), byTicket))
  const start = Effect.exit(Layer.build(TestCluster.layer({ services: [Till.provide(early)] })))
  return Effect.map(simulate(start, { seed: 1 }), (exit) => expect(`${exit}`).toContain("waits for the cluster"))
})
