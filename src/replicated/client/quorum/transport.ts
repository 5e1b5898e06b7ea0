/**
 * Presents the nodes of a cluster that bears lies as a single node that tells the truth.
 *
 * @module
 */
import { NodeId } from "../../../model/NodeId.ts"
import { isLast } from "../../wire/live.ts"
import type { Request, Response, Watch } from "../../wire/messages.ts"
import type { Link } from "../Link.ts"
import type { Listener, Transport } from "../Transport.ts"
import { Bundler } from "./Bundler.ts"
import type { Dependencies } from "./Dependencies.ts"
import { type Observer, Panel } from "./Panel.ts"
import { otherKeys, refuse } from "./strangers.ts"
import { Subscription } from "./Subscription.ts"

const name = "the cluster"

/** One connection. It is open while enough nodes can be reached that their word counts. */
class Quorum implements Observer {
  private state: "opening" | "open" | "closed" = "opening"
  /** Watches that wait for their position. */
  private readonly beginning = new Map<number, Watch>()
  private readonly watches = new Map<number, Subscription>()
  private endRefusal = () => {}
  private readonly panel: Panel
  private readonly bundler: Bundler
  private readonly with: Dependencies
  private readonly count: () => number
  private readonly listener: Listener

  constructor(
    transports: ReadonlyArray<Transport>,
    dependencies: Dependencies,
    count: () => number,
    listener: Listener,
  ) {
    this.with = dependencies
    this.count = count
    this.listener = listener
    this.panel = new Panel(transports, dependencies, this)
    this.bundler = new Bundler(this.panel, dependencies, count, (response) => this.answered(response))
  }

  open(): void {
    this.panel.open()
  }

  close(): void {
    this.state = "closed"
    this.bundler.close()
    for (const watch of this.watches.values()) watch.close()
    this.panel.close()
    this.endRefusal()
  }

  opened(link: Link): void {
    if (this.state === "closed") return link.close()
    this.bundler.opened(link)
    for (const watch of this.watches.values()) watch.opened(link)
    if (this.state === "open" || this.panel.connected.length <= this.with.signatories.faulty) return
    this.state = "open"
    this.listener.opened(NodeId.make("quorum"), (request) => this.send(request))
  }

  lost(): void {
    const { links, problems } = this.panel
    const { faulty } = this.with.signatories
    if (this.state === "closed") return this.panel.close()
    if (links.length - problems.size > faulty) return
    const wasOpen = this.state === "open"
    this.close()
    if (!wasOpen && [...problems.values()].filter((problem) => problem === otherKeys).length > faulty) {
      this.endRefusal = refuse(this.listener, this.with)
      return
    }
    const refusals = [...problems.values()].filter((problem) => typeof problem !== "string")
    // The same outage must read the same, whichever link failed first.
    const inOrder = [...problems].sort(([one], [other]) => links.indexOf(one) - links.indexOf(other))
    const reasons = Array.from(
      Map.groupBy(inOrder, ([, problem]) => typeof problem === "string" ? problem : "it does not take the token"),
      ([problem, all]) => `${all.map(([{ address }]) => address).join(", ")}: ${problem}`,
    )
    this.listener.lost(refusals[faulty] ?? `fewer than ${faulty + 1} nodes can be used; ${reasons.join("; ")}`)
  }

  private send(request: Request): void {
    switch (request._tag) {
      // The nodes order a request whoever leads.
      case "AwaitLeader":
        return
      case "Unwatch":
        return this.unwatch(request.id)
      case "Watch":
        this.beginning.set(request.id, request)
        return this.bundler.add(request)
      default:
        return this.bundler.add(request)
    }
  }

  private unwatch(id: number): void {
    this.beginning.delete(id)
    this.watches.get(id)?.close()
    this.watches.delete(id)
  }

  /** Takes a response from the log. */
  private answered(response: Response): void {
    const watch = this.beginning.get(response.id)
    this.respond(response)
    if (watch === undefined || response._tag !== "Watching" || !this.beginning.delete(watch.id)) return
    const { keys, signatories: { faulty } } = this.with
    const subscription = new Subscription(watch, response.next, {
      panel: this.panel,
      faulty,
      nonce: () => `${keys.publicKey} ${this.count()}`,
      respond: (response) => this.respond(response),
    })
    this.watches.set(watch.id, subscription)
    for (const link of this.panel.connected) subscription.opened(link)
  }

  private respond(response: Response): void {
    if (isLast(response)) this.unwatch(response.id)
    if (this.state === "open") this.listener.responded(response)
  }
}

/** The transport to the nodes behind these transports. It passes on only responses that a correct node has signed. */
export const make = (transports: ReadonlyArray<Transport>, dependencies: Dependencies): Transport => {
  // The client's key outlives its connections, and so must the numbers of its bundles.
  let last = 0
  return {
    address: name,
    connect: (listener) => {
      const quorum = new Quorum(transports, dependencies, () => ++last, listener)
      quorum.open()
      return () => quorum.close()
    },
  }
}
