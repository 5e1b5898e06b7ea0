/**
 * Watches for a new leader while the current one does not answer.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { AwaitLeader, type Response } from "../wire/messages.ts"
import type { Link, LinkUser } from "./Link.ts"
import { InternalRequest, type PendingRequest } from "./PendingRequest.ts"

/**
 * Asks every connected node to report the leader as soon as it knows another one. During a search, a node does not
 * report again the leader that it named last. Otherwise two nodes that name each other would send the client back and
 * forth.
 */
export class LeaderSearch implements LinkUser {
  /** The node that did not answer as a leader. It is set during a search. */
  private left: Link | undefined
  /** The nodes with an open request, perhaps from an earlier search. */
  private readonly posted = new Set<Link>()
  /** The leader that each node has named in this search. */
  private readonly named = new Map<Link, NodeId>()
  private readonly links: ReadonlyArray<Link>
  private readonly found: (leader: NodeId) => void

  constructor(links: ReadonlyArray<Link>, found: (leader: NodeId) => void) {
    this.links = links
    this.found = found
  }

  /** Searches for a leader other than this node, unless the node itself says that it leads. */
  start(left: Link): void {
    this.left = left
    for (const link of this.links) if (link.isOpen) this.post(link)
  }

  /** Ends the search. */
  end(): void {
    if (this.left === undefined) return
    this.left = undefined
    this.named.clear()
  }

  opened(link: Link): void {
    this.posted.delete(link)
    if (this.left !== undefined) this.post(link)
  }

  lost(link: Link): void {
    this.posted.delete(link)
  }

  take(link: Link, _pending: PendingRequest, response: Response): void {
    this.posted.delete(link)
    if (response._tag !== "Leads" || this.left === undefined) return
    this.named.set(link, response.leader)
    this.found(response.leader)
  }

  private post(link: Link): void {
    if (this.posted.has(link)) return
    this.posted.add(link)
    const other = this.named.get(link) ?? (link === this.left ? null : this.left?.node ?? null)
    link.ask(new InternalRequest((id) => AwaitLeader({ id, other })), this)
  }
}
