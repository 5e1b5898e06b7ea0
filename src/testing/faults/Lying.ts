/**
 * Draws the liars of a run, and their lies. Liars work together: in each episode, all of them tell the same kinds of lies.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { twinOf } from "../../model/twin.ts"
import type { Dice } from "./Dice.ts"
import { classOf, type FaultClass, type Lie } from "./Fault.ts"
import type { Schedule, Strike } from "./Schedule.ts"

/** What the lies of a run depend on. */
export interface Options {
  readonly nodes: ReadonlyArray<NodeId>
  /** Every strike begins within this time. A strike that ends also ends within it. */
  readonly durationMs: number
  /** The classes of faults that the subject tolerates. */
  readonly bears: ReadonlyArray<FaultClass>
  /** Whether faulty nodes may have faults that never end. Default: true. */
  readonly canLoseForEver?: boolean
  /**
   * How many nodes lie, in every way, whatever the subject tolerates. Default: up to as many as may be faulty, and only in
   * the ways that it tolerates.
   */
  readonly liars?: number
  /** The lies that the nodes can tell. Default: `amongPeers`. */
  readonly lies?: ReadonlyArray<Lie["_tag"]>
}

/** The lies that nodes of any protocol can tell each other. */
export const amongPeers: ReadonlyArray<Lie["_tag"]> = ["Twin", "Equivocate", "Misreport", "Resend", "SkipWrites"]

const [shortestEpisodeMs, longestEpisodeMs] = [1000, 15_000]

/** Draws a kind of lie. Returns it for any liar. */
const drawLie = (
  dice: Dice,
  tag: Lie["_tag"],
  liars: ReadonlyArray<NodeId>,
  correct: ReadonlyArray<NodeId>,
): (node: NodeId) => Lie => {
  if (tag === "Twin") {
    const side = dice.shuffled(correct).slice(0, 1 + dice.below(correct.length - 1))
    const isSeenByAll = dice.isDrawn(1 / 4)
    return (node) => {
      const twins = liars.filter((other) => other !== node).map(twinOf)
      return { _tag: tag, node, seenBy: isSeenByAll ? "all" : [...side, ...twins] }
    }
  }
  // A node that lies all the time is soon ignored. One that repeats too much only floods the network.
  const likelihood = tag === "Resend" ? dice.oneOf(0.05, 0.2) : dice.oneOf(0.02, 0.1, 0.3, 1)
  return (node) => ({ _tag: tag, node, likelihood })
}

/** Faulty nodes that do not lie may be down instead, so not all of them lie on every run. */
const drawLiars = (dice: Dice, { faulty }: Schedule, { liars, nodes }: Options): ReadonlyArray<NodeId> =>
  liars === undefined
    ? faulty.slice(0, dice.isDrawn(7 / 8) ? faulty.length : dice.below(faulty.length))
    : [...new Set([...faulty, ...dice.shuffled(nodes)])].slice(0, liars)

/** The schedule with liars and their lies. It draws nothing if the subject tolerates no lies, and none are asked for. */
export const add = (dice: Dice, schedule: Schedule, options: Options): Schedule => {
  const { bears, canLoseForEver = true, durationMs, lies = amongPeers, nodes } = options
  const tags = lies.filter((tag) => options.liars !== undefined || bears.includes(classOf(tag)))
  const liars = tags.length === 0 || options.liars === 0 ? [] : drawLiars(dice, schedule, options)
  if (liars.length === 0) return schedule
  const correct = nodes.filter((node) => !liars.includes(node))
  const strikes: Array<Strike> = []
  for (let atMs = 0; atMs < durationMs;) {
    const forMs = Math.min(dice.spread(shortestEpisodeMs, longestEpisodeMs), durationMs - atMs)
    // The last lies go on while the others must make progress.
    const time = atMs + forMs === durationMs && canLoseForEver ? { atMs } : { atMs, forMs }
    for (const tag of dice.shuffled(tags).slice(0, 1 + dice.below(3))) {
      strikes.push(...liars.map(drawLie(dice, tag, liars, correct)).map((fault) => ({ ...time, fault })))
    }
    atMs += forMs
  }
  return {
    faulty: [...new Set([...schedule.faulty, ...liars])],
    liars,
    strikes: [...schedule.strikes, ...strikes].sort((one, other) => one.atMs - other.atMs),
  }
}
