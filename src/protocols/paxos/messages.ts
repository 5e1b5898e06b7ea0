/**
 * The messages between the roles of Paxos, with the paper's names.
 *
 * @module
 */
import { Schema } from "effect"
import { Ballot } from "../../model/Ballot.ts"
import * as Message from "../../role/Message.ts"
import { Proposal } from "./Proposal.ts"

export { Decided, Learn, Propose } from "../consensus/messages.ts"

/** Phase 1a: a proposer asks an acceptor to reject every ballot below `ballot` from now on. */
export interface Prepare {
  readonly _tag: "Prepare"
  readonly ballot: Ballot
}
export const Prepare: Message.Message<Prepare> = Message.make("Prepare", { ballot: Ballot })

/** Phase 1b: an acceptor promises that, and reports the last proposal that it has accepted, if any. */
export interface Promise {
  readonly _tag: "Promise"
  readonly ballot: Ballot
  readonly accepted: Proposal | null
}
export const Promise: Message.Message<Promise> = Message.make("Promise", {
  ballot: Ballot,
  accepted: Schema.NullOr(Proposal),
})

/** Phase 2a: a proposer asks an acceptor to accept a proposal. */
export interface Accept {
  readonly _tag: "Accept"
  readonly proposal: Proposal
}
export const Accept: Message.Message<Accept> = Message.make("Accept", { proposal: Proposal })

/** Phase 2b: an acceptor tells a learner the last proposal that it has accepted. */
export interface Accepted {
  readonly _tag: "Accepted"
  readonly proposal: Proposal
}
export const Accepted: Message.Message<Accepted> = Message.make("Accepted", { proposal: Proposal })

/** An acceptor rejects a ballot, and reports the higher one that it has promised (2.2, the end). */
export interface Nack {
  readonly _tag: "Nack"
  readonly promised: Ballot
}
export const Nack: Message.Message<Nack> = Message.make("Nack", { promised: Ballot })

/** A learner asks an acceptor for the last proposal that it has accepted (2.3). */
export interface Ask {
  readonly _tag: "Ask"
}
export const Ask: Message.Message<Ask> = Message.make("Ask", {})
