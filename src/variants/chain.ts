/**
 * Chain replication ("Chain Replication for Supporting High Throughput and Availability", van Renesse and Schneider
 * 2004).
 *
 * @module
 */
import { Schema } from "effect"
import { LogParts, type LogProtocol, OrderedLog, Raft } from "../protocols/mod.ts"
import { Ballot, Log, Message, NodeId, send, Slot, type StepContext } from "../role/mod.ts"

/** Entries on their way from the head to the tail. `chain` lists the servers behind the head, in order. */
export const Pass = Message.make("Pass", { append: OrderedLog.Append.schema, chain: Schema.Array(NodeId.NodeId) })
export type Pass = typeof Pass.Type

/** The tail tells the head of `ballot` that its log below `end` has passed through every server of `chain`. */
export const Ack = Message.make("Ack", { ballot: Ballot.Ballot, end: Slot.Slot, chain: Schema.Array(NodeId.NodeId) })
export type Ack = typeof Ack.Type

/** A server tells the head of `ballot` that it lacks the entries from slot `first` on. */
export const Missing = Message.make("Missing", { ballot: Ballot.Ballot, first: Slot.Slot })
export type Missing = typeof Missing.Type

/** A server behind the head. `silence` counts the heartbeats since its last answer. */
const Link = Schema.Struct({ node: NodeId.NodeId, silence: Schema.Natural })

/** `links` is the chain behind the head, with the tail last. Only the head keeps it, and only in memory. */
const fields = { ...Raft.ownFields, links: Schema.Array(Link) }

/** The state of a server. Its log is the paper's history, and the entries from `chosen` on are its list `Sent`. */
export type State = OrderedLog.State<"term", typeof fields, Raft.Candidate>

type Head = OrderedLog.Leading<State>

type ChainRules = Raft.RaftRules<State, Pass | Ack | Missing>

type Action<Next = State> = LogParts.Action<Next, Raft.Internal<Pass | Ack | Missing>>

// ---------------------------------------------------------------------------------------------------------------------
// How an update travels from the head to the tail (section 3).
//
// A server syncs an entry before it passes it on. So it holds all that its successor has got from it, which is the
// paper's Update Propagation Invariant, and every server holds what reaches the tail.

/** The head hands entries to its successor. */
function* spread({ links }: Head, append: OrderedLog.Append, { self }: StepContext): Action<void> {
  const chain = links.map(({ node }) => node)
  const [successor] = chain
  if (successor !== undefined) yield* send({ ...self, node: successor }, Pass({ append, chain }))
}

/** A server appends the entries, and passes them to its successor. The tail acknowledges them. */
function* onPass(state: State, message: Pass, context: StepContext, rules: ChainRules): Action {
  const { append, chain } = message
  const { ballot, chosen, entries, first } = append
  const { self } = context
  const head = { ...self, node: ballot.node }
  if (rules.compare(ballot, state) < 0) return state
  const server = yield* LogParts.follow(state, ballot, context, rules)
  if (!OrderedLog.continues(server, append)) {
    if (!server.asked) yield* send(head, Missing({ ballot, first: OrderedLog.matchedEnd(server) }))
    return { ...server, asked: true }
  }
  const successor = chain[chain.indexOf(self.node) + 1]
  if (successor !== undefined) yield* send({ ...self, node: successor }, message)
  else yield* send(head, Ack({ ballot, end: Slot.advance(first, entries.length), chain }))
  return yield* rules.learn(OrderedLog.withEntries(server, append), ballot, chosen)
}

/** The head commits only what every server of the chain holds. */
const holdsAll = ({ links }: Head, { holders }: OrderedLog.Held): boolean =>
  links.every(({ node }) => holders.includes(node))

/** The head counts the copies that the tail vouches for. */
function* onAck(state: Head, { ballot, chain, end }: Ack, context: StepContext, rules: ChainRules): Action {
  let head = state
  for (const node of chain) {
    const from = { ...context.self, node }
    head = yield* OrderedLog.appended<State>(head, OrderedLog.Appended({ ballot, end }), { ...context, from }, rules)
  }
  return head
}

/** Whether a log that ends at this slot lacks only a few committed entries, which the head still has. */
const isNear = ({ chosen, log }: Head, end: Slot.Slot, { maxTransfer }: ChainRules): boolean =>
  end >= Math.max(Log.firstIndex(log), chosen - maxTransfer)

/** The head sends its entries from a slot on down the chain again. Servers that have them only pass them on. */
function* resend(head: Head, from: Slot.Slot, context: StepContext, rules: ChainRules): Action<void> {
  for (let first = from; first < Log.endIndex(head.log);) {
    const append = OrderedLog.appendFrom(head, first, rules.ballotOf(head, context), rules)
    yield* rules.spread(head, append, context)
    first = Slot.advance(first, append.entries.length)
  }
}

