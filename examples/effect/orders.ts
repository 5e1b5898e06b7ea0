/** Handles an order. Kill this program at any step and run it again: it goes on from that step. */
import process from "node:process"
import { Config, Console, Effect, Layer, Schema } from "effect"
import { Activity, DurableClock, Workflow } from "effect/workflow"
import * as Synod from "@synod/synod/effect"

/** Stands for a call to another system. */
const step = (name: string) => Activity.make({ name, execute: Effect.andThen(Console.log(name), Effect.sleep(500)) })

const Order = Workflow.make("Order", {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id,
})

const Orders = Order.toLayer(Effect.fnUntraced(function* ({ id }) {
  yield* step("reserve the goods")
  yield* step("charge the card")
  yield* Console.log("time to cancel")
  yield* DurableClock.sleep({ name: "time to cancel", duration: "2 seconds" })
  yield* step("ship the parcel")
  return `order ${id} is on its way`
}))

const nodes = Effect.runSync(
  Config.withDefault(Config.String("SYNOD_NODES"), "localhost:7201,localhost:7202,localhost:7203"),
)
const urls = nodes.split(",").map((node) => `ws://${node}`)

const Shop = Orders.pipe(
  // A short lease, so that you need not wait 35 seconds after each kill.
  Layer.provideMerge(Synod.WorkflowEngine.layer({ lease: "2 seconds" })),
  Layer.provide(Synod.Group.layerClient({ urls })),
)

const [id = "1"] = process.argv.slice(2)
await Effect.runPromise(Effect.provide(Effect.flatMap(Order.execute({ id }), Console.log), Shop))
