/**
 * The rules of Paxos that a variant may change.
 *
 * @module
 */
import type { Schema } from "effect"
import * as Ballot from "../../model/Ballot.ts"
import type { Quorums, Sets } from "../../model/Quorum.ts"
import { highest, type Proposal } from "./messages.ts"

/** The rules of an acceptor. `promised` is the highest ballot that it has promised. */
export interface AcceptorRules {
  /** Phase 1b: whether it may promise this ballot. */
  readonly promises: (ballot: Ballot.Ballot, promised: Ballot.Ballot) => boolean
  /** Phase 2b: whether it may accept a proposal of this ballot. */
  readonly accepts: (ballot: Ballot.Ballot, promised: Ballot.Ballot) => boolean
}

/** The rules of all three roles. */
export interface Rules extends AcceptorRules, Sets {
  /** Phase 2a: the value to propose, given what each acceptor of a quorum has accepted, and the client's value. */
  readonly select: (accepted: ReadonlyArray<Proposal | null>, own: Schema.Json) => Schema.Json
}

/** An acceptor takes part in a ballot unless it has promised a higher one ("Paxos Made Simple", 2.2, P1a). */
export const acceptorRules: AcceptorRules = {
  promises: (ballot, promised) => !Ballot.isLessThan(ballot, promised),
  accepts: (ballot, promised) => !Ballot.isLessThan(ballot, promised),
}

/** The rules of the paper, with quorums of these sizes. */
export const rulesOf = ({ phase1, phase2 }: Quorums): Rules => ({
  ...acceptorRules,
  elects: (nodes) => nodes.length >= phase1,
  chooses: (nodes) => nodes.length >= phase2,
  // P2c: the value of the highest accepted proposal, or else the client's.
  select: (accepted, own) => (highest(accepted) ?? { value: own }).value,
})
