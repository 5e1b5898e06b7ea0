/**
 * The state of a server. Its log is the paper's history, and the entries from `chosen` on are its list `Sent`.
 *
 * @module
 */
import { Schema } from "effect"
import { type LogParts, type OrderedLog, Raft } from "../../protocols/mod.ts"
import { NodeId } from "../../role/mod.ts"
import type { Ack, Missing, Pass } from "./messages.ts"

/** A server behind the head. `silence` counts the heartbeats since its last answer. */
const Link = Schema.Struct({ node: NodeId.NodeId, silence: Schema.Natural })

/** `links` is the chain behind the head, with the tail last. Only the head keeps it, and only in memory. */
export const fields = { ...Raft.ownFields, links: Schema.Array(Link) }

export type State = OrderedLog.State<"term", typeof fields, Raft.Candidate>

export type Head = OrderedLog.Leading<State>

export type Rules = Raft.Rules<State, Pass | Ack | Missing>

export type Action<Next = State> = LogParts.Action<Next, Raft.Internal<Pass | Ack | Missing>>
