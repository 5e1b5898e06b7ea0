/**
 * Checks the confirmations, copies and votes of a log's replicas. They find a mistake long before it loses data.
 *
 * @module
 */
import { Effect, Predicate, Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import * as Address from "../../../model/Address.ts"
import * as Ballot from "../../../model/Ballot.ts"
import type { Configuration } from "../../../model/Configuration.ts"
import * as Log from "../../../model/Log.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { majority, type Quorums } from "../../../model/Quorum.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import { allPropose } from "../../../protocols/Claims.ts"
import type { Answer, Event } from "../../../protocols/log/Action.ts"
import type { Replaceable } from "../../../protocols/log/Engine.ts"
import { type Entry, hasSameCommands } from "../../../protocols/log/Entry.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { settle } from "../../../protocols/log/settings.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import type { Internal as OfMultiPaxos } from "../../../protocols/multipaxos/messages.ts"
import { PrePrepare } from "../../../protocols/pbft/messages.ts"
import type { Internal as OfRaft } from "../../../protocols/raft/election.ts"
import { raft } from "../../../protocols/raft/layer.ts"
import { viewstamped } from "../../../protocols/viewstamped/layer.ts"
import type { Internal as OfViewstamped } from "../../../protocols/viewstamped/viewChange.ts"
import type { Role } from "../../../role/Role.ts"
import type { Contents } from "../../../storage/Storage.ts"
import { Relays } from "../Relays.ts"
import type { Stage } from "../Subject.ts"
import { isEmpty, valueIn, variantsOf, type Watcher } from "../watchedCluster.ts"
import type { LogConfig } from "./config.ts"

// ---------------------------------------------------------------------------------------------------------------------
// What the checks on replicas understand of a protocol. They find it out from its role, never from its name.

/** The messages whose meaning the checks know. Any protocol may use them. */
export type KnownMessage = OfMultiPaxos | OfRaft | OfViewstamped | Answer

/** What the checks understand of a protocol. */
interface Vocabulary {
  /** The tags of the known messages that it uses. A message of its own with such a tag may mean something else. */
  readonly tags: ReadonlySet<string>
  readonly isKnown: (message: unknown) => message is KnownMessage
  /** Whether a replica keeps its latest leadership as a ballot. If it keeps a round, each round has one leader. */
  readonly keepsBallots: boolean
  /** Whether the protocol has the state and the disk of the common parts of logs. */
  readonly isCommon: boolean
  /** Whether the protocol uses the signed messages of PBFT. */
  readonly signs: boolean
}

const optionsWith = (quorums: Quorums) => Effect.runSync(settle(quorums))

const roleOf = ({ makeReplica }: LogProtocol): Role => makeReplica(optionsWith(majority(3)))

const messagesOf = ({ receives, sends }: Role): ReadonlyArray<SchemaAST.AST> =>
  [receives.ast, sends.ast].flatMap(variantsOf)

const tagsOf = (message: SchemaAST.AST): ReadonlyArray<string> =>
  (SchemaAST.isObjects(message) ? message.propertySignatures : [])
    .flatMap(({ name, type }) => name === "_tag" && SchemaAST.isLiteral(type) ? [String(type.literal)] : [])

export const vocabularyOf: (protocol: LogProtocol) => Vocabulary = memoize((protocol: LogProtocol): Vocabulary => {
  // The checks take a ballot for one of the whole log. Without a leader, it may be that of a single slot.
  const hasLeader = !allPropose(protocol)
  const known = new Set((hasLeader ? [multiPaxos, raft, viewstamped] : []).map(roleOf).flatMap(messagesOf))
  const role = roleOf(protocol)
  const tags = new Set(messagesOf(role).filter((message) => known.has(message)).flatMap(tagsOf))
  const members = ["a", "b", "c"].map((name) => NodeId.make(name))
  const initial = role.initial({ self: Address.make(NodeId.make("a"), role.name), members })
  return {
    tags,
    isCommon: hasLeader && "whole" in initial,
    signs: messagesOf(role).includes(PrePrepare.schema.ast),
    isKnown: (message): message is KnownMessage =>
      Predicate.hasProperty(message, "_tag") && tags.has(String(message._tag)),
    keepsBallots: typeof Reflect.get(initial, protocol.latest.slice(protocol.latest.indexOf(".") + 1, -1)) !== "number",
  }
})

/** The quorums that a protocol counts with if its settings name these. */
export const quorumsOf = ({ engineOf }: LogProtocol, given: Quorums): Quorums =>
  engineOf(optionsWith(given)).quorums ?? given

// ---------------------------------------------------------------------------------------------------------------------
// The base of the checks. It picks the events of replicas out of a day, and gives them types.

/** The messages by which a node supports a candidate. */
export const votes: ReadonlySet<KnownMessage["_tag"]> = new Set(["Promise", "Vote", "DoViewChange"])

/** The messages that only a leader sends. */
export const ofLeaders: ReadonlySet<KnownMessage["_tag"]> = new Set([
  "Accept",
  "Append",
  "Heartbeat",
  "Confirm",
  "Learn",
  "Part",
])

/** The node whose word a message is, if the message names it. */
const authorOf = (message: KnownMessage): NodeId | undefined =>
  "ballot" in message && (ofLeaders.has(message._tag) || message._tag === "Prepare" || message._tag === "Handover")
    ? message.ballot.node
    : undefined

/** The leadership of a round that has one leader. */
const ofRound = (round: number): Ballot.Ballot => ({ ...Ballot.zero, round })

const decodeBallot = Schema.decodeUnknownSync(Ballot.Ballot)

/** A leadership as a replica keeps it: a round, or a ballot. */
export const ofStored = (stored: unknown): Ballot.Ballot =>
  typeof stored === "number" ? ofRound(stored) : decodeBallot(stored)

/** A check overrides the methods for the events that it needs. */
export abstract class ReplicaWatcher implements Watcher {
  protected readonly stage: Stage
  protected readonly protocol: LogProtocol
  /** The name of the role. A node may have other roles, such as a failure detector. */
  protected readonly replica: string
  protected readonly vocabulary: Vocabulary
  readonly #relays: Relays
  #hasReported = false

  constructor(stage: Stage, protocol: LogProtocol) {
    this.stage = stage
    this.protocol = protocol
    this.vocabulary = vocabularyOf(protocol)
    this.#relays = new Relays(this.vocabulary.isKnown)
    this.replica = allPropose(protocol) ? roleOf(protocol).name : protocol.latest.slice(0, protocol.latest.indexOf("."))
  }

  /** A replica sends another a message of its own. */
  protected sent(_from: NodeId, _to: NodeId, _message: KnownMessage): void {}

  /** A replica passes on the message of another. */
  protected passedOn(_message: KnownMessage): void {}

  /** A client asks a replica, or a replica answers a client. */
  protected served(_from: NodeId, _to: NodeId, _message: KnownMessage): void {}

  /** A replica receives a message from another. */
  protected received(_from: NodeId, _to: NodeId, _message: KnownMessage): void {}

  /** A replica receives a message that its protocol adds to the known ones. */
  protected receivedUnknown(_to: NodeId): void {}

  protected emitted(_node: NodeId, _event: Event): void {}

  /** A replica has started, or has changed its state. The state may not be on its disk yet. */
  protected changed(_node: NodeId, _state: Replaceable): void {}

  loaded(_node: NodeId, _found: Contents, _isFirst: boolean): void {}

  // The role of a replica has only these events and states.
  observe(event: TraceEvent): void {
    const { replica } = this
    switch (event._tag) {
      case "Sent": {
        const { from, message, to } = event
        if (!this.vocabulary.isKnown(message)) return
        if (from.role === replica && to.role === replica) this.#sent(from.node, to.node, message)
        else if (from.role === replica || to.role === replica) this.served(from.node, to.node, message)
        return
      }
      case "Received": {
        const { from, message, to } = event
        if (from.role === replica && to.role === replica) this.#received(from.node, to.node, message)
        return
      }
      case "Emitted":
        if (event.self.role === replica) this.emitted(event.self.node, event.event as Event)
        return
      case "Changed":
        if (event.self.role === replica) this.changed(event.self.node, event.state as Replaceable)
    }
  }

  #sent(from: NodeId, to: NodeId, message: KnownMessage): void {
    // A relay may have rebuilt the message from the fields of an envelope.
    const isOfAnother = (authorOf(message) ?? from) !== from
    if (isOfAnother || this.#relays.passesOn(from, message)) this.passedOn(message)
    else this.sent(from, to, message)
  }

  #received(from: NodeId, to: NodeId, message: unknown): void {
    if (this.vocabulary.tags.size === 0) return
    this.#relays.received(from, to, message)
    if (this.vocabulary.isKnown(message)) this.received(from, to, message)
    else this.receivedUnknown(to)
  }

  /** A leadership without the name of its leader, unless leaders of the same round differ by their names. */
  protected rank(ballot: Ballot.Ballot): Ballot.Ballot {
    return this.vocabulary.keepsBallots ? ballot : ofRound(ballot.round)
  }

  /** The rank of the leadership in which the sender of a message takes part. */
  protected ballotOf(message: KnownMessage): Ballot.Ballot | undefined {
    if ("ballot" in message) return this.rank(message.ballot)
    if ("promised" in message) return this.rank(message.promised)
    if ("term" in message) return ofRound(message.term)
    return "view" in message ? ofRound(message.view) : undefined
  }

  /** The rank of the latest leadership in which a replica takes part. */
  protected latestOf(state: Replaceable): Ballot.Ballot {
    return this.rank(ofStored(Reflect.get(state, this.protocol.latest.slice(this.replica.length + 1, -1))))
  }

  /** Reports a violation, unless this check has reported one already. The others mostly follow from the first. */
  protected violatedOnce(violation: string): void {
    if (!this.#hasReported) this.stage.violated(violation)
    this.#hasReported = true
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Checks the confirmations that reads and leases rely on. A read without them is stale only if another leader has just
// decided something.

/** The settings that confirmations depend on, and the true time in milliseconds. */
interface Timing extends Pick<LogConfig, "quorums" | "leaseMs" | "maxDrift"> {
  readonly nowMs: () => number
}

/** The messages by which a node votes, for another node or for itself. */
const electing: ReadonlySet<KnownMessage["_tag"]> = new Set([...votes, "Prepare", "RequestVote"])

/** The confirmations of one leadership by one follower, in true time. */
class Confirming {
  /** When the follower first received each question, by its round and heartbeat. */
  readonly askedAtMs = new Map<string, number>()
  /** When it received the latest question that it has answered. A lease binds it from then on. */
  boundAtMs = -Infinity
  sentAtMs = -Infinity
  receivedAtMs = -Infinity
}

const questionOf = ({ beat, round }: { readonly beat?: number; readonly round: number }): string => `${round} ${beat}`

/**
 * - A leader answers a read only if a quorum has confirmed it since the read began, or at most a lease earlier.
 * - A replica that has confirmed a leader elects no other for a lease, unless that leader hands over.
 */
export class Confirmations extends ReplicaWatcher {
  readonly #timing: Timing
  /** By leadership, and then by follower. */
  readonly #confirmings = new Map<string, Map<NodeId, Confirming>>()
  /** When each read began, by its node and number. */
  readonly #readAtMs = new Map<string, number>()
  /** The last leadership of each node. */
  readonly #led = new Map<NodeId, Ballot.Ballot>()
  #latest = { ballot: Ballot.zero, isHandedOver: false }

  constructor(stage: Stage, protocol: LogProtocol, timing: Timing) {
    super(stage, protocol)
    this.#timing = timing
  }

  protected override served(from: NodeId, to: NodeId, message: KnownMessage): void {
    if (message._tag === "ReadIndex") this.#readAtMs.set(`${from} ${message.request}`, this.#timing.nowMs())
    else if (message._tag === "ReadAt") {
      for (const request of message.requests) {
        this.#answers(from, `${to} ${request}`)
      }
    }
  }

  protected override sent(from: NodeId, _to: NodeId, message: KnownMessage): void {
    const ballot = this.ballotOf(message)
    if (message._tag === "Confirmed") {
      const confirming = this.#confirmingOf(message.ballot, from)
      confirming.sentAtMs = this.#timing.nowMs()
      confirming.boundAtMs = Math.max(confirming.boundAtMs, confirming.askedAtMs.get(questionOf(message)) ?? -Infinity)
    } else if (ballot !== undefined && electing.has(message._tag)) this.#elects(from, ballot)
    else if (message._tag === "Handover" && Ballot.equals(this.rank(message.ballot), this.#latest.ballot)) {
      this.#latest.isHandedOver = true
    }
  }

  protected override received(from: NodeId, to: NodeId, message: KnownMessage): void {
    if (message._tag === "Confirmed") this.#confirmingOf(message.ballot, from).receivedAtMs = this.#timing.nowMs()
    if (message._tag !== "Confirm" || this.#timing.leaseMs === null) return
    const { askedAtMs } = this.#confirmingOf(message.ballot, to)
    if (!askedAtMs.has(questionOf(message))) askedAtMs.set(questionOf(message), this.#timing.nowMs())
  }

  protected override emitted(node: NodeId, event: Event): void {
    if (event._tag !== "Leading") return
    const ballot = this.rank(event.ballot)
    this.#elects(node, ballot)
    this.#led.set(node, ballot)
    if (Ballot.isGreaterThan(ballot, this.#latest.ballot)) this.#latest = { ballot, isHandedOver: false }
  }

  #answers(leader: NodeId, read: string): void {
    const { leaseMs, quorums: { phase2 } } = this.#timing
    const [ballot, readAtMs] = [this.#led.get(leader), this.#readAtMs.get(read)]
    if (ballot === undefined || readAtMs === undefined) return
    const isFresh = ({ receivedAtMs, sentAtMs }: Confirming) =>
      Math.min(sentAtMs, receivedAtMs) >= readAtMs - (leaseMs ?? 0)
    const count = 1 + [...this.#followersOf(ballot).values()].filter(isFresh).length
    if (count < phase2) this.violatedOnce(`${leader} answers a read with ${count} of ${phase2} confirmations`)
  }

  #elects(node: NodeId, ballot: Ballot.Ballot): void {
    const { leaseMs, maxDrift, nowMs } = this.#timing
    const { ballot: latest, isHandedOver } = this.#latest
    if (leaseMs === null || isHandedOver || !Ballot.isGreaterThan(ballot, latest)) return
    const sinceMs = Math.ceil(nowMs() - this.#confirmingOf(latest, node).boundAtMs)
    if (sinceMs >= leaseMs / (1 + maxDrift)) return
    this.violatedOnce(
      `${node} votes in round ${ballot.round} only ${sinceMs} ms after it gave a lease of ${leaseMs} ms`,
    )
  }

  #followersOf(ballot: Ballot.Ballot): Map<NodeId, Confirming> {
    const key = Ballot.format(this.rank(ballot))
    return valueIn(this.#confirmings, key, () => new Map<NodeId, Confirming>())
  }

  #confirmingOf(ballot: Ballot.Ballot, follower: NodeId): Confirming {
    const followers = this.#followersOf(ballot)
    return valueIn(followers, follower, () => new Confirming())
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Checks that decided slots have enough copies. A missing copy loses data only after several more faults, which few days
// have.

/** The commands of a slot, and a round in which they were decided already. */
interface Decision extends Pick<Entry, "commands"> {
  readonly round: number
  /** Whether the entry is of that round too. Then every log that ends later holds it. */
  readonly isOfRound: boolean
}

/** The first slot at which a log no longer has the entry that it had. */
const firstLost = (before: Replaceable["log"], after: Replaceable["log"]): number => {
  const change = Log.diff(before, after)
  return change === undefined ? Infinity : Math.min(Log.endIndex(after), change.writes[0]?.index ?? Infinity)
}

/**
 * Looks into the state of every replica:
 *
 * - a quorum holds each decided slot, at all times. A replica without a vote counts, and has caught up when it votes
 *   again;
 * - when a leader decides a slot, that quorum holds an entry of the leader's round there or behind it. Otherwise an
 *   election could prefer another log (Ongaro and Ousterhout 2014, section 5.4.2);
 * - a new leader holds everything that was decided in earlier rounds;
 * - where a vote compares logs, a replica that holds a decided slot votes for no candidate that lacks it;
 * - the snapshot of an ordered log, and of no other, names its last round. No entry of an earlier round stays behind
 *   it;
 * - a read index covers only decided slots.
 */
export class Copies extends ReplicaWatcher {
  readonly #configuration: Pick<Configuration, "members" | "quorums">
  readonly #states = new Map<NodeId, Replaceable>()
  readonly #decisions = new Map<number, Decision>()
  /** The round in which each node leads. */
  readonly #leads = new Map<NodeId, number>()
  /** How many slots were decided when each node last began to wait for its vote. */
  readonly #owed = new Map<NodeId, number>()
  #latestRound = 0

  constructor(stage: Stage, protocol: LogProtocol, configuration: Pick<Configuration, "members" | "quorums">) {
    super(stage, protocol)
    this.#configuration = configuration
  }

  protected override changed(node: NodeId, state: Replaceable): void {
    const before = this.#states.get(node)
    this.#states.set(node, state)
    if (before?.snapshot !== state.snapshot) this.#checkSnapshot(node, state)
    if (!state.whole && before?.whole !== false) this.#owed.set(node, this.#decisions.size)
    if (before === undefined || !state.whole || (before.whole && before.log === state.log)) return
    const [first, end] = before.whole
      ? [firstLost(before.log, state.log), Log.endIndex(before.log)]
      : [0, this.#decisions.size]
    for (let slot = Math.max(first, state.snapshot.end); slot < end; slot++) {
      if (this.#holds(state, slot)) continue
      this.#count(slot, 0)
      if (!before.whole && slot < (this.#owed.get(node) ?? 0)) {
        this.violatedOnce(`${node} votes again without slot ${slot}, which was decided before it lost its disk`)
      }
    }
  }

  protected override sent(from: NodeId, to: NodeId, { _tag }: KnownMessage): void {
    if (_tag !== "Vote") return
    const [voter, candidate] = [this.#states.get(from), this.#states.get(to)]
    if (voter === undefined || candidate?.mode._tag !== "Candidate") return
    for (let slot: number = candidate.chosen; slot < Log.endIndex(voter.log); slot++) {
      const decision = this.#decisions.get(slot)
      if (!decision?.isOfRound || this.#holds(candidate, slot) || !this.#holds(voter, slot)) continue
      // An empty entry of another round looks like the decided one.
      if (slot >= voter.snapshot.end && Log.get(voter.log, slot)?.ballot.round !== decision.round) continue
      this.violatedOnce(`${from} holds the decided slot ${slot}, but votes for ${to}, which lacks it`)
    }
  }

  protected override served(from: NodeId, _to: NodeId, message: KnownMessage): void {
    const { size } = this.#decisions
    if (message._tag !== "ReadAt" || message.slot <= size) return
    this.violatedOnce(`${from} gives the read index ${message.slot}, but only ${size} slots are decided`)
  }

  protected override emitted(node: NodeId, event: Event): void {
    if (event._tag === "Leading") this.#beginsToLead(node, event.ballot)
    else if (event._tag === "Leaderless" || event._tag === "Following") this.#leads.delete(node)
    else if (event._tag === "Decided" && !this.#decisions.has(event.slot)) {
      const { commands, slot } = event
      const round = this.#leads.get(node)
      const log = this.#states.get(node)?.log
      const isOfRound = log !== undefined && round !== undefined && Log.get(log, slot)?.ballot.round === round
      this.#decisions.set(slot, { commands, round: round ?? this.#latestRound, isOfRound })
      this.#count(slot, round ?? 0)
    }
  }

  #checkSnapshot(node: NodeId, state: Replaceable): void {
    const { end, round } = state.snapshot
    const isOrdered = "matched" in state
    if (end > 0 && isOrdered !== (round !== undefined)) {
      this.violatedOnce(`the snapshot of ${node} ${isOrdered ? "lacks its last round" : "is that of an ordered log"}`)
    }
    const next = Log.get(state.log, end)?.ballot.round
    if (next === undefined || round === undefined || next >= round) return
    this.violatedOnce(`${node} keeps an entry of round ${next} behind a snapshot that ends in round ${round}`)
  }

  #beginsToLead(node: NodeId, ballot: Ballot.Ballot): void {
    this.#leads.set(node, ballot.round)
    this.#latestRound = Math.max(this.#latestRound, ballot.round)
    const state = this.#states.get(node)
    if (state === undefined) return
    for (let slot: number = state.chosen; slot < this.#decisions.size; slot++) {
      const decision = this.#decisions.get(slot)
      if (decision === undefined || decision.round >= ballot.round || this.#holds(state, slot)) continue
      this.violatedOnce(`${node} leads in ${Ballot.format(ballot)} without the decided slot ${slot}`)
    }
  }

  /** Whether a replica holds what was decided for a slot, if anything was, in a log that has reached this round. */
  #holds({ log, snapshot }: Replaceable, slot: number, round = 0): boolean {
    const [decision, entry] = [this.#decisions.get(slot), Log.get(log, slot)]
    if (decision === undefined || slot < snapshot.end) return true
    if (entry === undefined || !hasSameCommands(entry, decision)) return false
    return [entry, Log.last(log)].some((one) => one !== undefined && one.ballot.round >= round)
  }

  #count(slot: number, round: number): void {
    const { members, quorums: { phase2 } } = this.#configuration
    const lacking = [...this.#states].filter(([, state]) => state.whole && !this.#holds(state, slot, round))
    if (members.length - lacking.length >= phase2) return
    const what = round === 0 ? "it" : `it or an entry of round ${round}`
    const nodes = lacking.map(([node]) => node).join(", ")
    this.violatedOnce(`slot ${slot} is decided and needs ${phase2} copies, but these nodes lack ${what}: ${nodes}`)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Checks how replicas vote, over all their lives and disks. A wrong vote elects a second leader only in a close election.

/** The messages that count towards a quorum. */
const counting: ReadonlySet<KnownMessage["_tag"]> = new Set([...votes, "Accepted", "Appended", "Confirmed"])

/** What a node has done with its vote. */
class Voter {
  /** The latest leadership in which it has supported another node. */
  supported = Ballot.zero
  /** The node's last vote for another node. */
  voted: { readonly ballot: Ballot.Ballot; readonly node: NodeId } | undefined
  /** While it has no vote: the members that have answered it since its disk was new, and where each stood then. */
  answers: Map<NodeId, Ballot.Ballot> | undefined
  /** Whether its last state had a vote. */
  isWhole = true
  /** Whether the node has read its disk since its last state. */
  isStarting = false
}

/**
 * - A replica votes for one node per leadership, and never goes back to an earlier leadership.
 * - After a lost disk, nothing that it says counts until all others have answered it, except in a cluster of two.
 */
export class Votes extends ReplicaWatcher {
  readonly #members: ReadonlyArray<NodeId>
  readonly #voters = new Map<NodeId, Voter>()

  constructor(stage: Stage, protocol: LogProtocol, { members }: Pick<Configuration, "members">) {
    super(stage, protocol)
    this.#members = members
  }

  override loaded(node: NodeId, found: Contents, isFirst: boolean): void {
    const voter = this.#voterOf(node)
    if (isFirst) voter.isStarting = true
    const hasRun = voter.supported.round > 0 || voter.answers !== undefined
    if (isFirst && hasRun && isEmpty(found)) voter.answers = new Map()
  }

  protected override sent(from: NodeId, to: NodeId, message: KnownMessage): void {
    const { answers, supported } = this.#voterOf(to)
    if (answers !== undefined && !answers.has(from)) {
      if (message._tag === "Rejoined") {
        answers.set(from, "latest" in message ? ofRound(message.latest) : message.promised)
      } // An empty disk cannot tell a node what it has voted for.
      else if (message._tag === "Blank" && supported.round === 0) answers.set(from, Ballot.zero)
    }
    const ballot = counting.has(message._tag) ? this.ballotOf(message) : undefined
    const voter = this.#voterOf(from)
    if (ballot === undefined || (this.#members.length === 2 && voter.answers !== undefined)) return
    if (this.#isWaiting(from)) this.violatedOnce(`${from} has no vote, but sent ${JSON.stringify(message)}`)
    if (Ballot.isLessThan(ballot, voter.supported)) {
      this.violatedOnce(`${from} took part in round ${voter.supported.round}, but then sent ${JSON.stringify(message)}`)
    }
    voter.supported = ballot
    if (!votes.has(message._tag)) return
    // A promise may go to a relay.
    const candidate = message._tag === "Promise" ? message.ballot.node : to
    this.#elects(from, candidate, ballot)
    voter.voted = { ballot, node: candidate }
  }

  protected override emitted(node: NodeId, event: Event): void {
    const voter = this.#voterOf(node)
    if (event._tag === "VoteLost") voter.answers ??= new Map()
    else if (event._tag === "VoteRegained") {
      if (this.#isWaiting(node)) this.violatedOnce(`${node} votes again before all others have answered it`)
      voter.answers = undefined
    } else if (event._tag === "Leading") {
      if (this.#isWaiting(node)) this.violatedOnce(`${node} has no vote, but leads`)
      this.#elects(node, node, this.rank(event.ballot))
    }
  }

  protected override changed(node: NodeId, state: Replaceable): void {
    const voter = this.#voterOf(node)
    const regains = state.whole && !voter.isWhole
    const { isStarting } = voter
    voter.isWhole = state.whole
    voter.isStarting = false
    if (!regains) return
    if (isStarting) return this.violatedOnce(`${node} had no vote, but has one after a restart`)
    const latest = this.latestOf(state)
    const least = [...voter.answers?.values() ?? []].reduce((a, b) => Ballot.max(a, b), voter.supported)
    if (Ballot.isLessThan(latest, least)) {
      this.violatedOnce(`${node} may have voted in round ${least.round}, but votes again from round ${latest.round}`)
    }
  }

  /** A node that has all answers may vote, even if it crashed before it could say so. */
  #isWaiting(node: NodeId): boolean {
    const { answers } = this.#voterOf(node)
    // A protocol that recovers by other messages is not judged here.
    return this.vocabulary.tags.has("Rejoined") && answers !== undefined && answers.size < this.#members.length - 1
  }

  #elects(from: NodeId, node: NodeId, ballot: Ballot.Ballot): void {
    const { voted } = this.#voterOf(from)
    if (voted === undefined || voted.node === node || !Ballot.equals(voted.ballot, ballot)) return
    this.violatedOnce(`${from} votes for both ${voted.node} and ${node} in round ${ballot.round}`)
  }

  #voterOf(node: NodeId): Voter {
    return valueIn(this.#voters, node, () => new Voter())
  }
}
