/**
 * Fast Paxos as a value.
 *
 * @module
 */
import { ConsensusProtocol } from "../../protocols/mod.ts"
import { Acceptor } from "./Acceptor.ts"
import { makeLearner } from "./Learner.ts"
import { makeProposer } from "./Proposer.ts"
import { quorumsOf } from "./rounds.ts"

/**
 * Fast Paxos (Lamport 2006). Any node decides in one round trip, unless proposals collide or no fast quorum is up. It
 * makes progress while a classic quorum is up.
 */
export const fastPaxos: ConsensusProtocol.ConsensusProtocol = ConsensusProtocol.make({
  name: "fast-paxos",
  makeRoles: ({ patience, quorums: classic, size }) => {
    const quorums = quorumsOf(size, classic)
    return [Acceptor, makeProposer(quorums, patience), makeLearner(quorums, patience.poll)]
  },
})
