/**
 * A server of chain replication: head, middle and tail in one role.
 *
 * @module
 */
import { OrderedLog, Raft } from "../../protocols/mod.ts"
import * as Master from "./master.ts"
import { Ack, Missing, Pass } from "./messages.ts"
import { fields } from "./state.ts"
import * as Updates from "./updates.ts"

const { Election } = Raft

/** The protocol, with the types of its state and its rules. */
export const typed = OrderedLog.make({
  name: "chain",
  leastToElect: Election.leastToElect,
  round: "term",
  state: { fields, initial: { votedFor: null, links: [] }, durable: ["votedFor"] },
  messages: [...Election.messages, Pass, Ack, Missing],
  ownModes: [Raft.Candidate],
  ownRules: Election.voting,
  unchecked: true,
  rules: (usual) => {
    const voting = Election.oneVotePerTerm(usual)
    return {
      ...voting,
      // A head that steps down forgets its chain.
      enter: (state, ballot) => ({ ...voting.enter(state, ballot), links: [] }),
      spread: Updates.spread,
      commits: (head, held) => usual.commits(head, held) && Updates.holdsAll(head, held),
    }
  },
  stand: Election.stand,
  on: { Pass: Updates.pass, RequestVote: Election.vote, Outdated: Election.outdated },
  modes: {
    Candidate: { on: { Vote: Master.elected } },
    Leader: {
      on: { Ack: Updates.acknowledged, Missing: Updates.fillGap, Appended: Master.extend, Confirmed: Master.heard },
      onTimer: { Heartbeat: Master.beat },
    },
  },
})
