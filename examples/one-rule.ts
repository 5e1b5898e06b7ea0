/**
 * Variants that change one rule or one handler. Each is a protocol of its own, so every command takes it:
 * `deno run -A examples/one-rule.ts explore --protocol hasty-paxos` shows why that one is wrong.
 *
 * @module
 */
import { main } from "@synod/synod/cli"
import { LogParts, MultiPaxos, Paxos, Raft, Viewstamped } from "@synod/synod/protocols"
import { Ballot, Role } from "@synod/synod/role"

/** A replica gives its pre-vote whatever the log of the one that asks. Votes still compare logs. */
export const eagerRaft = Raft.variant({
  name: "eager-raft",
  rules: () => ({ wouldVote: () => true }),
})

/** A leader commits only what all members hold, so none of them may fail. */
export const unanimousRaft = Raft.variant({
  name: "unanimous-raft",
  nodesThatMayFail: () => 0,
  disksThatMayBeLost: () => 0,
  rules: () => ({ chooses: (nodes, members) => nodes.length === members.length }),
})

/** The members take turns as primary from the last to the first. */
export const reversedViewstamped = Viewstamped.variant({
  name: "reversed-viewstamped",
  firstLeader: "elected",
  rules: ({ primaryOf }) => ({ primaryOf: (view, members) => primaryOf(view, members.toReversed()) }),
})

/** An acceptor does not answer a candidate whose ballot is too low. */
export const quietMultiPaxos = MultiPaxos.variant({
  name: "quiet-multi-paxos",
  on: {
    Prepare: (state, prepare, _, { original }) =>
      Ballot.isLessThan(prepare.ballot, state.promised) ? Role.ignore(state) : original(state, prepare),
  },
})

/** Raft without pre-vote: a replica without a leader stands when it times out, unless it has no vote or a lease binds it. */
export const plainRaft = Raft.variant({
  name: "plain-raft",
  onTimer: {
    Election: (state, context, { original, rules }) =>
      state.whole && !state.bound && LogParts.leaderOf(state) === null ? rules.stand(state, context) : original(state),
  },
})

/** Wrong: a proposer proposes its own value, whatever the acceptors have accepted. */
export const hastyPaxos = Paxos.variant({
  name: "hasty-paxos",
  rules: () => ({ select: (_, own) => own }),
})

if (import.meta.main) {
  main({ protocols: [eagerRaft, unanimousRaft, reversedViewstamped, quietMultiPaxos, plainRaft, hastyPaxos] })
}
