/**
 * The commit protocols as values, with their claims. Campaigns, the conformance suite and the bench share this list.
 *
 * @module
 */
import type { Layer } from "effect"
import type { AtomicCommit } from "../../protocols/AtomicCommit.ts"
import type { FaultTolerantOptions, Needs } from "../../protocols/commit/mod.ts"
import type { LogProtocol } from "../../protocols/log/LiteralProtocol.ts"
import { multiPaxos } from "../../protocols/multipaxos/mod.ts"
import * as PaxosCommit from "../../protocols/paxos-commit/mod.ts"
import * as ThreePhaseCommit from "../../protocols/three-phase-commit/mod.ts"
import * as TwoPhaseCommit from "../../protocols/two-phase-commit/mod.ts"
import type { FaultClass } from "../faults/Fault.ts"

/** A commit protocol and its claims. */
export interface CommitProtocol {
  /** The protocol's name on the command line. */
  readonly name: string
  /** The classes of faults under which it is safe. */
  readonly bears: ReadonlyArray<FaultClass>
  /** Whether every transaction ends while a minority of the coordinators stays away. If not, it ignores `faults`. */
  readonly isFaultTolerant: boolean
  /** Whether its nodes delete the records of ended transactions, as those of `Commit.start` do. Default: false. */
  readonly deletesRecords?: boolean
  readonly layer: (options: FaultTolerantOptions) => Layer.Layer<AtomicCommit, Error, Needs>
}

const bears = ["crash", "omission", "timing"] as const

/** Two-phase commit, coordinated by the first member. */
export const twoPhase: CommitProtocol = {
  name: "two-phase-commit",
  bears,
  isFaultTolerant: false,
  deletesRecords: true,
  layer: ({ faults: _, ...options }) =>
    TwoPhaseCommit.layer({ ...options, coordinator: options.members[0] ?? options.id }),
}

/** Two-phase commit, with its coordinator on this log. */
export const twoPhaseOn = (log: LogProtocol): CommitProtocol => ({
  name: `two-phase-commit-${log.name}`,
  bears,
  isFaultTolerant: true,
  deletesRecords: true,
  // The log keeps few slots, so that replicas that lag need snapshots.
  layer: (options) => TwoPhaseCommit.layerReplicated({ ...options, log, pace: { keep: 8 } }),
})

/** Three-phase commit. It takes silence for a crash, so it tolerates nothing else. */
export const threePhase: CommitProtocol = {
  name: "three-phase-commit",
  bears: ["crash"],
  isFaultTolerant: false,
  deletesRecords: true,
  layer: ({ faults: _, ...options }) => ThreePhaseCommit.layer(options),
}

/** Paxos Commit. */
export const paxos: CommitProtocol = {
  name: "paxos-commit",
  bears,
  isFaultTolerant: true,
  deletesRecords: true,
  layer: PaxosCommit.layer,
}

/** One protocol for each layer. */
export const all: ReadonlyArray<CommitProtocol> = [twoPhase, twoPhaseOn(multiPaxos), threePhase, paxos]
