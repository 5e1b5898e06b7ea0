/**
 * Days on which the nodes found their cluster together.
 *
 * @module
 */
import { Effect } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Nemesis } from "../../simulation/mod.ts"
import { boundMs, electionTimeoutMs } from "./Mix.ts"

/** Waits until all founders have their votes. If that takes too long, the day will report it at its end. */
export const awaitFounding = (
  nodes: ReadonlyArray<NodeId>,
  votes: (node: NodeId) => Effect.Effect<boolean>,
): Effect.Effect<void> =>
  Effect.forEach(nodes, (node) => Effect.repeat(Effect.delay(votes(node), 10), { until: Boolean })).pipe(
    Effect.timeoutOption(boundMs),
    Effect.asVoid,
  )

/**
 * Starts all nodes but one as founders on empty disks, as a careless operator may. The watchers report it if they then
 * overrule the node that still holds the data. This ends a day, because the cluster cannot serve afterwards.
 */
export const foundAgain = ({ loseDisk, nodes, restart }: Nemesis.Target<unknown>): Effect.Effect<void> =>
  Effect.gen(function* () {
    yield* Effect.forEach(nodes.slice(1), loseDisk)
    yield* Effect.orDie(Effect.forEach(nodes.slice(1), restart))
    yield* Effect.sleep(electionTimeoutMs)
  })
