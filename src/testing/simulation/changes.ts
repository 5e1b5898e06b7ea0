/**
 * The changes that operators ask of a cluster, in simulated days and under chaos.
 *
 * @module
 */
import { Effect, Random } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { Change } from "../../model/Reconfiguration.ts"
import * as View from "../../model/View.ts"

/** The first of these nodes that is neither a member nor a learner. */
export const spareOf = (view: View.View, nodes: ReadonlyArray<NodeId>): NodeId | undefined =>
  nodes.find((node) => !View.lists(view, node))

/** The two changes that bring a node in: as one more member, and in the place of `old`. */
export const toAdmit = (contact: View.Contact, old: NodeId): readonly [Change, Change] => [
  { _tag: "Add", ...contact },
  { _tag: "Replace", old, ...contact },
]

/** Draws a change to one of these protocols. There must be one that the view does not run. */
export const toOtherProtocol = (view: View.View, protocols: ReadonlyArray<string>): Effect.Effect<Change> => {
  const others = protocols.filter((protocol) => protocol !== view.protocol)
  return Effect.orDie(Random.choice(others.map((protocol): Change => ({ _tag: "Protocol", protocol }))))
}
