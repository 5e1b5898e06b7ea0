/**
 * Raft on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import type { Changeable } from "../log/Changeable.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import type { Internal, Rules } from "./election.ts"
import { typed } from "./Replica.ts"
import type { RaftState } from "./state.ts"

export type { Options, Refused } from "../log/layer.ts"

/** Raft as a value, for programs that take the protocol as a parameter. */
export const raft: LogProtocol = typed

/** A protocol that differs from Raft in some rules or handlers. */
export const variant: Changeable<RaftState, Internal, Rules>["variant"] = typed.variant

/** A node of Raft as the `ReplicatedLog` of the services on it. */
export const layer: LogProtocol["layer"] = raft.layer
