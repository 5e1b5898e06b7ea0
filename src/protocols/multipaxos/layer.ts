/**
 * Multi-Paxos on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import * as Changeable from "../log/Changeable.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import { replicaOf, rulesOf } from "./Replica.ts"
import type { Internal } from "./messages.ts"
import type { MultiPaxosRules, ReplicaState } from "./state.ts"

export type { Options, Refused } from "../log/layer.ts"

/** Multi-Paxos, with the types of its state and its rules. */
const typed: Changeable.Changeable<ReplicaState, Internal, MultiPaxosRules> = Changeable.make({
  name: "multi-paxos",
  latest: "Replica.promised/",
  rulesOf,
  replicaOf,
  // A member without a disk needs an answer from every other member, so two of them would wait for each other.
  disksThatMayBeLost: (members) => members > 1 ? 1 : 0,
})

/** Multi-Paxos as a value, for programs that take the protocol as a parameter. */
export const multiPaxos: LogProtocol = typed

/** A protocol that differs from Multi-Paxos in some rules or handlers. */
export const variant: Changeable.Changeable<ReplicaState, Internal, MultiPaxosRules>["variant"] = typed.variant

/** Checks the options and starts nothing. Call it before you create something that only a running node needs. */
export const check: LogProtocol["check"] = multiPaxos.check

/** Starts a node of Multi-Paxos and returns its side of the log. The node stops with the scope. */
export const make: LogProtocol["make"] = multiPaxos.make

/** A node of Multi-Paxos as the `ReplicatedLog` of the services on it. */
export const layer: LogProtocol["layer"] = multiPaxos.layer
