/** Uses workflows and a queue on the nodes of its argument, and prints what happened. */
import process from "node:process"
import { Console, Effect, Layer, Schedule, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import * as Synod from "@synod/synod/effect"

const strings = { success: Schema.String, error: Schema.String }
const Order = Workflow.make("Order", { ...strings, payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })
const Approval = DurableDeferred.make("Approval", strings)

const step = (name: string, failures = 0) =>
  Activity.make({
    name,
    ...strings,
    execute: Effect.gen(function* () {
      yield* Console.log(name)
      return (yield* Activity.CurrentAttempt) <= failures ? yield* Effect.fail("busy") : name
    }),
  })

const Orders = Order.toLayer(Effect.fnUntraced(function* ({ id }) {
  if (id === "parcel") return yield* Effect.andThen(DurableDeferred.await(Approval), step("ship"))
  yield* Workflow.withCompensation(step("reserve"), () => Effect.ignore(step("release")))
  if (id === "too dear") return yield* Effect.fail("declined")
  yield* Activity.retry(step("charge", 1), { schedule: Schedule.spaced(1) })
  yield* DurableClock.sleep({ name: "time to cancel", duration: 1, inMemoryThreshold: 0 })
  const token = yield* DurableDeferred.tokenFromPayload(Approval, { workflow: Order, payload: { id: "parcel" } })
  yield* DurableDeferred.succeed(Approval, { token, value: "yes" })
  return yield* Effect.as(Order.execute({ id: "parcel" }), "shipped")
}))

const program = Effect.gen(function* () {
  yield* Console.log(yield* Order.execute({ id: "cheap" }))
  yield* Console.log(yield* Effect.flip(Order.execute({ id: "too dear" })))
  const jobs = yield* PersistedQueue.make({ name: "mail", schema: Schema.String, retrySchedule: Schedule.spaced(1) })
  yield* jobs.offer("receipt")
  yield* Console.log(yield* Effect.flip(jobs.take((job) => Effect.fail(`${job} bounced`))))
  yield* jobs.take((job, { attempts }) => Console.log(`${job} sent in attempt ${attempts}`))
})

const urls = process.argv.slice(2).flatMap((nodes) => nodes.split(",")).map((node) => `ws://${node}`)
const Shop = Layer.merge(Orders, PersistedQueue.layer).pipe(
  Layer.provideMerge([Synod.WorkflowEngine.layer(), Synod.PersistedQueueStore.layer()]),
  Layer.provide(Synod.Group.layerClient({ urls })),
)
await Effect.runPromise(Effect.provide(program, Shop))
