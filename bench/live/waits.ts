/**
 * The waits of one caller, and of one live reader who follows its calls.
 *
 * @module
 */
import { Effect, Exit, Fiber, Stream } from "effect"
import { waitFor } from "./standing.ts"

/** A wait, by `performance.now`. */
export interface Wait {
  readonly fromMs: number
  readonly ms: number
}

/** What the two have seen. */
export interface Waits {
  readonly failed: number
  /** From each call to its answer or its failure. */
  readonly caller: ReadonlyArray<Wait>
  /** From the answer to each call until the reader has its effect. */
  readonly reader: ReadonlyArray<Wait>
}

/** The pause between two calls. */
export const pauseMs = 10

/** How long the reader gets to catch up at the end. What it lacks then counts with the time until then. */
const catchUp = "30 seconds"

/** A call, and a live query that counts how many such calls have taken effect. */
export interface Use<R> {
  readonly call: Effect.Effect<unknown, unknown, R>
  readonly effects: Stream.Stream<number, unknown, R>
}

/** Repeats the call, and follows it, while an effect runs. */
export const waitsOf = Effect.fnUntraced(
  function* <U, E, R>({ call, effects }: Use<U>, during: Effect.Effect<unknown, E, R>) {
    const caller: Array<Wait> = []
    const answeredMs: Array<number> = []
    const shownMs: Array<number> = []
    yield* Effect.forkScoped(Stream.runForEach(effects, (count) =>
      Effect.sync(() => {
        while (shownMs.length < count) shownMs.push(performance.now())
      })))
    const timed = Effect.gen(function* () {
      const fromMs = performance.now()
      const exit = yield* Effect.exit(call)
      caller.push({ fromMs, ms: performance.now() - fromMs })
      if (Exit.isSuccess(exit)) answeredMs.push(performance.now())
    })
    const running = yield* Effect.forkScoped(during)
    while (running.pollUnsafe() === undefined) yield* Effect.delay(timed, pauseMs)
    yield* Fiber.join(running)
    yield* Effect.timeoutOption(waitFor(Effect.sync(() => shownMs.length >= answeredMs.length)), catchUp)
    const endMs = performance.now()
    const reader = answeredMs.map((fromMs, at) => ({ fromMs, ms: Math.max(0, (shownMs[at] ?? endMs) - fromMs) }))
    return { failed: caller.length - answeredMs.length, caller, reader } satisfies Waits
  },
  Effect.scoped,
)
