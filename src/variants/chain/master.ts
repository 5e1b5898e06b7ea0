/**
 * The master repairs the chain (van Renesse and Schneider 2004, section 3, "Coping with Server Failures").
 *
 * The paper's master is a service that Paxos replicates. Here the members elect the head as in Raft, and the head is the
 * master for the rest of the chain. It may be wrong about who has failed. That is safe, because it commits only what a quorum
 * holds, and the next head needs the votes of a quorum.
 *
 * @module
 */
import { LogParts, OrderedLog, Raft } from "../../protocols/mod.ts"
import { type NodeId, send, type Situation } from "../../role/mod.ts"
import type { Action, Head, Rules, State } from "./state.ts"
import { isNear, resend } from "./updates.ts"

const isLinked = ({ links }: Head, member: NodeId.NodeId): boolean => links.some(({ node }) => node === member)

/** Failure of the head: a server with all committed entries wins the election. It begins a new chain, and extends it. */
export function* elected(
  state: State & { readonly mode: Raft.Candidate },
  vote: Raft.Vote,
  situation: Situation,
  rules: Rules,
): Action {
  const next: State = yield* Raft.Election.elected(state, vote, situation, rules)
  const { mode } = next
  if (mode._tag === "Leader") yield* invite({ ...next, mode }, situation, rules)
  return next
}

/** Asks the members outside the chain how much of the log they hold. They fetch what they lack before they answer. */
function* invite(head: Head, situation: Situation, rules: Rules): Action<void> {
  const { members, self } = situation
  const { chosen } = head
  const ballot = rules.ballotOf(head, situation)
  const round = OrderedLog.roundBefore(head, chosen)
  const question = OrderedLog.Append({ ballot, first: chosen, round, entries: [], chosen })
  for (const node of members) if (node !== self.node && !isLinked(head, node)) yield* send({ ...self, node }, question)
}

/** Extending a chain: a member becomes the new tail once it has nearly caught up. The chain brings it the rest. */
export function* extend(state: Head, answer: OrderedLog.Appended, situation: Situation, rules: Rules): Action {
  const { node } = situation.from
  const head = yield* OrderedLog.appended<State>(state, answer, situation, rules)
  const isReady = rules.compare(answer.ballot, head) === 0 && isNear(head, answer.end, rules)
  if (!isReady || isLinked(head, node)) return head
  const extended = { ...head, links: [...head.links, { node, silence: 0 }] }
  yield* resend(extended, answer.end, situation, rules)
  return extended
}

/** A server that answers a heartbeat is alive. */
export function* heard(state: Head, answer: LogParts.Confirmed, situation: Situation, rules: Rules): Action {
  const head = yield* LogParts.confirmed<State, Head>(state, answer, situation, rules)
  return {
    ...head,
    links: head.links.map((link) => link.node === situation.from.node ? { ...link, silence: 0 } : link),
  }
}

/**
 * Failure of the tail, and of other servers: the head removes those that have been silent for an election timeout. What is
 * in flight may have been lost with them, so it goes down the shorter chain again.
 */
function* remove(state: Head, situation: Situation, rules: Rules): Action<Head> {
  const links = state.links
    .filter(({ silence }) => silence * rules.heartbeatMs < rules.electionTimeout.minMs)
    .map(({ node, silence }) => ({ node, silence: silence + 1 }))
  if (links.length === state.links.length) return { ...state, links }
  const head = yield* OrderedLog.decideHeld<State>({ ...state, links }, situation, rules)
  yield* resend(head, head.chosen, situation, rules)
  return head
}

/** With every heartbeat, the head mends the chain. */
export function* beat(state: Head, situation: Situation, rules: Rules): Action {
  const head = yield* remove(state, situation, rules)
  yield* invite(head, situation, rules)
  return yield* OrderedLog.beat<State>(head, situation, rules)
}
