/**
 * Checks that the traffic between nodes calms down once faults have ended.
 *
 * @module
 */
import { Effect } from "effect"
import type { Stage } from "../Subject.ts"
import type { Traffic } from "../watchedCluster.ts"
import { electionTimeoutMs } from "./Mix.ts"

/** How long the cluster may take to calm down after its last call, and how long its traffic is measured then. */
export interface Times {
  readonly calmMs: number
  readonly idleSeconds: number
}

/** The last proposals of a bare log end within an election timeout. */
const ofLogs: Times = { calmMs: electionTimeoutMs, idleSeconds: 1 }

/** Judges the traffic since its count began, and then that of the idle cluster. The load must have stopped. */
export const checkCalm: (traffic: Traffic, nodes: number, stage: Stage, times?: Times) => Effect.Effect<void> = Effect
  .fnUntraced(
    function* (traffic, nodes, { violated }, { calmMs, idleSeconds } = ofLogs) {
      yield* Effect.sleep(calmMs)
      const ofData = traffic.excessOfData(nodes)
      traffic.begin()
      yield* Effect.sleep(idleSeconds * 1000)
      for (const excess of [ofData, traffic.excessWhileIdle(nodes, idleSeconds)]) {
        if (excess !== undefined) violated(excess, "liveness")
      }
    },
  )
