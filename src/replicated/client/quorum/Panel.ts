/**
 * The links of a client to all nodes of a cluster that bears lies. It checks which node has said what.
 *
 * @module
 */
import { Effect } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Request, Response } from "../../wire/messages.ts"
import type { TokenRefused } from "../errors.ts"
import { Question } from "../Inquiry.ts"
import { type Asker, Link } from "../Link.ts"
import type { Transport } from "../Transport.ts"
import { vetted } from "../vetted.ts"
import type { Dependencies } from "./Dependencies.ts"
import { problemWith } from "./strangers.ts"

/** A request to one node. */
export interface Poll {
  readonly request: (id: number) => Request
  readonly farewell?: (id: number) => Request
  /** The text that the node must have signed, given the digest of its responses, and how many it has sent before. */
  readonly statement: (digest: string, count: number) => string
  /** Whether a text could still change anything. If not, its signature is not checked. */
  readonly matters: () => boolean
  /** Takes responses that the node has signed, in order. */
  readonly hear: (node: NodeId, text: string) => void
  /** The node will say no more, or has said something that it has not signed. */
  readonly fail: () => void
}

/** Hears of changes of the links. */
export interface Observer {
  readonly opened: (link: Link) => void
  readonly lost: () => void
}

/** The first and the longest pause before a link opens again. */
const [firstPauseMs, longestPauseMs] = [50, 1000]

/** A poll at one link. It checks the node's messages one after the other. */
class Asked extends Question {
  private readonly unchecked: Array<Response> = []
  private count = 0
  private readonly poll: Poll
  private readonly node: NodeId
  private readonly with: Dependencies

  constructor(poll: Poll, node: NodeId, dependencies: Dependencies) {
    super(poll.request, () => {})
    this.poll = poll
    this.node = node
    this.with = dependencies
  }

  override farewell(id: number): Request | undefined {
    return this.poll.farewell?.(id)
  }

  take(response: Response): void {
    if (this.unchecked.push(response) === 1) this.checkNext()
  }

  fail(): void {
    if (this.isOver) return
    this.end()
    this.poll.fail()
  }

  private checkNext(): void {
    const { node, poll, unchecked: [response], with: { fork, keys } } = this
    if (response === undefined || this.isOver || !poll.matters()) return
    if (response._tag !== "Attested" || !response.text.isWellFormed()) return this.fail()
    const { signature, text } = response
    const check = Effect.flatMap(
      keys.digest(text),
      (digest) => keys.verify(node, poll.statement(digest, this.count++), signature),
    )
    fork(Effect.map(check, (isSigned) => {
      if (!isSigned) return this.fail()
      if (!this.isOver) poll.hear(node, text)
      this.unchecked.shift()
      this.checkNext()
    }))
  }
}

/** Keeps a link to every node open, until it is closed. */
export class Panel implements Asker {
  readonly links: ReadonlyArray<Link>
  /** Why each link that is not open was lost. */
  readonly problems = new Map<Link, string | TokenRefused>()
  private readonly pauses = new Map<Link, { readonly ms: number; readonly cancel: () => void }>()
  private readonly observer: Observer
  private readonly with: Dependencies

  constructor(transports: ReadonlyArray<Transport>, dependencies: Dependencies, observer: Observer) {
    this.with = dependencies
    this.observer = observer
    this.links = transports.map((transport) =>
      new Link(vetted(transport, (cluster, verdict) => verdict(problemWith(dependencies, cluster))), dependencies.after)
    )
    for (const link of this.links) link.tell(this)
  }

  /** The links over which a poll can go now. */
  get connected(): ReadonlyArray<Link> {
    return this.links.filter(({ isOpen }) => isOpen)
  }

  open(): void {
    for (const link of this.links) link.open()
  }

  close(): void {
    for (const { cancel } of this.pauses.values()) cancel()
    for (const link of this.links) link.close()
  }

  /** Polls the node of an open link. Returns a function that ends the poll. */
  ask(link: Link, poll: Poll): () => void {
    if (link.node === undefined) throw new Error(`${link.address} has never been open`)
    const asked = new Asked(poll, link.node, this.with)
    link.ask(asked, this)
    return () => asked.end()
  }

  opened(link: Link): void {
    this.problems.delete(link)
    this.pauses.delete(link)
    this.observer.opened(link)
  }

  lost(link: Link, problem: string | TokenRefused): void {
    const ms = Math.min(2 * (this.pauses.get(link)?.ms ?? firstPauseMs / 2), longestPauseMs)
    this.pauses.set(link, { ms, cancel: this.with.after(ms, () => link.open()) })
    this.problems.set(link, problem)
    this.observer.lost()
  }

  take(_link: Link, inquiry: unknown, response: Response): void {
    if (inquiry instanceof Asked) inquiry.take(response)
  }

  retry(): void {}

  slow(): void {}

  silent(): void {}
}
