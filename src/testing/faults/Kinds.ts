/**
 * The kinds of faults, and how to draw one of each. Lies are drawn for a whole run at once.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { twinOf } from "../../model/twin.ts"
import type { Dice } from "./Dice.ts"
import { classOf, type Fault, type FaultClass, type Lie } from "./Fault.ts"
import type { Schedule, Strike } from "./Schedule.ts"

/** What a draw depends on: the nodes, and how far clocks may drift. */
export interface Setting {
  readonly nodes: ReadonlyArray<NodeId>
  readonly maxDrift: number
}

/** A kind of fault. */
export interface Kind {
  readonly tag: Fault["_tag"]
  /**
   * What the cluster loses while the fault lasts: a running node, a disk, or nothing. A damaged disk counts
   * as a lost one, because the node detects the damage when it loads the disk.
   */
  readonly takes: "node" | "disk" | "nothing"
  /** Whether the fault affects a single node, and so may last for ever. */
  readonly isLocal: boolean
  /** Draws a fault of this kind for this node or its links. */
  readonly draw: (dice: Dice, node: NodeId, setting: Setting) => Fault
}

type Directions = Extract<Fault, { readonly _tag: "Disturb" }>["directions"]

const directionsOf = (nodes: ReadonlyArray<NodeId>): ReadonlyArray<readonly [NodeId, NodeId]> =>
  nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => [from, to] as const))

const someDirections = (dice: Dice, node: NodeId, nodes: ReadonlyArray<NodeId>): Directions => {
  const all = directionsOf(nodes)
  switch (dice.below(4)) {
    case 0:
      return all.filter(([from]) => from === node)
    case 1:
      return all.filter(([, to]) => to === node)
    case 2:
      return dice.shuffled(all).slice(0, 1 + dice.below(all.length))
    default:
      return "all"
  }
}

const peerOf = (dice: Dice, node: NodeId, nodes: ReadonlyArray<NodeId>): NodeId => {
  const peers = nodes.filter((other) => other !== node)
  return peers[dice.below(peers.length)] ?? node
}

/**
 * Draws the groups of a partition; the partial ones are those of "Omni-Paxos" (Ng and others, EuroSys 2023, section 2).
 */
const groupsOf = (dice: Dice, node: NodeId, nodes: ReadonlyArray<NodeId>): ReadonlyArray<ReadonlyArray<NodeId>> => {
  const others = dice.shuffled(nodes.filter((other) => other !== node))
  const all = [node, ...others]
  const size = 1 + dice.below(others.length)
  switch (dice.below(6)) {
    // Quorum loss: only `node` is connected to a quorum.
    case 0:
      return others.map((other) => [node, other])
    // Chained: each node reaches only its neighbours.
    case 1:
      return others.map((other, index) => [all[index] ?? node, other])
    // Constrained election: one node is cut off, and only `node` reaches all the others.
    case 2:
      return [others.slice(0, 1), ...others.slice(1).map((other) => [node, other])]
    // A bridge: two groups with one node in common.
    case 3:
      return [[node, ...others.slice(size)], [node, ...others.slice(0, size)]]
    case 4:
      return [[node], others]
    default:
      return [all.slice(0, size), all.slice(size)]
  }
}

type Of<Tag> = Extract<Fault, { readonly _tag: Tag }>

const local = <Tag extends Fault["_tag"]>(
  tag: Tag,
  takes: Kind["takes"],
  draw: (dice: Dice, node: NodeId, setting: Setting) => Of<Tag>,
): Kind => ({ tag, takes, isLocal: true, draw })

const between = <Tag extends Fault["_tag"]>(
  tag: Tag,
  draw: (dice: Dice, node: NodeId, nodes: ReadonlyArray<NodeId>) => Of<Tag>,
): Kind => ({ tag, takes: "nothing", isLocal: false, draw: (dice, node, { nodes }) => draw(dice, node, nodes) })

const likelihood = (dice: Dice): number => dice.oneOf(0.02, 0.1, 0.3, 1)

/** Every kind of fault that can be drawn at a random time. `addLies` draws the lies. */
export const kinds: ReadonlyArray<Kind> = [
  local("Crash", "node", (_, node) => ({ _tag: "Crash", node, disk: "kept" })),
  local("Crash", "disk", (_, node) => ({ _tag: "Crash", node, disk: "lost" })),
  local("TearWrite", "node", (_, node) => ({ _tag: "TearWrite", node })),
  local("FailSync", "node", (_, node) => ({ _tag: "FailSync", node })),
  local("FullDisk", "node", (_, node) => ({ _tag: "FullDisk", node })),
  local("ReadOnlyDisk", "node", (_, node) => ({ _tag: "ReadOnlyDisk", node })),
  local("OmitSends", "nothing", (dice, node) => ({ _tag: "OmitSends", node, likelihood: likelihood(dice) })),
  local("OmitReceives", "nothing", (dice, node) => ({ _tag: "OmitReceives", node, likelihood: likelihood(dice) })),
  between("Disturb", (dice, node, nodes) => ({
    _tag: "Disturb",
    directions: someDirections(dice, node, nodes),
    minDelayMs: dice.oneOf(0, 1, 10),
    maxDelayMs: dice.spread(10, 1000),
    loss: dice.oneOf(0, 0.02, 0.1, 0.3),
    duplication: dice.oneOf(0, 0.02, 0.3),
    reordering: dice.oneOf(0, 0.1, 1),
  })),
  between("Cut", (dice, node, nodes) => ({ _tag: "Cut", from: node, to: peerOf(dice, node, nodes) })),
  between("Partition", (dice, node, nodes) => ({ _tag: "Partition", groups: groupsOf(dice, node, nodes) })),
  between("Clog", (dice, node, nodes) => ({ _tag: "Clog", from: node, to: peerOf(dice, node, nodes) })),
  local("Pause", "nothing", (_, node) => ({ _tag: "Pause", node })),
  local("Drift", "nothing", (dice, node, { maxDrift }) => ({
    _tag: "Drift",
    node,
    rate: 1 + maxDrift * dice.oneOf(-1, -0.5, 0.5, 1),
  })),
  local("Jump", "nothing", (dice, node) => ({
    _tag: "Jump",
    node,
    ms: dice.oneOf(-1, 1) * dice.spread(10, 3_600_000),
  })),
  local("SlowDisk", "nothing", (dice, node) => ({ _tag: "SlowDisk", node, syncMs: dice.spread(1, 500) })),
  local("DamageRecord", "disk", (_, node) => ({ _tag: "DamageRecord", node, how: "corrupt" })),
  local("DamageRecord", "disk", (_, node) => ({ _tag: "DamageRecord", node, how: "misdirected" })),
  local("LoseRecord", "disk", (_, node) => ({ _tag: "LoseRecord", node })),
]

