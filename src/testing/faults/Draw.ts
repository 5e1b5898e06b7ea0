/**
 * Draws a random fault schedule for a run.
 *
 * Each seed draws its own mix: it turns whole kinds of faults on or off, and gives each kind that is on its own rate.
 * Runs then differ more from each other, and find more bugs, than if every run had a little of everything ("Swarm
 * testing", Groce and others, ISSTA 2012).
 *
 * @module
 */
import type { Random } from "effect"
import { checkOptions } from "../../internal/options.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Dice } from "./Dice.ts"
import type { Cue } from "./Fault.ts"
import { addLies, drawForms, isTolerated, type Kind, kinds, type LyingOptions } from "./Kinds.ts"
import { beginnings, type Schedule, type Strike } from "./Schedule.ts"

/** The nodes, the length of the run, and the faults that the subject claims to tolerate. */
export interface Options extends LyingOptions {
  /**
   * How many nodes may suffer faults that only a minority may have: faults that never end, lost or damaged disks, and
   * lies.
   */
  readonly canLose: number
  /** The nodes that are never among them, such as a leader that nobody replaces. Default: none. */
  readonly needed?: ReadonlyArray<NodeId>
  /** Whether a node can rejoin after losing its disk. */
  readonly canLoseDisks: boolean
  /** How many nodes may be down at once. */
  readonly maxDown: number
  /** How far a clock's rate may differ from 1. Must be below 1; 0 turns drift off. */
  readonly maxDrift: number
  /** The cues that the nodes never give, so that no aimed fault waits for them. Default: none. */
  readonly absentCues?: ReadonlyArray<Cue>
}

/** A kind of fault that is on in this run, with its relative frequency and its longest duration. */
interface Rated {
  readonly kind: Kind
  readonly weight: number
  readonly maxMs: number
}

const minMs = 10

/** Chooses the kinds that are on, and their rates. */
const mixOf = (dice: Dice, options: Options): ReadonlyArray<Rated> => {
  const maxMs = Math.max(minMs, options.durationMs / 3)
  return kinds.filter((kind) => isTolerated(kind, options) && dice.isDrawn(1 / 2))
    .map((kind) => ({ kind, weight: dice.spread(1, 10), maxMs: dice.spread(minMs, maxMs) }))
}

const byWeight = (dice: Dice, mix: ReadonlyArray<Rated>): Rated | undefined => {
  let drawn = dice.below(mix.reduce((sum, { weight }) => sum + weight, 0))
  return mix.find(({ weight }) => (drawn -= weight) < 0)
}

/** When a strike ends for good. */
const endOf = (strike: Strike): number => Math.max(...beginnings(strike)) + (strike.forMs ?? Infinity)

/**
 * The largest number of nodes that would be down at once if this strike were added. A repeated strike counts as down
 * from its first beginning to its last end.
 */
const downAtOnce = (down: ReadonlyArray<Strike>, strike: Strike): number => {
  const during = [...down, strike].filter(({ atMs }) => atMs < endOf(strike))
  const nodesAt = (ms: number) =>
    new Set(
      during.filter((other) => other.atMs <= ms && ms < endOf(other))
        .flatMap(({ fault }) => "node" in fault ? [fault.node] : []),
    )
  const moments = [strike.atMs, ...during.map(({ atMs }) => atMs).filter((atMs) => atMs > strike.atMs)]
  return Math.max(...moments.map((ms) => nodesAt(ms).size))
}

/** Draws a schedule; the same random source gives the same schedule. */
export const schedule = (random: Random.Random, options: Options): Schedule => {
  checkOptions("Draw.schedule", options, drawForms, "misspellings")
  const { canLose, canLoseForEver = true, durationMs, maxDown, needed = [], nodes } = options
  const dice = new Dice(random)
  const faulty = dice.shuffled(nodes).filter((node) => !needed.includes(node)).slice(0, canLose)
  const mix = mixOf(dice, options)
  const meanMs = dice.spread(durationMs / 200, durationMs / 10)
  const hasPermanent = dice.isDrawn(1 / 4) && canLoseForEver

  const drawStrike = ({ kind, maxMs }: Rated, atMs: number): Strike | undefined => {
    const hit = kind.takes === "disk" ? faulty : nodes
    const node = hit[dice.below(hit.length)]
    if (node === undefined) return undefined
    const fault = kind.draw(dice, node, options)
    if (hasPermanent && kind.isLocal && faulty.includes(node) && dice.isDrawn(1 / 20)) return { atMs, fault }
    const forMs = Math.min(dice.spread(minMs, maxMs), durationMs - atMs)
    if (!dice.isDrawn(1 / 5)) return { atMs, forMs, fault }
    const everyMs = forMs + dice.spread(minMs, maxMs)
    const times = Math.min(dice.spread(1, 10), Math.floor((durationMs - atMs - forMs) / everyMs))
    return times === 0 ? { atMs, forMs, fault } : { atMs, forMs, again: { times, everyMs }, fault }
  }

  const strikes: Array<Strike> = []
  const down: Array<Strike> = []
  for (let atMs = dice.below(2 * meanMs); atMs < durationMs; atMs += 1 + dice.below(2 * meanMs)) {
    const rated = byWeight(dice, mix)
    const strike = rated === undefined ? undefined : drawStrike(rated, atMs)
    if (rated === undefined || strike === undefined) continue
    const takesNode = rated.kind.takes === "node" || rated.kind.takes === "disk"
    if (takesNode && downAtOnce(down, strike) > maxDown) continue
    if (takesNode) down.push(strike)
    strikes.push(strike)
  }
  return addLies(dice, { faulty, strikes }, options)
}
