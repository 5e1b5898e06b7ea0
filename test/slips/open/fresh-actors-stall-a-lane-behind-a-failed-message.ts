import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"

const Till = Actor.make("Till", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Send", { payload: { amounts: Schema.Array(Schema.Int) } }),
    Rpc.make("Add", { payload: { amount: Schema.Int }, success: Schema.Int, error: Schema.String }),
  ),
})
const Tills = Actor.implement(Till, {
  state: Schema.Int,
  initial: 0,
  handlers: {
    Send: ({ amounts }) => Effect.forEach(amounts, (amount) => Till.send("b").Add({ amount }), { discard: true }),
    Add: ({ amount }, self) => amount < 0 ? Effect.fail("negative") : self.update((sum) => sum + amount),
  },
})

export const slip: Slip = {
  mistake: "A message that fails leaves its lane without making the next one due.",
  hint: { service: "actors", program: "test/actors/days.ts" },
  edits: [{
    file: "src/actors/delivery.ts",
    from: "Outbox.park(next.system.outbox,",
    to: "Outbox.park(Table.remove(handled.system.outbox, Outbox.keyOf(entry)),",
  }],
  witness: Effect.gen(function* () {
    const till = yield* Till.client
    yield* till("a").Send({ amounts: [-1, 5] })
    yield* Effect.sleep("1 minute")
    return (yield* till("b").Add({ amount: 0 })) === 5 ? undefined : "a message has not arrived after a minute"
  }).pipe(Effect.provide(TestCluster.layer({ services: [Tills] }))),
}
