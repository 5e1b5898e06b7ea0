/**
 * The waits of one caller and one live reader of a healthy actor, and the bound that they must keep.
 *
 * @module
 */
import { Effect, Exit, Fiber, Stream } from "effect"
import { firstAttemptMs, slackMs } from "../../src/testing/builtin/neighbours/bound.ts"
import type { Toll } from "../../src/testing/builtin/neighbours/Neighbour.ts"
import { actors, errandOf, glance } from "../../src/testing/builtin/neighbours/program.ts"
import { waitFor } from "../live/standing.ts"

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

const key = "healthy"

/** The pause between two calls. */
export const pauseMs = 10

/** How long the reader gets to catch up at the end. What it lacks then counts with the time until then. */
const catchUp = "30 seconds"

/** Calls the healthy actor, and follows it, while an effect runs. The actor has the neighbour's type and procedures. */
export const waitsDuring = Effect.fnUntraced(function* <E, R>(during: Effect.Effect<unknown, E, R>) {
  const { Run } = (yield* actors.Flat.client)(key)
  const call = Run(errandOf("counted"))
  const caller: Array<Wait> = []
  const answeredMs: Array<number> = []
  const shownMs: Array<number> = []
  yield* call
  const before = (yield* (yield* actors.Flat.client)(key).Look(glance)).traces[0]?.times ?? 0
  yield* Effect.forkScoped(Stream.runForEach(actors.Flat.live(key).Look(glance), ({ traces }) =>
    Effect.sync(() => {
      while (before + shownMs.length < (traces[0]?.times ?? 0)) shownMs.push(performance.now())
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
}, Effect.scoped)

/**
 * Whether no call has failed, and each wait was at most one run and the slack. A run that happens once excuses one stall, and one
 * for its brief first attempt. Other calls go on between the two.
 */
export const keepsBound = ({ caller, failed, reader }: Waits, { onceMs, runMs }: Toll): boolean => {
  const excusedMs = onceMs > 0 ? [onceMs, firstAttemptMs] : []
  const isWithin = (waits: ReadonlyArray<Wait>) => {
    const late = waits.filter(({ ms }) => ms > runMs + slackMs).toReversed()
    return late.every(({ ms }, at) => ms <= (excusedMs[at] ?? 0) + slackMs)
  }
  return failed === 0 && isWithin(caller) && isWithin(reader)
}
