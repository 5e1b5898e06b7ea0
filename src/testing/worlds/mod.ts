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
export * as CommitWorlds from "../builtin/worlds/commit.ts"
export * as FailureDetectorWorlds from "../builtin/worlds/failureDetector.ts"
export * as MultiPaxosWorlds from "../builtin/worlds/multiPaxos.ts"
export * as MultiPaxosReadWorlds from "../builtin/worlds/multiPaxosReads.ts"
export * as MultiPaxosSnapshotWorlds from "../builtin/worlds/multiPaxosSnapshots.ts"
export * as PaxosWorlds from "../builtin/worlds/paxos.ts"
export * as PrimaryBackupWorlds from "../builtin/worlds/primaryBackup.ts"
export * as RaftWorlds from "../builtin/worlds/raft.ts"
export type { Size, StandardWorld } from "./standard/WorldConfig.ts"
export { endlessWorlds, NotExplorable, standardWorlds } from "./standard/standardWorlds.ts"
export * as ViewstampedWorlds from "../builtin/worlds/viewstamped.ts"
export * as ViewWorlds from "../builtin/worlds/views.ts"
