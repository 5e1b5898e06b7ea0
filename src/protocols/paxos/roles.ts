/**
 * Combines the three roles of Paxos.
 *
 * @module
 */
import type { Quorums } from "../../model/Quorum.ts"
import type { Role } from "../../role/Role.ts"
import { type Patience, patience } from "../Patience.ts"
import { Acceptor } from "./Acceptor.ts"
import { makeLearner } from "./Learner.ts"
import { makeProposer } from "./Proposer.ts"

export { type Patience, patience } from "../Patience.ts"

/** The three roles that each member of a Paxos group runs. */
export const makeRoles = (quorums: Quorums, { backoff, poll, timeout }: Patience = patience): ReadonlyArray<Role> => [
  Acceptor,
  makeProposer(quorums, { backoff, timeout }),
  makeLearner(quorums, poll),
]
