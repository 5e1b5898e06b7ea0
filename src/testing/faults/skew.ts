/**
 * Clocks with a bounded skew: the faults that take them to the edges of the bound, and a measure of what roles have read.
 *
 * @module
 */
import { Number } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { Dice } from "./Dice.ts"
import { endOf, type Schedule, type Strike } from "./Schedule.ts"

/** How far a clock may be off, in whole milliseconds, so that no two differ by more than the skew. */
export const edgesOf = (skewMs: number): { readonly minimum: number; readonly maximum: number } => {
  const maximum = Math.ceil(skewMs / 2)
  return { minimum: maximum - skewMs, maximum }
}

/** A clock is left to the other faults, stays at one edge, or steps from edge to edge. */
const drawSteps = (dice: Dice, node: NodeId, skewMs: number, atMs: number, forMs: number): ReadonlyArray<Strike> => {
  const { maximum, minimum } = edgesOf(skewMs)
  const [edgeMs, acrossMs] = dice.isDrawn(1 / 2) ? [maximum, -skewMs] : [minimum, skewMs]
  const stay: Strike = { atMs, forMs, fault: { _tag: "Jump", node, ms: edgeMs } }
  const halfMs = dice.spread(20, 3000)
  const again = { times: Math.floor(forMs / (2 * halfMs)) - 1, everyMs: 2 * halfMs }
  const steps: Strike = { atMs, forMs: halfMs, again, fault: { _tag: "Jump", node, ms: acrossMs } }
  return dice.oneOf([], [stay], [stay], again.times > 0 ? [stay, steps] : [stay])
}

/** Adds this bound on the clocks to a schedule, and steps to the edges from this time on. */
export const withSkew = (
  dice: Dice,
  schedule: Schedule,
  nodes: ReadonlyArray<NodeId>,
  maxSkewMs: number,
  fromMs = 0,
): Schedule => {
  if (maxSkewMs === Infinity) return schedule
  const within = Number.clamp(edgesOf(maxSkewMs))
  const others = schedule.strikes.map(({ fault, ...time }) => (
    { ...time, fault: fault._tag === "Jump" && time.atMs >= fromMs ? { ...fault, ms: within(fault.ms) } : fault }
  ))
  const forMs = endOf(schedule) - fromMs
  const steps = forMs > 0 && maxSkewMs > 0
    ? nodes.flatMap((node) => drawSteps(dice, node, maxSkewMs, fromMs, forMs))
    : []
  return { ...schedule, maxSkewMs, strikes: [...others, ...steps].sort((one, other) => one.atMs - other.atMs) }
}

/** Measures the skew as `maxClockSkewMs` defines it. */
export class SkewMeter {
  /** The most by which a reading was below an earlier one. */
  skewMs = 0
  #latestMs = -Infinity

  read(nowMs: number): void {
    this.#latestMs = Math.max(this.#latestMs, nowMs)
    this.skewMs = Math.max(this.skewMs, this.#latestMs - nowMs)
  }
}
