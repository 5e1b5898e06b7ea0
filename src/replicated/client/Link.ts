/**
 * The client's link to one node: at most one connection, and the inquiries on it.
 *
 * @module
 */
import { InFlight } from "../../internal/InFlight.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import { isLast, isLive } from "../wire/live.ts"
import { type Request, type Response, Unwatch } from "../wire/messages.ts"
import type { TokenRefused } from "./errors.ts"
import type { Inquiry } from "./Inquiry.ts"
import type { Transport } from "./Transport.ts"

/**
 * A link that takes longer to open counts as slow. That is enough for the four round trips of TCP, TLS and WebSocket
 * within a continent. If it is not enough, the client merely connects to another node as well.
 */
const slowMs = 250

/** A user of links. */
export interface Asker {
  readonly opened: (link: Link) => void
  /** The link takes long to open, and may still open. Called once. */
  readonly slow: (link: Link) => void
  /** The link is open, but the node sends nothing. It may still be well. Called again while that lasts. */
  readonly silent: (link: Link) => void
  /** The link is lost. Inquiries on it get no answer. */
  readonly lost: (link: Link, problem: string | TokenRefused) => void
  /** A response to an inquiry has come. */
  readonly take: (link: Link, inquiry: Inquiry, response: Response) => void
  /** An inquiry was on a link that is lost. */
  readonly retry: (inquiry: Inquiry) => void
}

interface Asked {
  readonly inquiry: Inquiry
  readonly asker: Asker
}

/** A link to a node. It stays closed until the client needs it. */
export class Link {
  readonly address: string
  /** The node's name; `undefined` until the first connection. */
  node: NodeId | undefined
  /** Whether the link is opening, and takes long. */
  isSlow = false
  /** Why the latest attempt to connect has failed after it was slow. */
  lastProblem: string | undefined
  private readonly transport: Transport
  private readonly after: Timers["after"]
  private readonly askers = new Set<Asker>()
  private send: ((request: Request) => void) | undefined
  private disconnect: (() => void) | undefined
  private cancelSlow: () => void = () => {}
  private asked = new InFlight<number, Asked>()
  private lastId = 0

  constructor(transport: Transport, after: Timers["after"]) {
    this.address = transport.address
    this.transport = transport
    this.after = after
  }

  get isOpen(): boolean {
    return this.send !== undefined
  }

  /** Another link to the same address, which nobody listens to yet. */
  twin(): Link {
    return new Link(this.transport, this.after)
  }

  /** Reports the state of the link to an asker, until the returned function is called. */
  tell(asker: Asker): () => void {
    this.askers.add(asker)
    return () => this.askers.delete(asker)
  }

  /** Opens the link, unless it is open or opening. The askers learn how that ends. */
  open(): void {
    if (this.disconnect !== undefined) return
    // A connection may end before `connect` has returned. Later events of that connection do not count.
    let isCurrent = true
    this.disconnect = () => void (isCurrent = false)
    const disconnect = this.transport.connect({
      opened: (node, send) => {
        if (!isCurrent) return
        this.node = node
        this.send = send
        this.settle()
        for (const asker of this.askers) asker.opened(this)
      },
      responded: (response) => {
        if (isCurrent) this.take(response)
      },
      silent: () => {
        if (isCurrent && this.isOpen) { for (const asker of this.askers) asker.silent(this) }
      },
      lost: (problem) => {
        if (!isCurrent) return
        isCurrent = false
        this.lose(problem)
      },
    })
    if (isCurrent) {
      this.disconnect = () => {
        isCurrent = false
        disconnect()
      }
      if (!this.isOpen) this.cancelSlow = this.after(slowMs, () => this.linger())
    }
  }

  /** Sends an inquiry on the open link. The asker receives the response. */
  ask(inquiry: Inquiry, asker: Asker): void {
    const id = ++this.lastId
    inquiry.at = { link: this, id }
    this.asked.set(id, { inquiry, asker })
    this.send?.(inquiry.request(id))
  }

  /** Drops the answer to an inquiry. */
  forget(inquiry: Inquiry): void {
    if (inquiry.at === undefined) return
    const { id } = inquiry.at
    inquiry.at = undefined
    if (!this.asked.delete(id)) return
    const farewell = inquiry.farewell?.(id)
    if (farewell !== undefined) this.send?.(farewell)
  }

  /** Drops the answers to all inquiries of an asker, and returns the inquiries. */
  recall(by: Asker): ReadonlyArray<Inquiry> {
    const inquiries = [...this.asked.values()].flatMap(({ asker, inquiry }) => asker === by ? [inquiry] : [])
    for (const inquiry of inquiries) this.forget(inquiry)
    return inquiries
  }

  /** Closes the link, and forgets the inquiries on it. */
  close(): void {
    this.asked.clear()
    this.send = undefined
    this.settle()
    this.disconnect?.()
    this.disconnect = undefined
  }

  /** Closes the link. Its askers send their inquiries elsewhere. */
  drop(problem: string): void {
    this.disconnect?.()
    this.lose(problem)
  }

  private linger(): void {
    this.isSlow = true
    for (const asker of this.askers) asker.slow(this)
  }

  /** The link no longer opens: it is open, or has failed. */
  private settle(): void {
    this.cancelSlow()
    this.isSlow = false
  }

  private take(response: Response): void {
    const asked = this.asked.get(response.id)
    // The caller has given up.
    if (asked === undefined) return isLive(response) ? this.send?.(Unwatch({ id: response.id })) : undefined
    const { inquiry, asker } = asked
    if (isLast(response)) {
      this.asked.delete(response.id)
      inquiry.at = undefined
    }
    asker.take(this, inquiry, response)
  }

  private lose(problem: string | TokenRefused): void {
    const { asked } = this
    this.asked = new InFlight()
    this.send = undefined
    this.lastProblem = this.isSlow && typeof problem === "string" ? problem : undefined
    this.settle()
    this.disconnect = undefined
    for (const asker of this.askers) asker.lost(this, problem)
    for (const { inquiry, asker } of asked.values()) {
      inquiry.at = undefined
      asker.retry(inquiry)
    }
  }
}
