/**
 * The messages that Paxos Commit adds to those of every commit protocol. Each participant's vote is an instance of
 * Paxos. One message between a leader and an acceptor serves all instances of a transaction.
 *
 * @module
 */
import { Schema } from "effect"
import { Ballot } from "../../model/Ballot.ts"
import { NodeId } from "../../model/NodeId.ts"
import * as Message from "../../role/Message.ts"

/** Values under one ballot, by the participant whose instance they are for. Only ballot 0 may leave instances out. */
export const Proposal = Schema.Struct({
  ballot: Ballot,
  values: Schema.Record(Schema.String, Schema.Literals(["prepared", "aborted"])),
})
export type Proposal = typeof Proposal.Type

/** Phase 2a of ballot 0: a participant proposes "prepared" in its own instance. */
export const Voted = Message.make("Voted", { participant: NodeId, participants: Schema.Array(NodeId) })
export type Voted = typeof Voted.Type

/** A participant in doubt asks a leader for the outcome. */
export const Inquire = Message.make("Inquire", { participants: Schema.Array(NodeId) })
export type Inquire = typeof Inquire.Type

/** A leader asks an acceptor to reject every lower ballot. */
export const Phase1a = Message.make("Phase1a", { ballot: Ballot })
export type Phase1a = typeof Phase1a.Type

/** An acceptor promises that, and reports what it accepted last. */
export const Phase1b = Message.make("Phase1b", { ballot: Ballot, accepted: Proposal })
export type Phase1b = typeof Phase1b.Type

/** A leader asks an acceptor to accept a value in every instance. */
export const Phase2a = Message.make("Phase2a", { proposal: Proposal })
export type Phase2a = typeof Phase2a.Type

/** An acceptor has accepted a value in every instance. */
export const Phase2b = Message.make("Phase2b", { proposal: Proposal })
export type Phase2b = typeof Phase2b.Type

/** An acceptor rejects a ballot, and reports the higher one that it has promised. */
export const Nack = Message.make("Nack", { promised: Ballot })
export type Nack = typeof Nack.Type
