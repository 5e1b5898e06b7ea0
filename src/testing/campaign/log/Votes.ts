/**
 * Checks how replicas vote, over all their lives and disks. A wrong vote elects a second leader only in a close election.
 *
 * @module
 */
import * as Ballot from "../../../model/Ballot.ts"
import type { Configuration } from "../../../model/Configuration.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Event } from "../../../protocols/log/Action.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { Replaceable } from "../../../protocols/log/restore.ts"
import type { Contents } from "../../../storage/Storage.ts"
import type { Stage } from "../Subject.ts"
import { isEmpty } from "../watchedCluster.ts"
import { ofRound, ReplicaWatcher, type Said, votes } from "./ReplicaWatcher.ts"

/** The messages that count towards a quorum. */
const counting: ReadonlySet<Said["_tag"]> = new Set([...votes, "Accepted", "Appended", "Confirmed"])

/** What a node has done with its vote. */
class Voter {
  /** The latest leadership in which it has supported another node. */
  supported = Ballot.zero
  /** Its last vote for another node. */
  voted: { readonly ballot: Ballot.Ballot; readonly node: NodeId } | undefined
  /** While it has no vote: the members that have answered it since its disk was new, and where each stood then. */
  answers: Map<NodeId, Ballot.Ballot> | undefined
  /** Whether its last state had a vote. */
  isWhole = true
  /** Whether it has read its disk since its last state. */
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

  protected override sent(from: NodeId, to: NodeId, message: Said): void {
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
    this.#elects(from, to, ballot)
    voter.voted = { ballot, node: to }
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
    const voter = this.#voters.get(node) ?? new Voter()
    this.#voters.set(node, voter)
    return voter
  }
}
