/**
 * Draws the faults of several clusters: those of each one, and those of the links between them.
 *
 * @module
 */
import { Array, Effect, Random } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { Dice } from "../../faults/Dice.ts"
import type { Kind } from "../../faults/Kinds.ts"
import type { Fault, Schedule } from "../../faults/mod.ts"
import type { Cluster } from "../Addresses.ts"
import { type Claimed, draw, storms } from "../draw.ts"

/** A transaction needs both clusters and their links at once. If each had the usual pace, few would commit. */
const apartMs = 4000

/** The nodes of one cluster, and all others. */
interface Sides {
  readonly own: ReadonlyArray<NodeId>
  readonly others: ReadonlyArray<NodeId>
}

/** Keeps a fault that was drawn for one cluster from striking the others. */
const confined = (fault: Fault.Fault, { others, own }: Sides): Fault.Fault => {
  if (fault._tag === "Partition") return { ...fault, groups: fault.groups.map((group) => [...group, ...others]) }
  if (fault._tag !== "Disturb" || fault.directions !== "all") return fault
  return { ...fault, directions: own.flatMap((from) => own.flatMap((to) => to === from ? [] : [[from, to] as const])) }
}

/** The faults between a node's cluster and the others. */
const kindsBetween = (sidesOf: (node: NodeId) => Sides): ReadonlyArray<Kind> => {
  const kind = (tag: Kind["tag"], draw: (dice: Dice, node: NodeId, sides: Sides) => Fault.Fault): Kind => ({
    tag,
    takes: "nothing",
    isLocal: false,
    draw: (dice, node) => draw(dice, node, sidesOf(node)),
  })
  const oneWay = (tag: "Clog" | "Cut") =>
    kind(tag, (dice, from, { others }) => ({ _tag: tag, from, to: Array.getUnsafe(others, dice.below(others.length)) }))
  return [
    kind("Partition", (_, __, { others, own }) => ({ _tag: "Partition", groups: [own, others] })),
    // Only this node is cut off from the other clusters. If it leads, nobody tells them what was decided.
    kind("Partition", (_, node, { others, own }) => ({
      _tag: "Partition",
      groups: [own, [...own.filter((peer) => peer !== node), ...others]],
    })),
    kind("Disturb", (dice, _, { others, own }) => ({
      _tag: "Disturb",
      directions: own.flatMap((from) => others.map((to) => [from, to] as const)),
      minDelayMs: 0,
      maxDelayMs: dice.spread(10, 1000),
      loss: 0,
      duplication: 0,
      reordering: 0,
    })),
    oneWay("Clog"),
    oneWay("Cut"),
  ]
}

/** Draws a schedule of this length. In each cluster, one node may lose its disk. */
export const drawAcross: (
  clusters: ReadonlyArray<Cluster>,
  durationMs: number,
  claims: Claimed,
) => Effect.Effect<Schedule.Schedule> = Effect.fnUntraced(function* (clusters, durationMs, claims) {
  const all = clusters.flatMap(({ nodes }) => nodes)
  const around = (own: ReadonlyArray<NodeId>): Sides => ({ own, others: all.filter((node) => !own.includes(node)) })
  const sidesOf = (node: NodeId) => around(clusters.flatMap(({ nodes }) => nodes.includes(node) ? nodes : []))
  const within = yield* Effect.forEach(
    clusters,
    ({ nodes }) =>
      Effect.map(draw(nodes, durationMs, apartMs, claims), ({ faulty, strikes }) => ({
        faulty,
        strikes: strikes.map((strike) => ({ ...strike, fault: confined(strike.fault, around(nodes)) })),
      })),
  )
  const dice = new Dice(yield* Random.Random)
  const between = storms(dice, kindsBetween(sidesOf), { nodes: all, faulty: [] }, durationMs, apartMs)
  return {
    faulty: within.flatMap(({ faulty }) => faulty),
    strikes: [...within.flatMap(({ strikes }) => strikes), ...between].sort((one, other) => one.atMs - other.atMs),
  }
})
