/**
 * Choices of the runtime between features of Effect, measured against the alternatives. A new version of Effect may change
 * an answer.
 *
 * @module
 */
import { Effect, Fiber, Scheduler } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { measureEffect, type Measurement } from "../harness/measure.ts"
import { progress } from "../harness/Progress.ts"
import { byTake, byTakeAll, inTurns, ofMany, ofOne } from "./readers.ts"

const traced = Effect.fn("bench.traced")(function* (value: number) {
  return yield* Effect.succeed(value + 1)
})

const untraced = Effect.fnUntraced(function* (value: number) {
  return yield* Effect.succeed(value + 1)
})

const inMicrotask = (task: () => void): () => void => {
  let cancelled = false
  queueMicrotask(() => cancelled || task())
  return () => {
    cancelled = true
  }
}

/** A fiber inherits the scheduler of the fiber that forks it. */
const yieldingWith = (scheduler: Scheduler.Scheduler) =>
  Effect.forkChild(measureEffect(Effect.yieldNow)).pipe(
    Effect.flatMap(Fiber.join),
    Effect.provideService(Scheduler.Scheduler, scheduler),
  )

/** The choice of the runtime, and an alternative. */
interface Choice {
  readonly question: string
  readonly chosen: readonly [name: string, cost: Effect.Effect<Measurement>]
  readonly other: readonly [name: string, cost: Effect.Effect<Measurement>]
}

const choices: ReadonlyArray<Choice> = [
  {
    question: "calling a function that returns an effect",
    chosen: ["Effect.fnUntraced", measureEffect(untraced(1))],
    other: ["Effect.fn with a span", measureEffect(traced(1))],
  },
  {
    question: "reading one of 256 waiting messages",
    chosen: ["all, with a fiber per batch", ofMany(inTurns)],
    other: ["Queue.take", ofMany(byTake)],
  },
  {
    question: "reading a message that wakes its reader",
    chosen: ["all, with a fiber per batch", ofOne(inTurns)],
    other: ["Queue.takeAll, in one fiber", ofOne(byTakeAll)],
  },
  {
    question: "resuming a suspended fiber",
    chosen: ["setImmediate (Effect's default)", yieldingWith(new Scheduler.MixedScheduler())],
    other: ["a microtask", yieldingWith(new Scheduler.MixedScheduler("async", inMicrotask))],
  },
]

/** Measures each choice against its alternative. */
export const choicesSection: Effect.Effect<Section> = Effect.gen(function* () {
  yield* progress("choices")
  const rows = yield* Effect.forEach(choices, ({ chosen, other, question }) =>
    Effect.gen(function* () {
      const { medianNanos: cost } = yield* chosen[1]
      const { medianNanos: otherCost } = yield* other[1]
      return [question, chosen[0], cost, other[0], otherCost, otherCost / cost]
    }))
  return {
    title: "Choices",
    measured:
      "Real time of one operation, as the runtime does it and with the alternative. The table shows medians over the rounds.",
    table: {
      columns: [
        { title: "operation" },
        { title: "chosen" },
        { title: "chosen", unit: "ns", digits: 0 },
        { title: "alternative" },
        { title: "alternative", unit: "ns", digits: 0 },
        { title: "ratio", digits: 2 },
      ],
      rows,
    },
    notes: [
      "On Deno 2.9.6, a fiber keeps 450 more bytes each time it suspends, until it ends, because each of its AsyncResources " +
      "refers to the one before. That is why the runtime starts a new fiber per batch.",
      "Microtasks would wake fibers sooner. But no timer fires and no socket is read until all microtasks have run.",
    ],
  }
})
