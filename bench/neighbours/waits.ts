/**
 * The waits of one caller and one live reader of a healthy actor, and the bound that they must keep.
 *
 * @module
 */
import { Effect, Stream } from "effect"
import { firstAttemptMs, slackMs } from "../../src/testing/builtin/neighbours/bound.ts"
import type { Toll } from "../../src/testing/builtin/neighbours/Neighbour.ts"
import { actors, errandOf, glance } from "../../src/testing/builtin/neighbours/program.ts"
import { type Wait, type Waits, waitsOf } from "../live/waits.ts"

const key = "healthy"

/** Calls the healthy actor, and follows it, while an effect runs. The actor has the neighbour's type and procedures. */
export const waitsDuring = Effect.fnUntraced(function* <E, R>(during: Effect.Effect<unknown, E, R>) {
  const { Look, Run } = (yield* actors.Flat.client)(key)
  const call = Run(errandOf("counted"))
  yield* call
  const before = (yield* Look(glance)).traces[0]?.times ?? 0
  const effects = Stream.map(actors.Flat.live(key).Look(glance), ({ traces }) => (traces[0]?.times ?? 0) - before)
  return yield* waitsOf({ call, effects }, during)
})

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
