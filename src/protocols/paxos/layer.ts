/**
 * Runs Paxos on a node, behind the `Consensus` interface.
 *
 * @module
 */
import * as ConsensusProtocol from "../consensus/ConsensusProtocol.ts"
import { makeRoles } from "./roles.ts"

export type { Options, Refused } from "../Roles.ts"

/** Paxos as a value. Every member is a proposer, an acceptor and a learner. */
export const paxos: ConsensusProtocol.ConsensusProtocol = ConsensusProtocol.make({
  name: "paxos",
  makeRoles: ({ patience, quorums }) => makeRoles(quorums, patience),
})

/** Starts a Paxos node and returns its `Consensus`. The node stops when the scope closes. */
export const make: ConsensusProtocol.ConsensusProtocol["make"] = paxos.make

/**
 * Starts a Paxos node and provides its `Consensus`.
 *
 * @example
 * ```ts
 * import { Consensus, Paxos } from "@synod/synod/protocols"
 * import { NodeId } from "@synod/synod/role"
 * import { Network, Storage } from "@synod/synod/serve"
 * import { Effect, Layer } from "effect"
 *
 * const id = NodeId.NodeId.make("a")
 * const node = Paxos.layer({ id, members: [id] }).pipe(Layer.provide([Network.layerMemory(), Storage.layerMemory()]))
 *
 * const lunch = Effect.flatMap(Consensus, ({ propose }) => propose("lunch", "pizza")).pipe(Effect.provide(node))
 * ```
 */
export const layer: ConsensusProtocol.ConsensusProtocol["layer"] = paxos.layer
