/**
 * The messages that travel along the chain.
 *
 * @module
 */
import { Schema } from "effect"
import { OrderedLog } from "../../protocols/mod.ts"
import { Ballot, Message, NodeId, Slot } from "../../role/mod.ts"

/** Entries on their way from the head to the tail. `chain` lists the servers behind the head, in order. */
export const Pass = Message.make("Pass", { append: OrderedLog.Append.schema, chain: Schema.Array(NodeId.NodeId) })
export type Pass = typeof Pass.Type

/** The tail tells the head of `ballot` that its log below `end` has passed through every server of `chain`. */
export const Ack = Message.make("Ack", { ballot: Ballot.Ballot, end: Slot.Slot, chain: Schema.Array(NodeId.NodeId) })
export type Ack = typeof Ack.Type

/** A server tells the head of `ballot` that it lacks the entries from slot `first` on. */
export const Missing = Message.make("Missing", { ballot: Ballot.Ballot, first: Slot.Slot })
export type Missing = typeof Missing.Type
