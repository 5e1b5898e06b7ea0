/**
 * A subject of a campaign: a protocol or a service, with its claims.
 *
 * @module
 */
import type { Effect, Scope } from "effect"
import type { Forms } from "../../internal/options.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { NetworkService } from "../../network/Network.ts"
import type { AnyProtocol, Protocol } from "../../protocols/Protocol.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Invariant } from "../../replicated/Invariant.ts"
import type * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import type { StorageService } from "../../storage/Storage.ts"
import type { Trace } from "../../trace/mod.ts"
import type * as Draw from "../faults/Draw.ts"
import type { FaultClass } from "../faults/Fault.ts"
import type { Schedule } from "../faults/Schedule.ts"
import type { Target } from "../simulation/Nemesis.ts"
import type { Situations } from "./Situations.ts"
import type { Judged, Violation } from "./Verdict.ts"

/** A protocol or a service, and the faults that it claims to tolerate. */
export interface Subject {
  /** The subject's name on the command line, in kebab case. */
  readonly name: string
  readonly kind: "protocol" | "service"
  /** The classes of faults that it claims to tolerate. */
  readonly bears: ReadonlyArray<FaultClass>
  /** Situations that a campaign should reach. Each one completes the sentence "The campaign has seen …". */
  readonly situations: ReadonlyArray<string>
  /** The protocol by whose claims its days are drawn and judged, if it has one. */
  readonly protocol?: Protocol
  /** Stands in for `protocol` if that is of a kind that the type `Protocol` does not have. Default: `protocol`. */
  readonly claims?: AnyProtocol
  /** Whether the subject is a service whose `draw` follows `onProtocol`. Default: false. */
  readonly takesProtocol?: boolean
  /** Whether only the leader may run its handlers, which rules out a Byzantine fault tolerant protocol. Default: false. */
  readonly needsWriteSets?: boolean
  /** Whether its clients need transactions, which rules out a Byzantine fault tolerant protocol. Default: false. */
  readonly needsTransactions?: boolean
  /** Whether its days draw their protocols, unless `onProtocol` has chosen one. Default: false. */
  readonly drawsProtocols?: boolean
  /** Whether its days run on several partitions. Default: false. */
  readonly hasPartitions?: boolean
  /** The names of Synod's internal sizes that most of its days lower. Default: none. */
  readonly favouredKnobs?: ReadonlyArray<string>
  /** What `ofService` has made it from. */
  readonly tested?: {
    readonly service: ReplicatedService.Any
    readonly invariants: ReadonlyArray<Invariant>
    readonly workload: ((stage: Stage) => Workload) | undefined
    /** All its options, including those that it does not know. */
    readonly options?: object
  }
  /** Draws the sizes, settings and load of a day. */
  readonly draw: Effect.Effect<Setup>
  /** The number of nodes on every day, if `withNodeCount` has fixed it. */
  readonly nodeCount?: number
  /** Whether its trials judge only the correct nodes. Default: false, and `withLiars` refuses it. */
  readonly takesLiars?: boolean
  /** The number of liars on every day, if `withLiars` has fixed it. */
  readonly liarCount?: number
  /** How far the wall clocks differ at most, in whole milliseconds. Default: as its protocol claims. */
  readonly skewMs?: number
  /** Numbered schedules for these nodes and this many liars. If given, a seed is such a number, and draws no faults. */
  readonly scenarios?: (nodes: ReadonlyArray<NodeId>, liars?: number) => Scenarios
}

/** A list of schedules that is short enough to try them all. */
export interface Scenarios {
  readonly count: number
  readonly schedule: (number: number) => Schedule
}

/** What happens to the minority of nodes when the majority recovers. */
export type Minority = "recovers too" | "is down" | "is cut off"

