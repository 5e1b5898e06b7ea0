/**
 * Small worlds in which the explorer checks the protocols, with every fault that they claim to tolerate.
 *
 * @example Explore a change of leader
 * ```ts
 * import { Explore } from "@synod/synod/testing"
 * import { RaftWorlds } from "@synod/synod/worlds"
 *
 * const report = Explore.check(RaftWorlds.takeover("Raft"))
 * ```
 * @module
 */
export * as CommitWorlds from "./commit.ts"
export * as FailureDetectorWorlds from "./failureDetector.ts"
export * as MultiPaxosWorlds from "./multiPaxos.ts"
export * as MultiPaxosReadWorlds from "./multiPaxosReads.ts"
export * as MultiPaxosSnapshotWorlds from "./multiPaxosSnapshots.ts"
export * as PaxosWorlds from "./paxos.ts"
export * as PrimaryBackupWorlds from "./primaryBackup.ts"
export * as RaftWorlds from "./raft.ts"
export type { Size, StandardWorld } from "./standard/WorldConfig.ts"
export { endlessWorlds, NotExplorable, standardWorlds } from "./standard/standardWorlds.ts"
export * as ViewstampedWorlds from "./viewstamped.ts"
export * as ViewWorlds from "./views.ts"
