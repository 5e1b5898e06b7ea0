/**
 * The processor time that the handlers and queries of a day take. It brings a node's slices, stops and holds under the
 * checks of every day.
 *
 * @module
 */
import type { Effect } from "effect"
import { defaultTimeLimitMs } from "../../replicated/machine/service/annotations.ts"
import { compile } from "../../replicated/machine/service/Procedure.ts"
import { minCheckLimitMs } from "../../replicated/replica/turns/PayloadChecks.ts"
import type { Services } from "../../serve/services.ts"
import type { Dice } from "../faults/Dice.ts"
import type { RunCost } from "../simulation/Processor.ts"
import { oneOf } from "./chance.ts"

/** Draws the likelihood that a run is slow while faults strike. */
export const drawSlowRuns: Effect.Effect<number> = oneOf(0, 0, 0.01, 0.05)

/** An ordinary run takes so many microseconds, and a slow one so many milliseconds. The slowest outlast an election timeout. */
const quickMicros = { min: 10, max: 300 }
const slowMs = { min: 20, max: 1200 }

/** A run that was stopped is usually as slow at its next attempt. */
const stayingSlow = 1 / 2

/** The costs of one day. */
export class RunCosts {
  readonly #dice: Dice
  #slowRuns: number

  constructor(dice: Dice, slowRuns: number) {
    this.#dice = dice
    this.#slowRuns = slowRuns
  }

  /** From now on, no run is slow. */
  calmDown(): void {
    this.#slowRuns = 0
  }

  /** The costs on a node with these services. They never add up to a time limit, so no handler or check fails because of them. */
  on(services: Services): RunCost {
    const limitsMs = services.flatMap((one) => Array.from(compile(one).procedures.values(), (it) => it.timeLimitMs))
    const maxAheadMs = Math.min(defaultTimeLimitMs, ...limitsMs) / 2
    const dice = this.#dice
    let lastSlowMs: number | undefined
    const drawSlowMs = () => {
      if (this.#slowRuns === 0) return undefined
      if (lastSlowMs !== undefined && dice.isDrawn(stayingSlow)) return lastSlowMs
      return dice.isDrawn(this.#slowRuns) ? dice.spread(slowMs.min, slowMs.max) : undefined
    }
    return (aheadMs, limitMs = Infinity, leftMs = Infinity) => {
      lastSlowMs = drawSlowMs()
      const ms = lastSlowMs ?? dice.spread(quickMicros.min, quickMicros.max) / 1000
      const failsCheck = limitMs >= minCheckLimitMs && ms >= leftMs
      return Math.max(0, Math.min(failsCheck ? leftMs / 2 : ms, maxAheadMs - aheadMs))
    }
  }
}