/** The head fills a gap in a server's log. A server that is far behind catches up at the next heartbeat instead. */
function* onMissing(head: Head, { ballot, first }: Missing, context: StepContext, rules: ChainRules): Action {
  if (rules.compare(ballot, head) === 0 && isNear(head, first, rules)) yield* resend(head, first, context, rules)
  return head
}

// ---------------------------------------------------------------------------------------------------------------------
// The master repairs the chain (van Renesse and Schneider 2004, section 3, "Coping with Server Failures").
//
// The paper's master is a service that Paxos replicates. Here the members elect the head as in Raft, and the head is the
// master for the rest of the chain. It may be wrong about who has failed. That is safe, because it commits only what a quorum
// holds, and the next head needs the votes of a quorum.

const isLinked = ({ links }: Head, member: NodeId.NodeId): boolean => links.some(({ node }) => node === member)

/** Failure of the head: a server with all committed entries wins the election. It begins a new chain, and extends it. */
function* onVote(
  state: State & { readonly mode: Raft.Candidate },
  vote: Raft.Vote,
  context: StepContext,
  rules: ChainRules,
): Action {
  const next: State = yield* Raft.Election.onVote(state, vote, context, rules)
  const { mode } = next
  if (mode._tag === "Leader") yield* invite({ ...next, mode }, context, rules)
  return next
}

/** Asks the members outside the chain how much of the log they hold. They fetch what they lack before they answer. */
function* invite(head: Head, context: StepContext, rules: ChainRules): Action<void> {
  const { members, self } = context
  const { chosen } = head
  const ballot = rules.ballotOf(head, context)
  const round = OrderedLog.roundBefore(head, chosen)
  const question = OrderedLog.Append({ ballot, first: chosen, round, entries: [], chosen })
  for (const node of members) if (node !== self.node && !isLinked(head, node)) yield* send({ ...self, node }, question)
}

/** Extending a chain: a member becomes the new tail once it has nearly caught up. The chain brings it the rest. */
function* extend(state: Head, answer: OrderedLog.Appended, context: StepContext, rules: ChainRules): Action {
  const { node } = context.from
  const head = yield* OrderedLog.appended<State>(state, answer, context, rules)
  const isReady = rules.compare(answer.ballot, head) === 0 && isNear(head, answer.end, rules)
  if (!isReady || isLinked(head, node)) return head
  const extended = { ...head, links: [...head.links, { node, silence: 0 }] }
  yield* resend(extended, answer.end, context, rules)
  return extended
}

/** A server that answers a heartbeat is alive. */
function* onConfirmed(state: Head, answer: LogParts.Confirmed, context: StepContext, rules: ChainRules): Action {
  const head = yield* LogParts.confirmed<State, Head>(state, answer, context, rules)
  return {
    ...head,
    links: head.links.map((link) => link.node === context.from.node ? { ...link, silence: 0 } : link),
  }
}

/**
 * Failure of the tail, and of other servers: the head removes those that have been silent for an election timeout. What is
 * in flight may have been lost with them, so it goes down the shorter chain again.
 */
function* removeSilent(state: Head, context: StepContext, rules: ChainRules): Action<Head> {
  const links = state.links
    .filter(({ silence }) => silence * rules.heartbeatMs < rules.electionTimeout.minMs)
    .map(({ node, silence }) => ({ node, silence: silence + 1 }))
  if (links.length === state.links.length) return { ...state, links }
  const head = yield* OrderedLog.decideHeld<State>({ ...state, links }, context, rules)
  yield* resend(head, head.chosen, context, rules)
  return head
}

/** With every heartbeat, the head mends the chain. */
function* onHeartbeatTimeout(state: Head, context: StepContext, rules: ChainRules): Action {
  const head = yield* removeSilent(state, context, rules)
  yield* invite(head, context, rules)
  return yield* OrderedLog.broadcastHeartbeat<State>(head, context, rules)
}

// ---------------------------------------------------------------------------------------------------------------------
// A server of chain replication: head, middle and tail in one role.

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
      spread,
      commits: (head, held) => usual.commits(head, held) && holdsAll(head, held),
    }
  },
  stand: Election.campaign,
  on: { Pass: onPass, RequestVote: Election.onRequestVote, Outdated: Election.onOutdated },
  modes: {
    Candidate: { on: { Vote: onVote } },
    Leader: {
      on: { Ack: onAck, Missing: onMissing, Appended: extend, Confirmed: onConfirmed },
      onTimer: { Heartbeat: onHeartbeatTimeout },
    },
  },
})

/** Chain replication (van Renesse and Schneider 2004): a log whose entries pass through all members, one after another. */
export const chain: LogProtocol.LogProtocol = typed
