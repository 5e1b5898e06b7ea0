/**
 * Tests protocols and services in thousands of simulated days with faults. Each day can be repeated by its seed.
 *
 * @module
 */
export * as Campaign from "./Campaign.ts"
export * as CommitProtocols from "./commit/protocols.ts"
export { ofCommit } from "./commit/subject.ts"
export * as Coverage from "./Coverage.ts"
export * as Day from "./Day.ts"
export * as Finding from "./Finding.ts"
export * as Plan from "./Plan.ts"
export { multiPaxos, raft, viewstamped } from "./log/subject.ts"
export { ofProtocol } from "./ofProtocol.ts"
export { drawNodeCount, type Fewest, withNodeCount, WrongNodeCount } from "./nodeCount.ts"
export { paxos } from "./paxos/subject.ts"
export { views } from "./views/subject.ts"
export { primaryBackup, primaryBackupPaxos } from "./primary-backup/subject.ts"
export { election, lockServer } from "./services/holders.ts"
export { keyValue } from "./services/keyValue.ts"
export { Operations } from "./services/Operations.ts"
export { ofService, onProtocol, type Options as ServiceOptions } from "./services/subject.ts"
export type { MakeWorkload, Workload } from "./services/Workload.ts"
export { shrink, type ShrinkOptions, type Shrunk } from "./shrink.ts"
export type { ClientOperations, Minority, Setup, Stage, Subject, Told, Trial } from "./Subject.ts"
export type { Tampering } from "./Tampering.ts"
export { Situations } from "./Situations.ts"
export * as Team from "./Team.ts"
export * as Verdict from "./Verdict.ts"
