/**
 * Proposals: values with their ballots.
 *
 * @module
 */
import { Schema } from "effect"
import * as Ballot from "../../model/Ballot.ts"

/** A value proposed under a ballot. Each ballot has at most one value. */
export const Proposal = Schema.Struct({ ballot: Ballot.Ballot, value: Schema.Json })
export type Proposal = typeof Proposal.Type

/** The proposal with the highest ballot, if there is any. */
export const highest = (proposals: Iterable<Proposal | null>): Proposal | null => {
  let highest: Proposal | null = null
  for (const proposal of proposals) {
    if (proposal !== null && (highest === null || Ballot.isGreaterThan(proposal.ballot, highest.ballot))) {
      highest = proposal
    }
  }
  return highest
}
