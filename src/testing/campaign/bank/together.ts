/**
 * The machines of several clusters as one target of faults.
 *
 * @module
 */
import { Effect } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Target } from "../../simulation/Nemesis.ts"

/** Each cluster keeps its own network. A fault of the network strikes all of them. */
export const together = <E>(targets: ReadonlyArray<Target<E>>): Target<E> => {
  const of = (node: NodeId): Target<E> => {
    const target = targets.find(({ nodes }) => nodes.includes(node))
    if (target === undefined) throw new Error(`no cluster has a node "${node}"`)
    return target
  }
  return {
    nodes: targets.flatMap(({ nodes }) => nodes),
    up: Effect.map(Effect.forEach(targets, ({ up }) => up), (all) => all.flat()),
    crash: (node) => of(node).crash(node),
    restart: (node) => of(node).restart(node),
    loseDisk: (node) => of(node).loseDisk(node),
    hardware: (node) => {
      const target = of(node)
      return "hardware" in target ? target.hardware(node) : target.machine(node)
    },
    hinder: (fault) => {
      const ends = targets.map(({ hinder }) => hinder(fault))
      return () => ends.forEach((end) => end())
    },
  }
}
