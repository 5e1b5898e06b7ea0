/**
 * Multi-Paxos as the shared actions of all logs see it. A leadership is a ballot, and to take part in it is to promise it.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Command from "../../role/Command.ts"
import { bySize } from "../log/quorums.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import type { Follower, PreCandidate } from "../log/state.ts"
import { isHigher } from "./accepted.ts"
import { lags, learn, refuse } from "./acceptor.ts"
import type { Rules } from "./Action.ts"
import { stand } from "./election.ts"
import { Rejoining, type ReplicaState } from "./state.ts"

/** A replica that rejoins follows a leader like any other, but stays in its mode: it has no vote yet. */
const become = (state: ReplicaState, mode: Follower | PreCandidate): ReturnType<Rules["become"]> =>
  state.mode._tag === "Rejoining" && mode._tag === "Follower"
    ? Command.become(state, Rejoining({ ...state.mode, leader: mode.leader }))
    : Command.become(state, mode)

/** An acceptor takes part in a ballot unless it has promised a higher one (PMS 2.2, P1a). */
const isCurrent = ({ promised }: ReplicaState, ballot: Ballot.Ballot): boolean => !Ballot.isLessThan(ballot, promised)

/** The rules of a replica with these settings. `final` has the changes of a variant. */
export const rulesOf = (options: ReplicaOptions, final: () => Rules): Rules => ({
  ...options,
  ...bySize(final),
  isOrdered: false,
  compare: (ballot, { promised }) => Ballot.compare(ballot, promised),
  ballotOf: ({ promised }) => promised,
  enter: (state, promised) => ({ ...state, promised }),
  become,
  refuse,
  learn,
  question: ({ chosen }) => ({ first: chosen }),
  wouldVote: (state, { first }) => !lags(state, first, final()),
  stand: (state, situation) => stand(state, situation, final()),
  promises: isCurrent,
  accepts: isCurrent,
  prefers: isHigher,
})
