/** The workflows that 5209300 was running when `trips.json.gz` was taken. The id of an execution selects its code. */
import { Effect, Layer, Schedule, Schema, type Scope } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"

type Code = Effect.Effect<
  unknown,
  string,
  WorkflowEngine.WorkflowEngine | WorkflowEngine.WorkflowInstance | Scope.Scope
>

const strings = { success: Schema.String, error: Schema.String }
const options = { ...strings, payload: {}, idempotencyKey: () => "" }

export const Trip = Workflow.make("Trip", options)
export const CarefulTrip = Workflow.make("CarefulTrip", options).annotate(Workflow.SuspendOnFailure, true)
export const Visa = DurableDeferred.make("Visa", strings)

/** `Trip.execute` computes its id by a promise, which a simulation cannot wait for. */
export const execute = (executionId: string, discard = false) =>
  WorkflowEngine.WorkflowEngine.use(({ execute }) =>
    executionId === "suspended on a failure"
      ? execute(CarefulTrip, { executionId, payload: {}, discard })
      : execute(Trip, { executionId, payload: {}, discard })
  )

/** `onStart` hears of each activity that starts. One execution fails until the code `isMended`. */
export const trips = (isMended: boolean, onStart: (id: string, activity: string) => void) => {
  const code = (_: object, id: string) => {
    const step = (name: string, seconds = 0, failures = 0) =>
      Activity.make({
        name,
        ...strings,
        execute: Effect.gen(function* () {
          onStart(id, name)
          yield* Effect.sleep(seconds * 1000)
          return (yield* Activity.CurrentAttempt) <= failures ? yield* Effect.fail("busy") : name
        }),
      })
    const sleep = (seconds: number) => DurableClock.sleep({ name: "rest", duration: seconds * 1000 })
    const visa = DurableDeferred.await(Visa)
    const undoable = (name: string, seconds: number) =>
      Workflow.withCompensation(step(name), () => Effect.ignore(step(`cancel ${name}`, seconds)))
    const middles: Record<string, Code> = {
      "ready": Effect.void,
      "ended": Effect.void,
      "running": step("pay", 50),
      "in a short sleep": sleep(55),
      "after a short sleep": Effect.andThen(sleep(30), visa),
      "in a long sleep": sleep(120),
      "in a retry's delay": Activity.retry(step("pay", 0, 1), { schedule: Schedule.spaced("55 seconds") }),
      "after a retry's delay": Effect.andThen(
        Activity.retry(step("pay", 0, 1), { schedule: Schedule.spaced("30 seconds") }),
        visa,
      ),
      "after a race": Effect.andThen(Activity.raceAll("offers", [step("slow", 20), step("quick", 10)]), visa),
      "suspended on a deferred": visa,
      "suspended on a child": execute("child"),
      "child": visa,
      "suspended on a failure": isMended ? Effect.void : Effect.fail("a bug"),
      "compensating a failure": Effect.all([undoable("hotel", 50), undoable("car", 0), Effect.fail("no flight")]),
      "compensating an interruption": Effect.all([undoable("hotel", 50), undoable("car", 0), visa]),
    }
    return Effect.as(Effect.all([step("book"), middles[id] ?? Effect.die(id), step("leave")]), "done")
  }
  return Layer.merge(Trip.toLayer(code), CarefulTrip.toLayer(code))
}
