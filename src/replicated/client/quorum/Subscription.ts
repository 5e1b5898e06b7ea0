/**
 * A watch at all nodes, from a position on which they have agreed in the log.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import { decodeResponses } from "../../wire/frames.ts"
import { type Response, Unavailable, Unwatch, Watch } from "../../wire/messages.ts"
import { statements } from "../../wire/signed.ts"
import type { Link } from "../Link.ts"
import type { Panel } from "./Panel.ts"
import { Tally } from "./Tally.ts"

/** What a subscription works with. */
export interface Dependencies {
  readonly panel: Panel
  readonly faulty: number
  /** Makes a text that no other watch has. */
  readonly nonce: () => string
  readonly respond: (response: Response) => void
}

/** A watch that is under way. If too many nodes end it, it asks its client to begin again, so that the log says why. */
export class Subscription {
  private readonly watch: Watch
  private readonly tally: Tally
  private readonly polls = new Map<Link, () => void>()
  /** The links whose nodes have ended the watch. */
  private readonly ended = new Set<Link>()
  private isClosed = false
  private readonly with: Dependencies

  /** The changes below `next` need not be sent. */
  constructor(watch: Watch, next: number, dependencies: Dependencies) {
    this.watch = watch
    this.with = dependencies
    this.tally = new Tally(watch.id, next, dependencies.faulty)
  }

  /** Watches at a link that is open. */
  opened(link: Link): void {
    if (this.isClosed) return
    const { service, topics } = this.watch
    const watch = Watch({ id: 0, service, from: this.tally.next, topics, nonce: this.with.nonce() })
    this.ended.delete(link)
    this.polls.get(link)?.()
    this.polls.set(
      link,
      this.with.panel.ask(link, {
        request: (id) => ({ ...watch, id }),
        farewell: (id) => Unwatch({ id }),
        statement: (digest, count) => statements.changes(watch, count, digest),
        matters: () => !this.isClosed,
        hear: (node, text) => this.hear(link, node, text),
        fail: () => this.drop(link),
      }),
    )
  }

  close(): void {
    this.isClosed = true
    for (const end of this.polls.values()) end()
  }

  private hear(link: Link, node: NodeId, text: string): void {
    const responses = decodeResponses(text)
    const goesOn = typeof responses !== "string" &&
      responses.every((one) => (one._tag === "Changed" || one._tag === "Watching") && this.tally.note(node, one))
    for (const response of this.tally.take()) if (!this.isClosed) this.with.respond(response)
    if (!goesOn) this.drop(link)
  }

  private drop(link: Link): void {
    this.polls.get(link)?.()
    if (this.ended.add(link).size <= this.with.faulty || this.isClosed) return
    this.with.respond(Unavailable({ id: this.watch.id, why: "too many nodes have ended the watch" }))
  }
}