/** Everything about a day except its faults. */
export interface Setup {
  /** The drawn settings as plain data, for reports. */
  readonly mix: object
  readonly nodes: ReadonlyArray<NodeId>
  /** Which of the tolerated faults these settings allow. */
  readonly limits:
    & Omit<Draw.Options, "nodes" | "durationMs" | "bears" | "liars">
    & Partial<Pick<Draw.Options, "bears">>
  /** Synod's internal sizes that differ from the usual ones on this day, by name. Default: the seed draws them. */
  readonly knobs?: { readonly [name: string]: number }
  /** What happens to the minority after the last fault. Nodes that the quorums need do not stay away. */
  readonly minority: Minority
  /** How many nodes are down or cut off then. None of them is among `limits.needed`. Default: all but a majority. */
  readonly away?: number
  /**
   * The claimed liveness: every node of a connected majority completes a new operation within this time, in
   * milliseconds.
   */
  readonly boundMs: number
  /** After a restart of all nodes, every node has all acknowledged data within this time, in milliseconds. */
  readonly restoreMs: number
  /** A day must end within ten minutes of its last fault, plus this time in milliseconds. Default: 0. */
  readonly extraMs?: number
  /**
   * Starts the cluster, its clients and its watchers. They end when the scope closes. They must not judge the `liars`,
   * of which there are none by default.
   */
  readonly start: (stage: Stage, liars?: ReadonlyArray<NodeId>) => Effect.Effect<Trial, unknown, Scope.Scope>
}

/** A setup whose trial also has its cluster or its clients in full, so that a script can drive them. */
export interface SetupWith<Parts> extends Omit<Setup, "start"> {
  readonly start: (stage: Stage, liars?: ReadonlyArray<NodeId>) => Effect.Effect<Trial & Parts, unknown, Scope.Scope>
}

/** Receives what a trial observes. */
export interface Stage {
  readonly situations: Situations<string>
  /** Reports a violation. Default: of safety, and at this moment. `needsNoFault` is as in `Violation`. */
  readonly violated: (violation: string, kind?: Violation["kind"], atMs?: number, needsNoFault?: boolean) => void
  /** Reports that a bound on cost is exceeded. Without it, report that as a violation of liveness. */
  readonly exceeded?: (bound: string) => void
}

/** The behaviour of clients. */
export interface Workload {
  /** One operation of a client, which repeats it. Fails if it gets no answer, or not the one that it needs. */
  readonly act: (client: string) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>
  /** Called after all nodes have restarted. Reads everything that must still be there, and fails without an answer. */
  readonly look: (client: string) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>
  /** The violations in everything that clients observed. */
  readonly verdict: () => ReadonlyArray<string>
  /** Counts the checks that not every day allows, for the report. Default: none. */
  readonly judged?: () => Judged
  /** The operations of clients, if they can be drawn. */
  readonly told?: () => ClientOperations
}

/** A running subject. */
export interface Trial {
  readonly cluster: Target<unknown>
  /** Called when the last fault has ended, and the majority is healed. */
  readonly faultsEnded?: () => void
  /** Returns once a new operation has completed at this node. */
  readonly insist: (node: NodeId) => Effect.Effect<void>
  /** Whether this node has its vote, or needs none. If this is given, every node must vote again once all are healed. */
  readonly votes?: (node: NodeId) => Effect.Effect<boolean>
  /** Stops the load. */
  readonly rest: Effect.Effect<void>
  /** Called after the restart of all nodes. Returns once each node has all acknowledged data. */
  readonly settle: Effect.Effect<void>
  /** Called at the end. Returns the violations in everything that clients observed. */
  readonly verdict: Effect.Effect<ReadonlyArray<string>>
  /** Called after the verdict. Says what it has judged, for the report. Default: "the subject's own checks". */
  readonly judged?: () => Judged
  /** The operations of clients, if they can be drawn. */
  readonly told?: () => ClientOperations
}

/** The operations of clients, for a picture. */
export interface ClientOperations {
  readonly operations: ReadonlyArray<Trace.Operation>
  /** The ids of the operations that show the violation. */
  readonly wrong: ReadonlyArray<number>
  /** True if they ran on a state machine alone, so that the day's messages have nothing to do with them. */
  readonly isWithoutCluster?: boolean
}

/** @deprecated Use `ClientOperations`. */
export type Told = ClientOperations

/** Wraps the network or the disk of each node, to plant a bug that a campaign must find. */
export interface Tampering {
  readonly network?: (network: NetworkService) => NetworkService
  readonly storage?: (storage: StorageService) => StorageService
}

export const tamperingForms: Forms<Tampering> = { network: "function", storage: "function" }
