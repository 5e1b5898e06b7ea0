/**
 * Checks the messages and disks of the replicas of a log against their protocol. It shares only the messages with the
 * implementation.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import * as Ballot from "../../../model/Ballot.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Quorum from "../../../model/Quorum.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { Rows } from "../../../model/table/Rows.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import { allPropose } from "../../../protocols/Claims.ts"
import type { Event } from "../../../protocols/log/Action.ts"
import { Entry } from "../../../protocols/log/Entry.ts"
import type { Snapshotted } from "../../../protocols/log/events.ts"
import * as Image from "../../../protocols/log/Image.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { decode as decodeMachineImage } from "../../../replicated/machine/snapshot/Image.ts"
import { finish } from "../../../replicated/machine/snapshot/Work.ts"
import { restoring } from "../../../replicated/machine/stored/image.ts"
import { difference } from "../../../replicated/machine/stored/Stored.ts"
import type { Contents } from "../../../storage/Storage.ts"
import { plantedFailure } from "../../simulation/FaultyRows.ts"
import type { Stage } from "../Subject.ts"
import { isEmpty, unplannedCrash, valueIn } from "../watchedCluster.ts"
import { type KnownMessage, ofLeaders, ofStored, ReplicaWatcher, votes } from "./replicaChecks.ts"

type Parts = ReadonlyArray<string>

const hasStore = ([header]: Parts): boolean => header?.startsWith('{"format":"synod services","version":7,') === true

/** An image with digests in place of its states. */
const digested = (parts: Parts): string => {
  const { store, stored, ...rest } = decodeMachineImage(parts)
  const records = stored?.records.map(({ state: image, ...record }) => {
    const state = image === undefined ? undefined : finish(restoring(image))
    store?.tables.forEach(({ digest, path, service }) => {
      const rows = service === record.name ? partAt(state, path) : undefined
      if (rows instanceof Rows) rows.digest = digest
    })
    return { ...record, state: difference(state, undefined) }
  })
  return JSON.stringify([rest, stored?.chain, records])
}

/** Snapshots of the same slots must have the same text, except that each node decides which rows are in its store. */
const areSame = (one: Parts, other: Parts): boolean =>
  one.join("") === other.join("") || ((hasStore(one) || hasStore(other)) && digested(one) === digested(other))

/** What a node has claimed to others, over all its lives. */
class Commitments {
  /** The lowest ballot that it may still accept. */
  promised = Ballot.zero
  /** The ballot in which it last accepted each slot. */
  readonly accepted = new Map<number, Ballot.Ballot>()
  /** The next slot that it will decide, in its current life. */
  nextSlot = 0
  /** The end of the latest snapshot that it has reported. */
  snapshotEnd = 0
  /** The ballot in which it leads, as far as it knows. */
  leads: Ballot.Ballot | undefined
  /** The last ballot that it handed over. */
  handedOver = Ballot.zero
  /** The other nodes whose votes and acceptances it has received. */
  readonly answers: Answers = new Map()
  /** Whether it has received a message that the checks do not know. That may carry the answers of others. */
  hearsOfOthers = false
}

/** What a vote or an acceptance is for: a ballot, or a ballot and a slot. */
const questionOf = (ballot: Ballot.Ballot, slot?: number): string =>
  slot === undefined ? Ballot.format(ballot) : `${Ballot.format(ballot)} ${slot}`

/** Nodes, by the question that they have answered. */
type Answers = Map<string, Set<NodeId>>

/** Notes a node's message if it is a vote or an acceptance. */
const noteAnswer = (answers: Answers, node: NodeId, ballot: Ballot.Ballot, message: KnownMessage): void => {
  if (!votes.has(message._tag) && message._tag !== "Accepted") return
  const question = questionOf(ballot, message._tag === "Accepted" ? message.slot : undefined)
  valueIn(answers, question, () => new Set<NodeId>()).add(node)
}

const decodeImage = Schema.decodeUnknownSync(Image.Image)
const decodeEntry = Schema.decodeUnknownSync(Entry)

/**
 * Checks the invariants of a protocol at every event:
 *
 * - promises and ballots never decrease, and the disk holds what a node has claimed;
 * - a ballot has one leader, which has the votes of a quorum, and is silent once it has handed over;
 * - a slot has one decision, for ever, and nodes decide the slots in order;
 * - snapshots of the same slots are equal.
 */
export class LogChecker extends ReplicaWatcher {
  readonly #commitments = new Map<NodeId, Commitments>()
  /** The leader of each ballot. */
  readonly #leaders = new Map<string, NodeId>()
  readonly #log: Array<ReadonlyArray<Schema.Json>> = []
  /** The first snapshot that any node reported for each end. */
  readonly #snapshots = new Map<number, { readonly node: NodeId; readonly parts: ReadonlyArray<string> }>()
  /** The ballot in which each slot was last proposed. */
  readonly #proposed = new Map<number, Ballot.Ballot>()
  /** The votes and acceptances that were sent, to any node. */
  readonly #answers: Answers = new Map()

