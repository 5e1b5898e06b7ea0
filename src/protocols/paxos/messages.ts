/**
 * The messages between the roles of Paxos, with the paper's names.
 *
 * @module
 */
import { Schema } from "effect"
import * as Ballot from "../../model/Ballot.ts"
import * as Message from "../../role/Message.ts"

/** A value proposed under a ballot. Each ballot has at most one value. */
export const Proposal = Schema.Struct({ ballot: Ballot.Ballot, value: Schema.Json })
export type Proposal = typeof Proposal.Type

/** The proposal with the highest ballot, if there is any. */
export const highest = (proposals: Iterable<Proposal | null>): Proposal | null => {
  let highest: Proposal | null = null
  for (const proposal of proposals) {
    if (proposal !== null && (highest === null || Ballot.isGreaterThan(proposal.ballot, highest.ballot))) {
      highest = proposal
    }
  }
  return highest
}

export { Decided, Learn, Propose } from "../consensus/messages.ts"

/** Phase 1a: a proposer asks an acceptor to reject every ballot below `ballot` from now on. */
export const Prepare = Message.make("Prepare", { ballot: Ballot.Ballot })
export type Prepare = typeof Prepare.Type

/** Phase 1b: an acceptor promises that, and reports the last proposal that it has accepted, if any. */
export const Promise = Message.make("Promise", { ballot: Ballot.Ballot, accepted: Schema.NullOr(Proposal) })
export type Promise = typeof Promise.Type

/** Phase 2a: a proposer asks an acceptor to accept a proposal. */
export const Accept = Message.make("Accept", { proposal: Proposal })
export type Accept = typeof Accept.Type

/** Phase 2b: an acceptor tells a learner the last proposal that it has accepted. */
export const Accepted = Message.make("Accepted", { proposal: Proposal })
export type Accepted = typeof Accepted.Type

/** An acceptor rejects a ballot, and reports the higher one that it has promised (2.2, the end). */
export const Nack = Message.make("Nack", { promised: Ballot.Ballot })
export type Nack = typeof Nack.Type

/** A learner asks an acceptor for the last proposal that it has accepted (2.3). */
export const Ask = Message.make("Ask", {})
export type Ask = typeof Ask.Type
