/**
 * Small worlds for the snapshots of Multi-Paxos: some replicas drop decided slots that others still lack.
 *
 * @module
 */
export { snapshots, type SnapshotWorld } from "./multiPaxos.ts"
