/**
 * The base of the checks on the replicas of a log. It picks their events out of a day, and gives them types.
 *
 * @module
 */
import { Schema } from "effect"
import * as Ballot from "../../../model/Ballot.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import type { Event } from "../../../protocols/log/Action.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { Replaceable } from "../../../protocols/log/restore.ts"
import type { Contents } from "../../../storage/Storage.ts"
import type { Stage } from "../Subject.ts"
import type { Watcher } from "../watchedCluster.ts"
import { type Said, type Vocabulary, vocabularyOf } from "./vocabulary.ts"

export type { Said }

/** The messages by which a node supports a candidate. */
export const votes: ReadonlySet<Said["_tag"]> = new Set(["Promise", "Vote", "DoViewChange"])

/** The leadership of a round that has one leader. */
export const ofRound = (round: number): Ballot.Ballot => ({ ...Ballot.zero, round })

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
  #hasReported = false

  constructor(stage: Stage, protocol: LogProtocol) {
    this.stage = stage
    this.protocol = protocol
    this.vocabulary = vocabularyOf(protocol)
    this.replica = protocol.latest.slice(0, protocol.latest.indexOf("."))
  }

  /** A replica sends a message to another. */
  protected sent(_from: NodeId, _to: NodeId, _message: Said): void {}

  /** A client asks a replica, or a replica answers a client. */
  protected served(_from: NodeId, _to: NodeId, _message: Said): void {}

  /** A replica receives a message from another. */
  protected received(_from: NodeId, _to: NodeId, _message: Said): void {}

  protected emitted(_node: NodeId, _event: Event): void {}

  /** A replica has started, or has changed its state. The state may not be on its disk yet. */
  protected changed(_node: NodeId, _state: Replaceable): void {}

  loaded(_node: NodeId, _found: Contents, _isFirst: boolean): void {}

  // The role of a replica has only these events and states. Messages of a protocol's own are left out.
  observe(event: TraceEvent): void {
    const { replica } = this
    switch (event._tag) {
      case "Sent": {
        const { from, message, to } = event
        if (!this.vocabulary.isKnown(message)) return
        if (from.role === replica && to.role === replica) this.sent(from.node, to.node, message)
        else if (from.role === replica || to.role === replica) this.served(from.node, to.node, message)
        return
      }
      case "Received": {
        const { from, message, to } = event
        if (from.role === replica && to.role === replica && this.vocabulary.isKnown(message)) {
          this.received(from.node, to.node, message)
        }
        return
      }
      case "Emitted":
        if (event.self.role === replica) this.emitted(event.self.node, event.event as Event)
        return
      case "Changed":
        if (event.self.role === replica) this.changed(event.self.node, event.state as Replaceable)
    }
  }

  /** A leadership without the name of its leader, unless leaders of the same round differ by their names. */
  protected rank(ballot: Ballot.Ballot): Ballot.Ballot {
    return this.vocabulary.keepsBallots ? ballot : ofRound(ballot.round)
  }

  /** The rank of the leadership in which the sender of a message takes part. */
  protected ballotOf(message: Said): Ballot.Ballot | undefined {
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
