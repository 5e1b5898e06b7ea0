/**
 * When to suspect a silent member. Failure detectors differ only in this.
 *
 * A role has no clock, so it counts the ticks of a timer. A silence of `n` ticks has lasted more than `n - 1` and at
 * most `n` times the tick. If the process was held up and the timer was late, it has lasted longer.
 *
 * @module
 */
import { Schema } from "effect"

/** A rule for suspecting a member. `Memory` is what it remembers about each member. */
export interface Criterion<Memory> {
  readonly memory: Schema.Codec<Memory, unknown>
  /** The memory for a member that has not been heard yet. */
  readonly initial: Memory
  /** How many ticks a member may be silent before it is suspected. This need not be a whole number. */
  readonly limitTicks: (memory: Memory) => number
  /**
   * The new memory when a member is heard again. `silentTicks` stops counting once a member is suspected, since the
   * length of an outage says nothing about the pace of later heartbeats.
   */
  readonly heard: (memory: Memory, silentTicks: number, wasSuspected: boolean) => Memory
}

// ---------------------------------------------------------------------------------------------------------------------
// The criterion of a timeout, which may grow.

/**
 * Suspects a member that is silent for longer than the timeout. After each false suspicion of a member, its timeout
 * grows, like Δ in Chandra and Toueg's figure 10. So false suspicions end if the network's delays are bounded, however
 * long they are. Without growth, they end only if the timeout is longer than the network's delays.
 */
export const timeout = (timeoutTicks: number, growthTicks: number): Criterion<number> => ({
  memory: Schema.Finite,
  initial: timeoutTicks,
  limitTicks: (limit) => limit,
  heard: (limit, _, wasSuspected) => wasSuspected ? limit + growthTicks : limit,
})
