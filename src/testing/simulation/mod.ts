/**
 * Runs programs, and clusters of nodes with faults, in a deterministic simulated world.
 *
 * @module
 */
export * as Cluster from "./Cluster.ts"
export * as Nemesis from "./Nemesis.ts"
export * as Simulation from "./Simulation.ts"
