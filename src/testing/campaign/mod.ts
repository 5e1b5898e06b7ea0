/**
 * Tests protocols and services in thousands of simulated days with faults. Each day can be repeated by its seed.
 *
 * @example Simulate one day of Raft
 * ```ts
 * import { Day, Plan, raft } from "@synod/synod/campaign"
 * import { Effect } from "effect"
 *
 * const { verdict } = await Effect.runPromise(Effect.flatMap(Plan.plan(raft(), 42), Day.live))
 * ```
 * @module
 */
export { bank } from "../builtin/bank/subject.ts"
export * as Campaign from "./Campaign.ts"
export { IsSmallDay } from "./chance.ts"
export * as CommitProtocols from "./commitProtocols.ts"
export { ofCommit } from "./commit.ts"
export { ofConsensus } from "./consensus/subject.ts"
export * as Coverage from "./Coverage.ts"
export * as Day from "./Day.ts"
export { deploys } from "../builtin/deploys/subject.ts"
export { replayDeploys } from "../builtin/deploys/drawn/shrink.ts"
export * as Finding from "./Finding.ts"
export * as Plan from "./Plan.ts"
export { ofTwins } from "./log/subject.ts"
export { multiPaxos, ofProtocol, paxos, raft, viewstamped } from "./ofProtocol.ts"
export { drawNodeCount, type Fewest, withLiars, withNodeCount, WrongLiars, WrongNodeCount } from "./sizes.ts"
export { ofRegister } from "./consensus/register.ts"
export { views } from "../builtin/views/subject.ts"
export { primaryBackup, primaryBackupPaxos } from "../builtin/primaryBackup.ts"
export { election, lockServer } from "../builtin/workloads/holders.ts"
export { keyValue } from "../builtin/workloads/keyValue.ts"
export { multicast } from "../builtin/multicast.ts"
export { type MakeWorkload, Operations, type Workload } from "./services/Workload.ts"
export { ofService, onProtocol, type Options as ServiceOptions } from "./services/subject.ts"
export { shrink, type ShrinkOptions, type Shrunk } from "./shrink.ts"
export type { ClientOperations, Minority, Scenarios, Setup, Stage, Subject, Tampering, Told, Trial } from "./Subject.ts"
export { Situations } from "./Situations.ts"
export * as WorkerPool from "./WorkerPool.ts"
/** @deprecated Use `WorkerPool`. */
export * as Team from "./WorkerPool.ts"
export * as Verdict from "./Verdict.ts"