/** It needs a next round to build on it, so only schedules of rounds have it. */
export const withholding: Kind = between("Withhold", (dice, node, nodes) => ({
  _tag: "Withhold",
  directions: dice.isDrawn(1 / 4)
    ? directionsOf(nodes).filter(([, to]) => to !== node)
    : someDirections(dice, node, nodes),
  selection: dice.below(1000),
  afterwards: dice.oneOf("delivered", "lost"),
}))

/** Only live clusters draw it. In a simulation it adds nothing to pauses that repeat, and to the costs of runs. */
export const starving: Kind = local("Pause", "nothing", (dice, node) => ({
  _tag: "Pause",
  node,
  starved: { stopMs: dice.spread(20, 600), runMs: dice.spread(2, 50) },
}))

/** What the subject tolerates, as in `Draw.Options`. */
interface Tolerance extends Setting, Pick<LyingOptions, "bears"> {
  readonly canLose: number
  readonly canLoseDisks: boolean
  readonly maxDown: number
}

export const drawForms = {
  canLose: "number",
  needed: "array",
  canLoseDisks: "boolean",
  maxDown: "number",
  maxDrift: "number",
  absentCues: "array",
  nodes: "array",
  durationMs: "number",
  bears: "array",
  canLoseForEver: "boolean",
  liars: "number",
  lies: "array",
} as const

/** Whether this kind of fault may occur in the run at all. */
export const isTolerated = ({ isLocal, tag, takes }: Kind, options: Tolerance): boolean => {
  const { bears, canLose, canLoseDisks, maxDown, maxDrift, nodes } = options
  if (tag === "Drift" && maxDrift === 0) return false
  if (!isLocal && nodes.length < 2) return false
  switch (takes) {
    case "nothing":
      return bears.includes(classOf(tag))
    case "node":
      return maxDown > 0 && bears.includes(classOf(tag))
    case "disk":
      return maxDown > 0 && canLose > 0 && canLoseDisks
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Draws the liars of a run, and their lies. Liars work together: in each episode, all of them tell the same kinds of lies.

/** What the lies of a run depend on. */
export interface LyingOptions {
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

const [minEpisodeMs, maxEpisodeMs] = [1000, 15_000]

/** Draws a kind of lie. Returns it for any liar. */
export const drawLie = (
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
  if (tag === "Forge") {
    const [likelihood, selection] = [dice.oneOf(0.2, 0.6, 1, 1), dice.below(1000)]
    return (node) => ({ _tag: tag, node, likelihood, selection })
  }
  // A node that lies all the time is soon ignored. One that repeats too much only floods the network.
  const likelihood = tag === "Resend" ? dice.oneOf(0.05, 0.2) : dice.oneOf(0.02, 0.1, 0.3, 1)
  return (node) => ({ _tag: tag, node, likelihood })
}

/** The lies among these that may occur in the run. */
export const toleratedOf = (
  lies: ReadonlyArray<Lie["_tag"]>,
  { bears, liars }: LyingOptions,
): ReadonlyArray<Lie["_tag"]> => lies.filter((tag) => liars !== undefined || bears.includes(classOf(tag)))

/**
 * Faulty nodes that do not lie may be down instead, so not all of them lie on every run. It draws nothing if the subject
 * tolerates no lies, and none are asked for.
 */
export const drawLiars = (dice: Dice, faulty: ReadonlyArray<NodeId>, options: LyingOptions): ReadonlyArray<NodeId> => {
  const { liars, lies = amongPeers, nodes } = options
  if (liars === 0 || toleratedOf(lies, options).length === 0) return []
  return liars === undefined
    ? faulty.slice(0, dice.isDrawn(7 / 8) ? faulty.length : dice.below(faulty.length))
    : [...new Set([...faulty, ...dice.shuffled(nodes)])].slice(0, liars)
}

export const addLies = (dice: Dice, schedule: Schedule, options: LyingOptions): Schedule => {
  const { canLoseForEver = true, durationMs, lies = amongPeers, nodes } = options
  const [tags, liars] = [toleratedOf(lies, options), drawLiars(dice, schedule.faulty, options)]
  if (liars.length === 0) return schedule
  const correct = nodes.filter((node) => !liars.includes(node))
  const strikes: Array<Strike> = []
  for (let atMs = 0; atMs < durationMs;) {
    const forMs = Math.min(dice.spread(minEpisodeMs, maxEpisodeMs), durationMs - atMs)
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
