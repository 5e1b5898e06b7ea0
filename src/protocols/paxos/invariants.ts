/**
 * The guarantees of Paxos, checked against everything that its acceptors have ever accepted. No single node knows that
 * history.
 *
 * @module
 */
import { Equal, type Schema } from "effect"
import * as Ballot from "../../model/Ballot.ts"
import type { Proposal } from "./messages.ts"

/**
 * The values that each acceptor has ever accepted, by ballot: `{ a1: { "1.p": ["x"] } }`. In a correct run, each ballot
 * has one value.
 */
export interface Acceptances {
  readonly [acceptor: string]: { readonly [ballot: string]: ReadonlyArray<Schema.Json> }
}

const isIn = (values: ReadonlyArray<Schema.Json>, value: Schema.Json): boolean =>
  values.some((one) => Equal.equals(one, value))

/** Records that an acceptor has accepted a proposal. Returns the same object if that is already recorded. */
export const record = (acceptances: Acceptances, acceptor: string, proposal: Proposal): Acceptances => {
  const ballot = Ballot.format(proposal.ballot)
  const values = acceptances[acceptor]?.[ballot] ?? []
  return isIn(values, proposal.value)
    ? acceptances
    : { ...acceptances, [acceptor]: { ...acceptances[acceptor], [ballot]: [...values, proposal.value] } }
}

/** Whether these acceptors form a quorum. */
export type IsQuorum = (acceptors: ReadonlyArray<string>) => boolean

/** A quorum is any set of at least `size` acceptors. */
export const atLeast = (size: number): IsQuorum => (acceptors) => acceptors.length >= size

/** The chosen values (2.2): each value that a quorum has accepted under one ballot, listed once. */
export const chosen = (acceptances: Acceptances, isQuorum: IsQuorum): ReadonlyArray<Schema.Json> => {
  const histories = Object.entries(acceptances)
  const ballots = new Set(histories.flatMap(([, history]) => Object.keys(history)))
  const found: Array<Schema.Json> = []
  for (const ballot of ballots) {
    for (const value of new Set(histories.flatMap(([, history]) => history[ballot] ?? []))) {
      const voters = histories.filter(([, history]) => isIn(history[ballot] ?? [], value))
      if (!isIn(found, value) && isQuorum(voters.map(([acceptor]) => acceptor))) found.push(value)
    }
  }
  return found
}

/** Agreement (2.1): at most one value is chosen. */
export const agree = (chosen: ReadonlyArray<Schema.Json>): boolean => chosen.length <= 1

/** Validity (2.1): only a proposed value may be chosen. */
export const valid = (chosen: ReadonlyArray<Schema.Json>, proposed: ReadonlyArray<Schema.Json>): boolean =>
  chosen.every((value) => isIn(proposed, value))
