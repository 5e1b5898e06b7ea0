/**
 * The messages between the proposers and acceptors of CASPaxos.
 *
 * @module
 */
import { Schema } from "effect"
import { Ballot, Message } from "../../role/mod.ts"

/** The state of a register. */
export const Contents = Schema.Struct({
  value: Schema.Json,
  /** For each node, the round in which it made its last change. A retry finds here whether its change was adopted. */
  changedIn: Schema.Record(Schema.String, Schema.Natural),
})
export type Contents = typeof Contents.Type

/** The state of a register, proposed under a ballot. */
export const Proposal = Schema.Struct({ ballot: Ballot.Ballot, contents: Contents })
export type Proposal = typeof Proposal.Type

/** What every acceptor holds at first: an empty register, under a ballot that no proposer uses. */
export const empty: Proposal = { ballot: Ballot.zero, contents: { value: null, changedIn: {} } }

/** A proposer asks an acceptor to reject every ballot below this one. */
export const Prepare = Message.make("Prepare", { ballot: Ballot.Ballot })

/** An acceptor confirms a `Prepare`, with the last proposal that it has accepted. */
export const Promise = Message.make("Promise", { ballot: Ballot.Ballot, accepted: Proposal })

/** A proposer asks an acceptor to accept the register's new state. */
export const Accept = Message.make("Accept", { proposal: Proposal })

/** An acceptor confirms an `Accept`. */
export const Accepted = Message.make("Accepted", { ballot: Ballot.Ballot })

/** An acceptor rejects a ballot, and reports the round of the higher one that it has seen. */
export const Conflict = Message.make("Conflict", { ballot: Ballot.Ballot, round: Schema.Natural })
