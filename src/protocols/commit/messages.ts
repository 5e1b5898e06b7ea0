/**
 * The messages that all commit protocols have. The instance of an address says which transaction they are about.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import * as Message from "../../role/Message.ts"

/** The work of one participant. In a list of parts, the first belongs to the initiator: the node that began the transaction. */
export const Part = Schema.Struct({ node: NodeId, work: Schema.Json })
export type Part = typeof Part.Type

/** A client asks the participant on its node to commit. Once prepared, that participant asks the coordinator. */
export const BeginCommit = Message.make("BeginCommit", { parts: Schema.Array(Part) })
export type BeginCommit = typeof BeginCommit.Type

/** A coordinator asks a participant for its vote, and the participant asks its resource. */
export const Prepare = Message.make("Prepare", { participants: Schema.Array(NodeId), work: Schema.Json })
export type Prepare = typeof Prepare.Type

/** A resource answers its participant. */
export const Vote = Message.make("Vote", { vote: Schema.Literals(["yes", "no"]) })
export type Vote = typeof Vote.Type

/** A participant has voted yes, and has that on its disk. */
export const Prepared = Message.make("Prepared", {})
export type Prepared = typeof Prepared.Type

/** A participant has aborted, and has that on its disk. */
export const Aborted = Message.make("Aborted", {})
export type Aborted = typeof Aborted.Type

/** Tells a participant to commit. */
export const Commit = Message.make("Commit", {})
export type Commit = typeof Commit.Type

/** Tells a participant to abort. */
export const Abort = Message.make("Abort", {})
export type Abort = typeof Abort.Type

/** A participant has done as it was told. */
export const Ack = Message.make("Ack", {})
export type Ack = typeof Ack.Type

/** A participant tells its node the outcome. The initiator adds the parts that it began with. */
export const Decided = Message.make("Decided", {
  outcome: Schema.Literals(["committed", "aborted"]),
  parts: Schema.Array(Part),
})
export type Decided = typeof Decided.Type

/** The message that tells a participant this outcome. */
export const announcing = (outcome: Decided["outcome"]): Commit | Abort =>
  outcome === "committed" ? Commit({}) : Abort({})
