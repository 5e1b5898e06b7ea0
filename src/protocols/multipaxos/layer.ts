/**
 * Multi-Paxos on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import type { Changeable } from "../log/Changeable.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import type { Internal, Rules } from "./Action.ts"
import { typed } from "./Replica.ts"
import type { ReplicaState } from "./state.ts"

export type { Options, Refused } from "../log/layer.ts"

/** Multi-Paxos as a value, for programs that take the protocol as a parameter. */
export const multiPaxos: LogProtocol = typed

/** A protocol that differs from Multi-Paxos in some rules or handlers. */
export const variant: Changeable<ReplicaState, Internal, Rules>["variant"] = typed.variant

/** Checks the options and starts nothing. Call it before you create something that only a running node needs. */
export const check: LogProtocol["check"] = multiPaxos.check

/** Starts a node of Multi-Paxos and returns its side of the log. The node stops with the scope. */
export const make: LogProtocol["make"] = multiPaxos.make

/** A node of Multi-Paxos as the `ReplicatedLog` of the services on it. */
export const layer: LogProtocol["layer"] = multiPaxos.layer
