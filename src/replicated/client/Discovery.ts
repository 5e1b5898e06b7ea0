/**
 * Keeps a client's links in step with the members of the cluster.
 *
 * @module
 */
import * as Location from "../../model/Location.ts"
import * as View from "../../model/View.ts"
import { AskStatus, type Response } from "../wire/messages.ts"
import { type Inquiry, Question } from "./Inquiry.ts"
import type { Asker, Link } from "./Link.ts"
import type { Route } from "./Route.ts"
import type { Transport } from "./Transport.ts"

/** Makes the transport to a node that a view names; `undefined` if the client does not need or understand its address. */
export type TransportTo = (contact: View.Contact) => Transport | undefined

/** Reaches the nodes of a view at their ports for clients. `reach` takes `HOST:PORT`. */
export const atClientPort = (reach: (address: string) => Transport): TransportTo => ({ address }) => {
  const location = Location.parse(address)
  const port = location && `${location.host}:${location.clientPort}`
  return port !== undefined && URL.canParse(`ws://${port}`) ? reach(port) : undefined
}

/**
 * Asks each connected node to report its next view. A client uses only the nodes that it was given until the cluster
 * changes for the first time. It returns to them when it has lost all others, because the cluster may have moved back.
 */
export class Discovery implements Asker {
  private view = 1
  private readonly discovered = new Set<Link>()
  /** The given links to addresses that the cluster has left. */
  private readonly retired = new Set<Link>()
  /** The links that have failed since one was last opened. */
  private readonly failed = new Set<Link>()
  private readonly links: Array<Link>
  private readonly routes: ReadonlyArray<Route>
  private readonly transportTo: TransportTo
  private readonly linkOf: (transport: Transport) => Link

  /** Changes `links` in place. `linkOf` makes a link that all other users of links listen to. */
  constructor(
    links: Array<Link>,
    routes: ReadonlyArray<Route>,
    transportTo: TransportTo,
    linkOf: (transport: Transport) => Link,
  ) {
    this.links = links
    this.routes = routes
    this.transportTo = transportTo
    this.linkOf = linkOf
    for (const link of links) link.tell(this)
  }

  /** Adds links to the new nodes of a view, and drops those to addresses that the cluster has left. */
  hear(view: View.View): void {
    if (view.number <= this.view) return
    this.view = view.number
    const current = new Set(View.nodesOf(view).map((contact) => this.linkTo(contact)))
    const vacated = new Set(view.vacated.map((contact) => this.transportTo(contact)?.address))
    const gone = this.links.filter((link) =>
      !current.has(link) && (this.discovered.has(link) || vacated.has(link.address))
    )
    for (const link of gone) {
      this.links.splice(this.links.indexOf(link), 1)
      if (!this.discovered.delete(link)) this.retired.add(link)
    }
    for (const route of this.routes) route.enter(view)
    for (const link of gone) link.drop("it has left the cluster")
  }

  /** Forgets the number of the latest view. A restored cluster counts its views from 1. */
  startOver(): void {
    this.view = 1
  }

  /** Whether this is a discovered link to a node that the client also reaches by an address that it was given. */
  isAlias(link: Link): boolean {
    const { discovered, links } = this
    return discovered.has(link) &&
      links.some((other) => !discovered.has(other) && other.isOpen && other.node === link.node)
  }

  opened(link: Link): void {
    this.failed.clear()
    link.ask(new Question((id) => AskStatus({ id, afterView: this.view }), () => {}), this)
  }

  take(link: Link, _question: Inquiry, response: Response): void {
    if (response._tag !== "Status" || response.view === undefined) return
    this.hear(response.view)
    if (link.isOpen) this.opened(link)
  }

  lost(link: Link): void {
    const { failed, links, retired } = this
    if (retired.size === 0 || !links.includes(link)) return
    failed.add(link)
    if (!links.every((one) => failed.has(one))) return
    const back = [...retired].filter((old) => links.every(({ address }) => address !== old.address))
    if (back.length === 0) return
    for (const old of back) {
      retired.delete(old)
      // A route that was made after the link was retired does not listen to it yet.
      for (const route of this.routes) route.listen(old)
    }
    links.push(...back)
    // If the cluster has not moved, the same view retires them again.
    this.view = Math.max(1, this.view - 1)
  }

  slow(): void {}

  silent(): void {}

  retry(): void {}

  private linkTo(contact: View.Contact): Link | undefined {
    const transport = this.transportTo(contact)
    if (transport === undefined) return undefined
    let link = this.links.find(({ address }) => address === transport.address)
    if (link === undefined) {
      link = this.linkOf(transport)
      link.tell(this)
      this.links.push(link)
      this.discovered.add(link)
    }
    if (!link.isOpen) link.node = contact.node
    return link
  }
}
