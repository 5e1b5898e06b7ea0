/**
 * The messages of EPaxos. All but the last two are the paper's.
 *
 * @module
 */
import { Schema } from "effect"
import { GenericProtocol } from "../../protocols/mod.ts"
import { Ballot, Message, NodeId } from "../../role/mod.ts"
import { Deps, Id } from "./Deps.ts"

/** A command, with the dependencies that its owner gave it: the paper's `initCmd` and `initDep`. */
export const Proposal = Schema.Struct({ command: GenericProtocol.Command, deps: Deps })
export type Proposal = typeof Proposal.Type

/** What the replicas agree on in one instance: the paper's `cmd` and `dep`. */
export const Value = Schema.Struct({ command: Schema.NullOr(GenericProtocol.Command), deps: Deps })
export type Value = typeof Value.Type

/** The value of an instance that a recovery has given up. */
export const nop: Value = { command: null, deps: [] }

/** What a replica holds of an instance, besides its promise. */
export const Vote = Schema.Struct({
  phase: Schema.Literals(["initial", "preaccepted", "accepted", "committed"]),
  /** The ballot in which it accepted the value: the paper's `abal`. */
  accepted: Ballot.Ballot,
  value: Value,
  proposal: Schema.NullOr(Proposal),
})
export type Vote = typeof Vote.Type

/** An instance that conflicts with a proposal, where neither is known to depend on the other. */
export const Rival = Schema.Struct({ id: Id, isCommitted: Schema.Boolean })
export type Rival = typeof Rival.Type

const inBallot = { id: Id, ballot: Ballot.Ballot }

/** The owner of an instance asks for further dependencies. If it names a `delegate`, that peer's answer is final. */
export const PreAccept = Message.make("PreAccept", {
  id: Id,
  proposal: Proposal,
  delegate: Schema.NullOr(NodeId.NodeId),
})
export const PreAcceptOK = Message.make("PreAcceptOK", { id: Id, deps: Deps })

/** Phase 2 of Paxos. */
export const Accept = Message.make("Accept", { ...inBallot, value: Value })
export const AcceptOK = Message.make("AcceptOK", inBallot)

export const Commit = Message.make("Commit", { id: Id, value: Value })

/** Phase 1 of Paxos. */
export const Recover = Message.make("Recover", inBallot)
export const RecoverOK = Message.make("RecoverOK", { ...inBallot, vote: Vote })

/** A recovery asks what speaks against a proposal that may have taken the fast path. */
export const Validate = Message.make("Validate", { ...inBallot, proposal: Proposal })
export const ValidateOK = Message.make("ValidateOK", { ...inBallot, rivals: Schema.Array(Rival) })

/** A recovery waits, and its proposal has so many supporters that none of its rivals has taken the fast path. */
export const Waiting = Message.make("Waiting", { id: Id })

/** A replica asks for the commits that it has missed. */
export const CatchUp = Message.make("CatchUp", { committed: Deps })
export const CatchUpOK = Message.make("CatchUpOK", { commits: Schema.Array(Commit.schema) })

export const messages = [
  PreAccept,
  PreAcceptOK,
  Accept,
  AcceptOK,
  Commit,
  Recover,
  RecoverOK,
  Validate,
  ValidateOK,
  Waiting,
  CatchUp,
  CatchUpOK,
] as const

const Between = Schema.Union(messages.map(({ schema }) => schema))
/** What replicas send to each other. */
export type Between = typeof Between.Type

const Received = Schema.Union([GenericProtocol.Submit.schema, Between])
/** What a replica handles. */
export type Received = typeof Received.Type

const Event = Schema.Union([GenericProtocol.Committed.schema, GenericProtocol.Executed.schema])
/** What a replica reports. */
export type Event = typeof Event.Type
