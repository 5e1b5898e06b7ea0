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
 * Starts all nodes but the first as founders on empty disks, as a careless operator may. Then it empties the first disk
 * too, whose node knows that it had one. The watchers report it if the founders overrule that node either time. This
 * ends a day, because the cluster cannot serve afterwards.
 */
export const foundAgain = ({ loseDisk, nodes, restart }: Nemesis.Target<unknown>): Effect.Effect<void> =>
  Effect.gen(function* () {
    for (const emptied of [nodes.slice(1), nodes]) {
      yield* Effect.forEach(emptied, loseDisk)
      yield* Effect.orDie(Effect.forEach(emptied, restart))
      yield* Effect.sleep(electionTimeoutMs)
    }
  })
