/**
 * Runs programs, and clusters of nodes with faults, in a deterministic simulated world.
 *
 * @example Sleep in virtual time
 * ```ts
 * import { Simulation } from "@synod/synod/simulation"
 * import { Effect } from "effect"
 *
 * await Effect.runPromise(Simulation.run(Effect.sleep("1 day"), { seed: 1 })) // returns at once
 * ```
 * @module
 */
export * as Cluster from "./Cluster.ts"
export * as Nemesis from "./Nemesis.ts"
export * as Simulation from "./Simulation.ts"
