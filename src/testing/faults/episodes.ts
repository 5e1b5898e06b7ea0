/**
 * Draws an episode of aimed faults: one keeps deposing leaders, and a few others disturb the elections that follow.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import type { Dice } from "./Dice.ts"
import type * as Draw from "./Draw.ts"
import { type Aim, classOf, type Fault } from "./Fault.ts"

/** Long enough for the other nodes to begin an election, at usual timeouts. Mostly they finish it too. */
const longMs = (dice: Dice): number => dice.spread(600, 4000)

/** Short enough for a node to come back in the middle of the same exchange. */
const shortMs = (dice: Dice): number => dice.spread(1, 30)

const atLeader = (dice: Dice): Aim =>
  dice.oneOf<Aim>(
    { cue: "decides as a leader", likelihood: 1, lastsMs: longMs(dice) },
    { cue: "decides as a leader", likelihood: 0.4, lastsMs: longMs(dice) },
    { cue: "sends as a leader", likelihood: dice.oneOf(0.02, 0.1), lastsMs: longMs(dice) },
  )

const atElected = (dice: Dice): Aim => ({ cue: "is elected", likelihood: 0.5, lastsMs: longMs(dice) })

/** Any node that takes a step in an election, a recovery or another rare exchange. */
const atRareStep = (dice: Dice, lastsMs: number): Aim => ({
  cue: dice.oneOf("sends a new kind of message", "sends a new kind of message", "changes its mode"),
  selection: dice.below(1000),
  likelihood: dice.oneOf(0.3, 0.7),
  lastsMs,
})

/** Draws the faults of an episode, whether or not the subject tolerates them. */
const episode = (dice: Dice, nodes: ReadonlyArray<NodeId>, faulty: ReadonlyArray<NodeId>): ReadonlyArray<Fault> => {
  const crash = (aim: Aim): Fault => ({ _tag: "CrashOnCue", ...aim, among: nodes, disk: "kept" })
  const partition = (aim: Aim): Fault => ({ _tag: "PartitionOnCue", ...aim })
  const pause = (aim: Aim): Fault => ({ _tag: "PauseOnCue", ...aim })
  const deposing = dice.oneOf(partition, partition, partition, partition, crash, pause)(atLeader(dice))
  const disturbing: ReadonlyArray<readonly [likelihood: number, fault: Fault]> = [
    [0.5, dice.oneOf(partition, partition, partition, crash)(atElected(dice))],
    [0.6, { _tag: "CrashOnCue", ...atRareStep(dice, shortMs(dice)), among: faulty, disk: "lost" }],
    [0.5, crash(atRareStep(dice, shortMs(dice)))],
    [0.2, dice.oneOf(partition, pause)(atRareStep(dice, dice.spread(20, 2000)))],
    [0.4, { _tag: "Collide", likelihood: dice.oneOf(0.5, 1), lastsMs: dice.spread(100, 700) }],
    [0.5, { _tag: "Replay", original: "delivered", likelihood: dice.oneOf(0.3, 1) }],
    [0.2, { _tag: "Replay", original: "held", likelihood: dice.oneOf(0.1, 0.3) }],
    [0.3, {
      _tag: "Disturb",
      directions: "all",
      minDelayMs: 0,
      maxDelayMs: dice.oneOf(10, 50),
      loss: dice.oneOf(0, 0.2),
      duplication: dice.oneOf(0.3, 0.7),
      reordering: dice.oneOf(0, 1),
    }],
  ]
  return [deposing, ...disturbing.flatMap(([likelihood, fault]) => dice.isDrawn(likelihood) ? [fault] : [])]
}

const isTolerated = (fault: Fault, { bears, canLoseDisks, nodes }: Draw.Options): boolean => {
  if (!bears.includes(classOf(fault._tag))) return false
  if (fault._tag === "CrashOnCue") return fault.among.length > 0 && (fault.disk === "kept" || canLoseDisks)
  return fault._tag === "PauseOnCue" || nodes.length > 1
}

/** A fault that would wait in vain gets a cue that every protocol gives. A collision cannot do without modes. */
const reaimed = (dice: Dice, fault: Fault, { absentCues = [] }: Draw.Options): ReadonlyArray<Fault> => {
  if (fault._tag === "Collide" && absentCues.includes("changes its mode")) return []
  if (!("cue" in fault) || !absentCues.includes(fault.cue)) return [fault]
  return [{ ...fault, cue: "sends a new kind of message", selection: dice.below(1000) }]
}

/** Draws the faults of an episode, within the claims of the subject. */
export const episodeWithin = (
  dice: Dice,
  faulty: ReadonlyArray<NodeId>,
  options: Draw.Options,
): ReadonlyArray<Fault> => {
  const faults = episode(dice, options.nodes, faulty).filter((fault) => isTolerated(fault, options))
    .flatMap((fault) => reaimed(dice, fault, options))
  // Each of these keeps one node down at a time.
  const tooMany = faults.filter(({ _tag }) => _tag === "CrashOnCue").slice(options.maxDown)
  return faults.filter((fault) => !tooMany.includes(fault))
}
