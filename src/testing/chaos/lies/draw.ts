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

/** A liar that is always wrong would never help to make up a quorum. */
const misanswerLikelihood = 0.5

/** A twin is a process. It must start and connect before it can lie. */
const shortestTwinMs = 10_000

/** The strikes with twins that last long enough, and without those that would replace another too soon. */
function* unhurried(strikes: ReadonlyArray<Schedule.Strike>, durationMs: number): Generator<Schedule.Strike> {
  const freeMs = new Map<NodeId, number>()
  for (const strike of strikes) {
    const { atMs, fault, forMs = Infinity } = strike
    if (fault._tag !== "Twin") yield strike
    else if (atMs >= (freeMs.get(fault.node) ?? 0)) {
      freeMs.set(fault.node, atMs + shortestTwinMs)
      const longer = Math.max(forMs, shortestTwinMs)
      yield atMs + longer < durationMs ? { atMs, fault, forMs: longer } : { atMs, fault }
    }
  }
}

/** What the lies depend on. */
export interface Options extends Pick<Lying.Options, "nodes" | "durationMs" | "bears"> {
  readonly liars: number
}

/** The schedule with this many liars. They give wrong answers all the time, and their last lies to peers never end. */
export const withLies: (
  schedule: Schedule.Schedule,
  options: Options,
) => Effect.Effect<Schedule.Schedule> = Effect.fnUntraced(function* (schedule, options) {
  const drawn = Lying.add(new Dice(yield* Random.Random), schedule, { ...options, lies })
  const { liars = [] } = drawn
  // No peer can talk to both copies of a node, so one that does not lie talks to the twin.
  const seenBy = options.nodes.filter((node) => !liars.includes(node)).slice(0, 1)
  // Nodes that trust each other stop for good when they hear that a twin has a newer disk. So their twins come late.
  const twinsFromMs = options.bears.includes("arbitrary") ? 0 : options.durationMs / 2
  const timely = drawn.strikes.filter(({ atMs, fault }) => fault._tag !== "Twin" || atMs >= twinsFromMs)
  const strikes = Array.from(unhurried(timely, options.durationMs), ({ fault, ...time }) => ({
    ...time,
    fault: fault._tag === "Twin" && fault.seenBy === "all" ? { ...fault, seenBy } : fault,
  }))
  const misanswers = liars.map((node): Schedule.Strike => ({
    atMs: 0,
    fault: { _tag: "Misanswer", node, likelihood: misanswerLikelihood },
  }))
  return { ...drawn, strikes: [...misanswers, ...strikes] }
})