  readonly #quorums: Quorum.Quorums

  constructor(stage: Stage, protocol: LogProtocol, quorums: Quorum.Quorums = Quorum.majority(1)) {
    super(stage, protocol)
    this.#quorums = quorums
  }

  override observe(event: TraceEvent): void {
    const crash = unplannedCrash(event)
    if (crash !== undefined) this.#violated(crash)
    if (event._tag === "Started") this.#begins(event.node)
    else if (event._tag === "Restarted" && event.self.role === this.replica) this.#begins(event.self.node)
    super.observe(event)
  }

  /** Checks that the disk holds everything that a node has claimed. A node with an empty disk starts without claims. */
  override loaded(node: NodeId, found: Contents, isFirst: boolean): void {
    // When a later role starts, such as a failure detector, the replica may have claimed more since the disk was read.
    if (!isFirst) return
    const { cells, logs } = found
    if (isEmpty(found)) this.#commitments.delete(node)
    const commitments = this.#commitmentsOf(node)
    const promised = ofStored(cells.get(this.protocol.latest) ?? 0)
    if (Ballot.isLessThan(promised, commitments.promised)) {
      this.#violated(
        `${node} promised ${Ballot.format(commitments.promised)}, but its disk has ${Ballot.format(promised)}`,
      )
    }
    if (!this.vocabulary.isCommon) return
    const log = logs.get(`${this.replica}.log/`)
    const snapshot = cells.get(`${this.replica}.snapshot/`)
    const { end } = snapshot === undefined ? Image.none : decodeImage(snapshot)
    if (log !== undefined && log.firstIndex > end) {
      this.#violated(`${node} has a log from slot ${log.firstIndex} on, but a snapshot only of the slots below ${end}`)
    }
    if (end < commitments.snapshotEnd) {
      this.#violated(
        `${node} had a snapshot of the slots below ${commitments.snapshotEnd}, but its disk has one of those below ${end}`,
      )
    }
    for (const [slot, ballot] of commitments.accepted) {
      if (log !== undefined && slot < log.firstIndex) {
        commitments.accepted.delete(slot)
        continue
      }
      const stored = log?.entries[slot - log.firstIndex]
      if (stored === undefined || Ballot.isLessThan(decodeEntry(stored).ballot, ballot)) {
        this.#violated(`${node} accepted slot ${slot} in ${Ballot.format(ballot)}, but its disk does not have it`)
      }
    }
  }

  #begins(node: NodeId): void {
    const commitments = this.#commitmentsOf(node)
    commitments.nextSlot = 0
    commitments.leads = undefined
  }

  protected override sent(node: NodeId, _to: NodeId, message: KnownMessage): void {
    const ballot = this.ballotOf(message)
    if (ballot === undefined) return
    const commitments = this.#commitmentsOf(node)
    if (Ballot.isLessThan(ballot, commitments.promised)) {
      this.#violated(
        `${node} promised ${Ballot.format(commitments.promised)}, but then sent ${JSON.stringify(message)}`,
      )
    }
    commitments.promised = Ballot.max(commitments.promised, ballot)
    if (message._tag === "Accepted") commitments.accepted.set(message.slot, message.ballot)
    if (message._tag === "Handover") {
      if (!Ballot.equals(ballot, commitments.handedOver)) this.stage.situations.reached("a leader that hands over")
      commitments.handedOver = ballot
    } else if (ofLeaders.has(message._tag) && Ballot.equals(ballot, commitments.handedOver)) {
      // Its peers no longer rely on it.
      this.#violated(`${node} handed over ${Ballot.format(ballot)}, but then sent ${JSON.stringify(message)}`)
    }
    noteAnswer(this.#answers, node, ballot, message)
    this.#noteProposals(message)
  }

  protected override passedOn(message: KnownMessage): void {
    this.#noteProposals(message)
  }

  protected override received(from: NodeId, node: NodeId, message: KnownMessage): void {
    const ballot = this.ballotOf(message)
    if (ballot !== undefined && from !== node) noteAnswer(this.#commitmentsOf(node).answers, from, ballot, message)
  }

  protected override receivedUnknown(node: NodeId): void {
    this.#commitmentsOf(node).hearsOfOthers = true
  }

  /** How many nodes may have answered a question of this node, as far as it can know. It counts itself. */
  #answersAt(node: NodeId, question: string): number {
    const { answers, hearsOfOthers } = this.#commitmentsOf(node)
    const all = new Set(answers.get(question)).add(node)
    return hearsOfOthers ? all.union(new Set(this.#answers.get(question))).size : all.size
  }

  #noteProposals(message: KnownMessage): void {
    if (message._tag === "Accept") this.#proposes(message.slot, this.rank(message.ballot))
    if (message._tag === "Append") {
      for (const offset of message.entries.keys()) this.#proposes(message.first + offset, this.rank(message.ballot))
    }
  }

  #proposes(slot: number, ballot: Ballot.Ballot): void {
    const before = this.#proposed.get(slot)
    this.#proposed.set(slot, ballot)
    if (before !== undefined && Ballot.isLessThan(before, ballot)) {
      this.stage.situations.reached("a slot proposed again in a higher ballot")
    }
  }

  protected override emitted(node: NodeId, event: Event): void {
    switch (event._tag) {
      case "Leading":
        return this.#leads(node, event.ballot)
      case "Leaderless":
      case "Following": {
        const commitments = this.#commitmentsOf(node)
        const isDeposed = commitments.leads !== undefined &&
          !Ballot.equals(this.rank(commitments.leads), commitments.handedOver)
        if (isDeposed && event._tag === "Leaderless") {
          this.stage.situations.reached("a leader that steps down before another takes over")
        }
        commitments.leads = undefined
        return
      }
      case "Decided":
        return this.#decides(node, event.slot, event.commands)
      case "Snapshotted":
        return this.#snapshotted(node, event)
      case "SnapshotRefused":
        if (event.ofFiles === plantedFailure) return
        return this.#violated(`${node} received parts of different snapshots`)
      case "VoteRegained":
        return this.stage.situations.reached("a vote lost with a disk and regained")
    }
  }

  #snapshotted(node: NodeId, { end, first, parts }: Snapshotted): void {
    const commitments = this.#commitmentsOf(node)
    if (first > commitments.nextSlot && commitments.nextSlot > 0) {
      this.stage.situations.reached("a snapshot installed by a replica that was behind")
    }
    commitments.nextSlot = Math.max(commitments.nextSlot, first)
    // The disks of other logs are checked when they are loaded.
    if (end < commitments.snapshotEnd && allPropose(this.protocol)) {
      this.#violated(
        `${node} had a snapshot of the slots below ${commitments.snapshotEnd}, but now one of those below ${end}`,
      )
    }
    commitments.snapshotEnd = end
    const known = this.#snapshots.get(end)
    if (known === undefined) this.#snapshots.set(end, { node, parts })
    else if (!areSame(known.parts, parts)) {
      this.#violated(`applied state: ${known.node} and ${node} have different snapshots of the slots below ${end}`)
    }
  }

  #leads(node: NodeId, led: Ballot.Ballot): void {
    const ballot = Ballot.format(this.rank(led))
    const leader = this.#leaders.get(ballot) ?? node
    const isFirst = this.#leaders.size === 0
    if (!this.#leaders.has(ballot) && !isFirst && this.#proposed.size > this.#log.length) {
      this.stage.situations.reached("a new leader while slots are in flight")
    }
    this.#leaders.set(ballot, leader)
    this.#commitmentsOf(node).leads = led
    if (leader !== node) this.#violated(`both ${leader} and ${node} lead in ${ballot}`)
    // A protocol that votes by other messages is not judged here.
    const { phase1 } = this.#quorums
    const count = this.#answersAt(node, questionOf(this.rank(led)))
    if (count > 1 && count < phase1) {
      this.#violated(`${node} leads in ${ballot} with the votes of ${count} nodes, but needs ${phase1}`)
    }
  }

  #decides(node: NodeId, slot: number, commands: ReadonlyArray<Schema.Json>): void {
    const commitments = this.#commitmentsOf(node)
    if (slot !== commitments.nextSlot) this.#violated(`${node} decides slot ${slot} instead of ${commitments.nextSlot}`)
    commitments.nextSlot = slot + 1
    if (commitments.leads !== undefined && this.vocabulary.tags.has("Accepted")) {
      const count = this.#answersAt(node, questionOf(commitments.leads, slot))
      const { phase2 } = this.#quorums
      if (count < phase2) this.#violated(`${node} takes slot ${slot} as chosen with ${count} of ${phase2} acceptances`)
    }
    const known = this.#log[slot]
    if (known === undefined) this.#log[slot] = commands
    // Each restart reports the whole log again, and Effect would remember every pair of arrays that it has compared.
    else if (known.length !== commands.length || !known.every((command, at) => Equal.equals(command, commands[at]))) {
      this.#violated(
        `${node} decides ${JSON.stringify(commands)} for slot ${slot}, but others decided ${JSON.stringify(known)}`,
      )
    }
  }

  #commitmentsOf(node: NodeId): Commitments {
    return valueIn(this.#commitments, node, () => new Commitments())
  }

  #violated(violation: string): void {
    this.stage.violated(violation)
  }
}
