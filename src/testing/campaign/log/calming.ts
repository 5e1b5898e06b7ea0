/**
 * Checks that the traffic between nodes calms down once faults have ended.
 *
 * @module
 */
import { Effect } from "effect"
import type { Stage } from "../Subject.ts"
import type { Traffic } from "../Traffic.ts"
import { electionTimeoutMs } from "./Mix.ts"

/** How long the traffic of the idle cluster is measured. */
const idleSeconds = 1

/** Judges the traffic since its count began, and then that of the idle cluster. The load must have stopped. */
export const checkCalm: (traffic: Traffic, nodes: number, stage: Stage) => Effect.Effect<void> = Effect.fnUntraced(
  function* (traffic, nodes, { violated }) {
    // The last proposals end within this time.
    yield* Effect.sleep(electionTimeoutMs)
    const ofData = traffic.excessOfData(nodes)
    traffic.begin()
    yield* Effect.sleep(idleSeconds * 1000)
    for (const excess of [ofData, traffic.excessWhileIdle(nodes, idleSeconds)]) {
      if (excess !== undefined) violated(excess, "liveness")
    }
  },
)
