/**
 * The workflow that runs while its runners are killed: an activity, a timer, and another activity.
 *
 * @module
 */
import { Clock, Effect, Random, Schema } from "effect"
import { Activity, DurableClock, Workflow } from "effect/workflow"

export const TimedWorkflow = Workflow.make("TimedWorkflow", {
  payload: { number: Schema.Int, timerMs: Schema.Int, isDurable: Schema.Boolean },
  /** `lateMs` is the time between the activities, less the timer. Each run that reaches the end draws another `stamp`. */
  success: Schema.Struct({ lateMs: Schema.Finite, stamp: Schema.Finite }),
  idempotencyKey: ({ number }) => `${number}`,
})

const readClock = (name: string) => Activity.make({ name, success: Schema.Finite, execute: Clock.currentTimeMillis })
const [before, after] = [readClock("before"), readClock("after")]

export const timedWorkflowLayer = TimedWorkflow.toLayer(Effect.fnUntraced(function* ({ isDurable, timerMs }) {
  const sinceMs = yield* before
  yield* DurableClock.sleep({ name: "timer", duration: timerMs, inMemoryThreshold: isDurable ? 0 : undefined })
  return { lateMs: (yield* after) - sinceMs - timerMs, stamp: yield* Random.next }
}))
