/**
 * Adds liars and their lies to the faults of a live cluster.
 *
 * @module
 */
import { Effect, Random } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { Dice } from "../../faults/Dice.ts"
import * as Lying from "../../faults/Lying.ts"
import type { Schedule } from "../../faults/mod.ts"
import { isNeverLive } from "../NotLive.ts"

const lies = Lying.amongPeers.filter((tag) => !isNeverLive(tag))

/** Low enough that a client which believes one node gets on, and sees the contradictions. */
const misanswerLikelihood = 0.2

/** The schedule with this many liars. They give wrong answers all the time, and their last lies to peers never end. */
export const withLies: (
  schedule: Schedule.Schedule,
  options: { readonly nodes: ReadonlyArray<NodeId>; readonly liars: number; readonly durationMs: number },
) => Effect.Effect<Schedule.Schedule> = Effect.fnUntraced(function* (schedule, options) {
  const drawn = Lying.add(new Dice(yield* Random.Random), schedule, { ...options, bears: [], lies })
  const { liars = [] } = drawn
  // No peer can talk to both copies of a node, so one that does not lie talks to the twin.
  const seenBy = options.nodes.filter((node) => !liars.includes(node)).slice(0, 1)
  const strikes = drawn.strikes.map(({ fault, ...time }) => ({
    ...time,
    fault: fault._tag === "Twin" && fault.seenBy === "all" ? { ...fault, seenBy } : fault,
  }))
  const misanswers = liars.map((node): Schedule.Strike => ({
    atMs: 0,
    fault: { _tag: "Misanswer", node, likelihood: misanswerLikelihood },
  }))
  return { ...drawn, strikes: [...misanswers, ...strikes] }
})
