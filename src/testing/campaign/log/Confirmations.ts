/**
 * Checks the confirmations that reads and leases rely on. A read without them is stale only if another leader has just
 * decided something.
 *
 * @module
 */
import * as Ballot from "../../../model/Ballot.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Event } from "../../../protocols/log/Action.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { Stage } from "../Subject.ts"
import type { Mix } from "./Mix.ts"
import { ReplicaWatcher, type Said, votes } from "./ReplicaWatcher.ts"

/** The settings that confirmations depend on, and the true time in milliseconds. */
export interface Timing extends Pick<Mix, "quorums" | "leaseMs" | "maxDrift"> {
  readonly nowMs: () => number
}

/** The messages by which a node votes, for another node or for itself. */
const electing: ReadonlySet<Said["_tag"]> = new Set([...votes, "Prepare", "RequestVote"])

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

  protected override served(from: NodeId, to: NodeId, message: Said): void {
    if (message._tag === "ReadIndex") this.#readAtMs.set(`${from} ${message.request}`, this.#timing.nowMs())
    else if (message._tag === "ReadAt") {
      for (const request of message.requests) {
        this.#answers(from, `${to} ${request}`)
      }
    }
  }

  protected override sent(from: NodeId, _to: NodeId, message: Said): void {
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

  protected override received(from: NodeId, to: NodeId, message: Said): void {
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
    const followers = this.#confirmings.get(key) ?? new Map<NodeId, Confirming>()
    this.#confirmings.set(key, followers)
    return followers
  }

  #confirmingOf(ballot: Ballot.Ballot, follower: NodeId): Confirming {
    const followers = this.#followersOf(ballot)
    const confirming = followers.get(follower) ?? new Confirming()
    followers.set(follower, confirming)
    return confirming
  }
}
