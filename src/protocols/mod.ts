/**
 * The interfaces of the protocols, each protocol as a namespace, and the parts for a protocol of your own.
 *
 * @example Agree on a value
 * ```ts
 * import { Consensus, Paxos } from "@synod/synod/protocols"
 * import type { NodeId } from "@synod/synod/role"
 * import { Effect, Schema } from "effect"
 *
 * // The program names the problem, and a layer supplies the protocol.
 * const lunch = Effect.flatMap(Consensus.over(Schema.String), (dishes) => dishes.propose("lunch", "soup"))
 * const at = (id: NodeId.NodeId, members: Array<NodeId.NodeId>) => Effect.provide(lunch, Paxos.layer({ id, members }))
 * ```
 * @module
 */
export * from "./AtomicCommit.ts"
export * from "./Consensus.ts"
export { FailureDetector, type FailureDetectorService } from "./FailureDetector.ts"
export * from "./GenericBroadcast.ts"
export * from "./Register.ts"
export * from "./ReplicatedLog.ts"
export * from "./Views.ts"

// The protocols
export * as Paxos from "./paxos/mod.ts"
export * as MultiPaxos from "./multipaxos/namespace.ts"
export * as Raft from "./raft/mod.ts"
export * as Viewstamped from "./viewstamped/mod.ts"
export * as Pbft from "./pbft/mod.ts"
export * as PrimaryBackup from "./primary-backup/mod.ts"
export * as Reconfiguration from "./reconfiguration/mod.ts"
export * as TwoPhaseCommit from "./two-phase-commit/mod.ts"
export * as ThreePhaseCommit from "./three-phase-commit/mod.ts"
export * as PaxosCommit from "./paxos-commit/mod.ts"
export * as Detectors from "./failure-detector/mod.ts"

// A protocol as a value, which every tool takes
export type { Claims, LogClaims, Sizes } from "./Claims.ts"
export type { FaultClass } from "../model/FaultClass.ts"
export type { AnyProtocol, Protocol } from "./Protocol.ts"
export * as ConsensusProtocol from "./consensus/ConsensusProtocol.ts"
export * as GenericProtocol from "./generic/GenericProtocol.ts"
export * as LogProtocol from "./log/LogProtocol.ts"
export * as RegisterProtocol from "./register/RegisterProtocol.ts"

// The parts that protocols share
export * as LogParts from "./log/namespace.ts"
export * as OrderedLog from "./log/ordered/mod.ts"
export * as CommitParts from "./commit/mod.ts"
export type { RuleChange } from "../role/variants.ts"
