/**
 * The rounds of Fast Paxos, their quorums, and the value that a round may propose. A round is a ballot.
 *
 * @module
 */
import { Equal, type Schema } from "effect"
import { Paxos } from "../../protocols/mod.ts"
import { Ballot, type NodeId, type Quorum, violated } from "../../role/mod.ts"

/** The only fast round. No round comes before it, so it needs no phase 1, and any value may be proposed in it. */
export const fastRound: Ballot.Ballot = Ballot.zero

/** Whether this is the fast round. All others are classic. */
export const isFast = (ballot: Ballot.Ballot): boolean => Ballot.equals(ballot, fastRound)

/** The round that follows the fast one, with no other between them. It belongs to the member with the lowest name. */
export const recoveryRound = (members: ReadonlyArray<NodeId.NodeId>): Ballot.Ballot =>
  Ballot.above(fastRound, members.reduce((a, b) => a < b ? a : b))

/** The quorums of the classic rounds, and the number of votes that choose a value in the fast round. */
export interface Quorums extends Quorum.Quorums {
  readonly fast: number
}

/** The Quorum Requirement: any two fast quorums and any quorum of phase 1 share an acceptor. */
export const quorumsOf = (acceptors: number, classic: Quorum.Quorums): Quorums => ({
  ...classic,
  fast: Math.floor((2 * acceptors - classic.phase1) / 2) + 1,
})

/** How many of these votes are for the same value in the same round as this one. */
export const support = (votes: ReadonlyArray<Paxos.Proposal>, { ballot, value }: Paxos.Proposal): number =>
  votes.filter((vote) => Ballot.equals(vote.ballot, ballot) && Equal.equals(vote.value, value)).length

/**
 * The coordinator's rule (figure 2), for the last votes of a quorum: the most common value of their highest round. A
 * classic round has only one value. If a fast quorum may have chosen a value (O4), more than half of the quorum has
 * voted for it.
 */
export const pick = (votes: ReadonlyArray<Paxos.Proposal>): Schema.Json => {
  const { ballot } = Paxos.highest(votes) ?? violated("there is no vote to pick from")
  // In a tie, no value has been chosen. The order of the texts decides, so that the order of arrival does not matter.
  const isBetter = (a: Paxos.Proposal, b: Paxos.Proposal) => {
    const lead = support(votes, a) - support(votes, b)
    return lead === 0 ? JSON.stringify(a.value) < JSON.stringify(b.value) : lead > 0
  }
  return votes.filter((vote) => Ballot.equals(vote.ballot, ballot)).reduce((a, b) => isBetter(a, b) ? a : b).value
}
