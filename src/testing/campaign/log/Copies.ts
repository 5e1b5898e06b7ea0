/**
 * Checks that decided slots have enough copies. A missing copy loses data only after several more faults, which few days
 * have.
 *
 * @module
 */
import * as Ballot from "../../../model/Ballot.ts"
import * as Log from "../../../model/Log.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Configuration } from "../../../model/Configuration.ts"
import type { Event } from "../../../protocols/log/Action.ts"
import { type Entry, hasSameCommands } from "../../../protocols/log/Entry.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { Replaceable } from "../../../protocols/log/restore.ts"
import type { Stage } from "../Subject.ts"
import { ReplicaWatcher, type Said } from "./ReplicaWatcher.ts"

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
 * - a quorum holds each decided slot, at all times. A replica without a vote counts, and has caught up when it votes again;
 * - when a leader decides a slot, that quorum holds an entry of the leader's round there or behind it. Otherwise an
 *   election could prefer another log (Ongaro and Ousterhout 2014, section 5.4.2);
 * - a new leader holds everything that was decided in earlier rounds;
 * - where a vote compares logs, a replica that holds a decided slot votes for no candidate that lacks it;
 * - the snapshot of an ordered log, and of no other, names its last round. No entry of an earlier round stays behind it;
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

  protected override sent(from: NodeId, to: NodeId, { _tag }: Said): void {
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

  protected override served(from: NodeId, _to: NodeId, message: Said): void {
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
